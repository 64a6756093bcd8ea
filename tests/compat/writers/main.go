// SPDX-License-Identifier: Apache-2.0
// The writer for ../growing.py, which says what it prints.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	keys := os.Args[2:]
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + os.Args[1]}})
	for number := 0; ; number++ {
		began, outcome := time.Now(), "ok"
		if client.RPush(context.Background(), keys[number%len(keys)], number).Err() != nil {
			outcome = "error"
		}
		fmt.Println(number, began.UnixMilli(), time.Now().UnixMilli(), outcome)
		time.Sleep(2 * time.Millisecond)
	}
}
