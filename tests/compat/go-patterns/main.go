// SPDX-License-Identifier: Apache-2.0
// The patterns of docs/develop/ that use XCAPTURE and conditional EXEC. ../README.md has the checks.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	ctx                     = context.Background()
	writer, watcher, worker = connect(), connect(), connect()
	mirror, expired         = map[any]any{}, map[any]string{}
	failures                = 0
)

func connect() *redis.Client {
	return redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + os.Args[2]})
}

func check(holds bool, what string) {
	if !holds {
		fmt.Println("WRONG " + what)
		os.Exit(1)
	}
}

// A nil reply gives the zero value.
func retry[T any](send func() (T, error)) T {
	for ; ; failures++ {
		if reply, err := send(); err == nil || err == redis.Nil {
			return reply
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Returns nil if a condition has failed.
func transaction(conditions []any, commands ...[]any) any {
	return retry(func() (any, error) {
		pipeline := writer.Pipeline()
		pipeline.Do(ctx, "MULTI")
		for _, command := range commands {
			pipeline.Do(ctx, command...)
		}
		exec := pipeline.Do(ctx, append([]any{"EXEC"}, conditions...)...)
		_, err := pipeline.Exec(ctx)
		return exec.Val(), err
	})
}

func write(i int) {
	token := fmt.Sprint("token:", i)
	for try := 0; try < 2; try++ {
		transaction([]any{"NX", token}, []any{"SET", token, 1}, []any{"INCR", "count"},
			[]any{"SET", fmt.Sprint("order:", i), i, "PX", 20})
	}
	for _, owner := range []string{"holder", "stale"} {
		reply := transaction([]any{"IFEQ", "lock", owner}, []any{"SET", fmt.Sprint("config:", i%10), fmt.Sprint(owner, i)})
		check((reply != nil) == (owner == "holder"), "the fence")
	}
}

func numberOf(id string) int {
	number, _ := strconv.Atoi(strings.Split(id, "-")[1])
	return number
}

func watch(position string) string {
	arguments := &redis.XReadArgs{Streams: []string{"changes", position}, Block: time.Millisecond}
	for _, stream := range retry(func() ([]redis.XStream, error) { return watcher.XRead(ctx, arguments).Result() }) {
		for _, event := range stream.Messages {
			check(numberOf(event.ID) == numberOf(position)+1, "a gap")
			mirror[event.Values["key"]], position = event.Values["value"], event.ID
		}
	}
	return position
}

func work() {
	read := func(start string) []redis.XStream {
		arguments := &redis.XReadGroupArgs{Group: "g", Consumer: "c", Streams: []string{"timeouts", start}, Block: time.Millisecond}
		return retry(func() ([]redis.XStream, error) { return worker.XReadGroup(ctx, arguments).Result() })
	}
	read(">")
	for _, event := range read("0")[0].Messages {
		key := event.Values["key"]
		check(key == fmt.Sprint("order:", event.Values["value"]) && (expired[key] == "" || expired[key] == event.ID), "an expiry")
		expired[key] = event.ID
		retry(func() (int64, error) { return worker.XAck(ctx, "timeouts", "g", event.ID).Result() })
	}
}

func main() {
	var faultIsOver atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		faultIsOver.Store(true)
	}()
	position, err := watcher.Do(ctx, "XCAPTURE", "changes", "PREFIX", "config:", "VALUES").Text()
	check(err == nil && worker.Do(ctx, "XCAPTURE", "timeouts", "PREFIX", "order:", "EVENTS", "x", "VALUES").Err() == nil &&
		worker.XGroupCreate(ctx, "timeouts", "g", "$").Err() == nil && writer.Set(ctx, "lock", "holder", 0).Err() == nil, "the start")
	fmt.Println("READY")
	count := 0
	for ; count <= 200 || !faultIsOver.Load(); count++ {
		write(count)
		position = watch(position)
		work()
	}
	for len(expired) < count {
		work()
	}
	check(retry(func() (int, error) { return writer.Get(ctx, "count").Int() }) == count, "the count")
	for i := count - 10; i < count; i++ {
		check(mirror[fmt.Sprint("config:", i%10)] == fmt.Sprint("holder", i), "the mirror")
	}
	fmt.Printf("DONE rounds=%d errors=%d\n", count, failures)
}
