// SPDX-License-Identifier: Apache-2.0
package main

import (
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

type goRedis struct{ redis.UniversalClient }

func connectGoRedis(way string, addresses []string) client {
	switch way {
	case "cluster":
		return goRedis{redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses})}
	case "sentinel":
		options := redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addresses}
		return goRedis{redis.NewFailoverClient(&options)}
	}
	return goRedis{redis.NewClient(&redis.Options{Addr: addresses[0]})}
}

func connectTunedGoRedis(way string, addresses []string) client {
	if way != "cluster" {
		return connectGoRedis(way, addresses)
	}
	options := redis.ClusterOptions{Addrs: addresses, ClusterStateReloadInterval: time.Second}
	return goRedis{redis.NewClusterClient(&options)}
}

func (c goRedis) push(key, value string) error { return c.RPush(ctx, key, value).Err() }

func (c goRedis) pop(key string) ([]string, error) {
	job, err := c.BLPop(ctx, time.Second, key).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	return job, err
}

func (c goRedis) listen(channel string, heard func(string)) error {
	for message := range c.Subscribe(ctx, channel).Channel() {
		heard(message.Payload)
	}
	return errors.New("the subscription has ended")
}

func (c goRedis) scan(pattern string) (total, distinct int, err error) {
	seen := map[string]bool{}
	keys := c.Scan(ctx, 0, pattern, 100).Iterator()
	for ; keys.Next(ctx); total++ {
		seen[keys.Val()] = true
	}
	return total, len(seen), keys.Err()
}
