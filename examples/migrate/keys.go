package main

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

var errMutexLost = errors.New("the old mutex was lost before the work had ended")

// withBothKeys runs work while this call holds both the Holdfast key and the old mutex of that name.
func withBothKeys(ctx context.Context, client *holdfast.Client, old *redsync.Redsync, key string, work func(context.Context) error, options ...redsync.Option) error {
	return client.WithKey(ctx, "orders", key, func(ctx context.Context, _ holdfast.Lease) (err error) {
		mutex := old.NewMutex(key, options...)
		if err := mutex.LockContext(ctx); err != nil {
			return err
		}
		defer mutex.Unlock() // If this fails, the mutex expires.
		ctx, stopWork := context.WithCancel(ctx)
		defer stopWork()
		done, result := make(chan struct{}), make(chan error)
		go func() { result <- keepExtending(mutex, done, stopWork) }()
		defer func() { close(done); err = errors.Join(err, <-result) }()
		return work(ctx)
	}, holdfast.Wait(5*time.Second))
}

// keepExtending extends the mutex until done is closed, and then once more, to confirm that it is still held.
func keepExtending(mutex *redsync.Mutex, done <-chan struct{}, stopWork func()) error {
	var isLost atomic.Bool
	lose := func() { isLost.Store(true); stopWork() }
	validity := time.Until(mutex.Until())
	expiry := time.AfterFunc(validity*9/10, lose) // It also fires while Extend hangs.
	defer expiry.Stop()
	for isDone := false; !isDone; {
		select {
		case <-done:
			isDone = true
		case <-time.After(validity / 4):
		}
		var taken *redsync.ErrTaken
		if isExtended, err := mutex.Extend(); isExtended {
			expiry.Reset(time.Until(mutex.Until()) * 9 / 10)
		} else if errors.As(err, &taken) {
			lose()
		}
	}
	if isLost.Load() {
		return errMutexLost
	}
	return nil
}
