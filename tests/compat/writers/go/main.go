// SPDX-License-Identifier: Apache-2.0
// The writer for go-redis and rueidis. ../README.md describes its arguments and output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"
)

var ctx = context.Background()

type client interface {
	push(key, value string) error
	// pop returns the key and the element, or nothing after a second.
	pop(key string) ([]string, error)
	// listen returns when the library ends the subscription.
	listen(channel string, heard func(string)) error
}

func write(writer client, pause time.Duration, keys []string) {
	for number := 0; ; number++ {
		began, outcome := time.Now(), "ok"
		if err := writer.push(keys[number%len(keys)], strconv.Itoa(number)); err != nil {
			outcome = fmt.Sprintf("error %q", err)
		}
		fmt.Println("write", number, began.UnixMilli(), time.Now().UnixMilli(), outcome)
		time.Sleep(pause)
	}
}

func repeat(action func() error) {
	for {
		if err := action(); err != nil {
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func main() {
	connect := map[string]func(string, []string) client{
		"go-redis":       connectGoRedis,
		"go-redis-tuned": connectTunedGoRedis,
		"rueidis":        connectRueidis,
	}[os.Args[1]]
	way, addresses := os.Args[2], strings.Split(os.Args[3], ",")
	pause, err := time.ParseDuration(os.Args[4] + "ms")
	if err != nil {
		log.Fatal(err)
	}
	if strings.HasSuffix(os.Args[5], "*") {
		scanner := connect(way, addresses).(goRedis)
		repeat(func() error {
			total, distinct, err := scanner.scan(os.Args[5])
			if err == nil {
				fmt.Println("scan", total, distinct)
			}
			time.Sleep(pause)
			return err
		})
	}
	if len(os.Args) > 6 {
		topic, worker, subscriber := os.Args[6], connect(way, addresses), connect(way, addresses)
		go repeat(func() error {
			job, err := worker.pop(topic)
			if len(job) == 2 {
				fmt.Println("job", job[1])
			}
			return err
		})
		go repeat(func() error {
			return subscriber.listen(topic, func(message string) { fmt.Println("message", message) })
		})
	}
	write(connect(way, addresses), pause, strings.Split(os.Args[5], ","))
}
