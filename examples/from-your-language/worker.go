//go:build ignore

// Works whenever this pod leads: go run worker.go
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

func main() {
	log.Fatal(holdfast.New().Lead(context.Background(), "reports", func(ctx context.Context, lease holdfast.Lease) error {
		for {
			fmt.Println("report with token", lease.FencingToken())
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-time.After(time.Second):
			}
		}
	}))
}
