package main

import (
	"context"
	"time"

	"github.com/go-redsync/redsync/v4"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

// withBothKeys runs work while this call holds both the Holdfast key and the old mutex of that name.
func withBothKeys(ctx context.Context, client *holdfast.Client, old *redsync.Redsync, key string, work func(context.Context) error) error {
	return client.WithKey(ctx, "orders", key, func(ctx context.Context, _ holdfast.Lease) error {
		mutex := old.NewMutex(key)
		if err := mutex.LockContext(ctx); err != nil {
			return err
		}
		defer mutex.UnlockContext(context.WithoutCancel(ctx)) // If this fails, the mutex expires.
		ctx, cancel := context.WithDeadline(ctx, mutex.Until())
		defer cancel()
		return work(ctx)
	}, holdfast.Wait(5*time.Second))
}
