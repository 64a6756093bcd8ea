// SPDX-License-Identifier: Apache-2.0
// ../README.md says what every client does here.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

func check(condition bool, what string) {
	if !condition {
		fmt.Println("WRONG " + what)
		os.Exit(1)
	}
}

// Nil: without TLS.
func trust() *tls.Config {
	if len(os.Args) < 4 {
		return nil
	}
	authority, err := os.ReadFile(os.Args[3])
	pool := x509.NewCertPool()
	check(err == nil && pool.AppendCertsFromPEM(authority), "the authority")
	return &tls.Config{RootCAs: pool}
}

func connect() redis.UniversalClient {
	address := "127.0.0.1:" + os.Args[2]
	switch os.Args[1] {
	case "cluster":
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{address}, TLSConfig: trust()})
	case "sentinel":
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{address}, TLSConfig: trust()})
	}
	return redis.NewClient(&redis.Options{Addr: address, TLSConfig: trust()})
}

// Waits for a list while the leader is killed. Asks again after losing its connection.
func pop(ctx context.Context, popped chan<- bool) {
	client := connect()
	for {
		got, err := client.BLPop(ctx, 0, "compat:queue").Result()
		if err == nil {
			check(got[1] == "job", "blpop")
			popped <- true
			return
		}
		if cluster, is := client.(*redis.ClusterClient); is {
			cluster.ReloadState(ctx)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Both counters grow together, or neither does.
func transact(ctx context.Context, client redis.UniversalClient) error {
	var first, second *redis.IntCmd
	_, err := client.TxPipelined(ctx, func(transaction redis.Pipeliner) error {
		first = transaction.Incr(ctx, "{compat}:a")
		second = transaction.Incr(ctx, "{compat}:b")
		return nil
	})
	if err == nil {
		check(first.Val() == second.Val(), "transaction")
	}
	return err
}

func useModules(ctx context.Context, client redis.UniversalClient) {
	client.Del(ctx, "compat:filter")
	check(client.JSONSet(ctx, "compat:doc", "$", `{"n":1,"tags":["a"]}`).Val() == "OK", "JSON.SET")
	check(client.JSONNumIncrBy(ctx, "compat:doc", "$.n", 1.5).Val() == "[2.5]", "JSON.NUMINCRBY")
	check(fmt.Sprint(client.JSONArrAppend(ctx, "compat:doc", "$.tags", `"b"`).Val()) == "[2]", "JSON.ARRAPPEND")
	check(client.JSONGet(ctx, "compat:doc").Val() == `{"n":2.5,"tags":["a","b"]}`, "JSON.GET")
	check(client.BFReserve(ctx, "compat:filter", 0.01, 50).Err() == nil, "BF.RESERVE")
	check(fmt.Sprint(client.BFMAdd(ctx, "compat:filter", "a", "a").Val()) == "[true false]", "BF.MADD")
	check(client.BFInfo(ctx, "compat:filter").Val().Capacity == 50, "BF.INFO")
}

func main() {
	ctx := context.Background()
	client := connect()
	check(client.Set(ctx, "compat:k", "v\x00\r\n", 0).Err() == nil, "set")
	check(client.Get(ctx, "compat:k").Val() == "v\x00\r\n", "get")
	client.Del(ctx, "compat:n")
	pipeline := client.Pipeline()
	var last *redis.IntCmd
	for i := 0; i < 100; i++ {
		last = pipeline.Incr(ctx, "compat:n")
	}
	_, err := pipeline.Exec(ctx)
	check(err == nil && last.Val() == 100, "pipeline")
	useModules(ctx, client)
	popped := make(chan bool, 1)
	go pop(ctx, popped)
	news := connect().Subscribe(ctx, "compat:news").Channel()
	fmt.Println("READY")

	sets, errors, acknowledged := 0, 0, 0
	end := time.Now().Add(6 * time.Second)
	for i := 1; time.Now().Before(end); i++ {
		if client.Set(ctx, "compat:seq", i, 0).Err() != nil {
			errors++
			// This library looks for a new master only when its map is ten seconds old. An application
			// that cannot wait must ask for it.
			if cluster, is := client.(*redis.ClusterClient); is {
				cluster.ReloadState(ctx)
			}
			time.Sleep(20 * time.Millisecond)
			continue
		}
		acknowledged = i
		sets++
		text, err := client.Get(ctx, "compat:seq").Result()
		if err != nil {
			errors++
			continue
		}
		read, _ := strconv.Atoi(text)
		check(read >= acknowledged, fmt.Sprintf("read %d after %d", read, acknowledged))
		if transact(ctx, client) != nil {
			errors++
		}
	}
	text, err := client.Get(ctx, "compat:seq").Result()
	final, _ := strconv.Atoi(text)
	check(final >= acknowledged, fmt.Sprintf("the last write: %v (sets=%d errors=%d)", err, sets, errors))
	check(client.RPush(ctx, "compat:queue", "job").Err() == nil, "rpush")
	select {
	case <-popped:
	case <-time.After(5 * time.Second):
		check(false, "the client that waits for a list got nothing")
	}
	for heard := false; !heard; {
		check(time.Now().Before(end.Add(15*time.Second)), "the subscriber heard nothing")
		client.Publish(ctx, "compat:news", "hello")
		select {
		case <-news:
			heard = true
		case <-time.After(100 * time.Millisecond):
		}
	}
	fmt.Printf("DONE sets=%d errors=%d\n", sets, errors)
}
