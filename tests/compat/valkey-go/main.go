// SPDX-License-Identifier: Apache-2.0
// client HOST:PORT COMMAND KEY...: sends INCR or MGET with the defaults of valkey-go.
package main

import (
	"context"
	"log"
	"os"

	"github.com/valkey-io/valkey-go"
)

func main() {
	client, err := valkey.NewClient(valkey.ClientOption{InitAddress: os.Args[1:2]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	command := client.B().Arbitrary(os.Args[2]).Keys(os.Args[3:]...).Build()
	if err := client.Do(context.Background(), command).Error(); err != nil {
		log.Fatal(err)
	}
}
