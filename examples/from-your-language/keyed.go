//go:build ignore

// Works on one order, as the only process in all pods: go run keyed.go ORDER
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

func main() {
	flag.Parse()
	err := holdfast.New().WithKey(context.Background(), "orders", flag.Arg(0), func(ctx context.Context, lease holdfast.Lease) error {
		fmt.Println(lease.Fence(), "with token", lease.FencingToken())
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Second):
			return nil
		}
	}, holdfast.Wait(time.Minute))
	if err != nil {
		log.Fatal(err)
	}
}
