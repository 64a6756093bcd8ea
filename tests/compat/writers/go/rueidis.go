// SPDX-License-Identifier: Apache-2.0
package main

import (
	"log"

	"github.com/redis/rueidis"
)

type rueidisClient struct{ rueidis.Client }

// rueidis finds out by itself whether its addresses belong to a cluster.
func connectRueidis(way string, addresses []string) client {
	options := rueidis.ClientOption{InitAddress: addresses}
	if way == "sentinel" {
		options.Sentinel.MasterSet = "mymaster"
	}
	connected, err := rueidis.NewClient(options)
	if err != nil {
		log.Fatal(err)
	}
	return rueidisClient{connected}
}

func (c rueidisClient) push(key, value string) error {
	return c.Do(ctx, c.B().Rpush().Key(key).Element(value).Build()).Error()
}

func (c rueidisClient) pop(key string) ([]string, error) {
	job, err := c.Do(ctx, c.B().Blpop().Key(key).Timeout(1).Build()).AsStrSlice()
	if rueidis.IsRedisNil(err) {
		return nil, nil
	}
	return job, err
}

func (c rueidisClient) listen(channel string, heard func(string)) error {
	subscribe := c.B().Subscribe().Channel(channel).Build()
	return c.Receive(ctx, subscribe, func(message rueidis.PubSubMessage) { heard(message.Message) })
}
