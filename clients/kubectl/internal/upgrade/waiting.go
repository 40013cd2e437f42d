package upgrade

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// pause lies between two looks at a pod.
const pause = 500 * time.Millisecond

// final marks an error after which more waiting cannot help.
type final struct{ error }

// errSettling means that nothing is missing, but not for long enough. That wait does not count against the timeout.
var errSettling = errors.New("the sidecar has only just started")

// until repeats look until it returns nil or a final error, ctx ends, or the timeout is over. Other errors say what is
// still missing, so a short outage of the API server ends nothing.
func (u *upgrade) until(ctx context.Context, look func() error) error {
	deadline := u.clock.Now().Add(u.timeout)
	for {
		err := look()
		var end final
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &end):
			return end.error
		case !u.clock.Now().Before(deadline) && !errors.Is(err, errSettling):
			return fmt.Errorf("after %v, %w", u.timeout, err)
		}
		u.clock.Sleep(ctx, pause)
	}
}

// inParallel works on at most limit items at once. After an error it begins no more items, and ends the context of
// those that run. It returns when they have.
func inParallel[T any](ctx context.Context, limit int, items []T, work func(context.Context, T) error) error {
	inner, stop := context.WithCancel(ctx)
	defer stop()
	errs := make([]error, len(items))
	places := make(chan struct{}, limit)
	var running sync.WaitGroup
	for i, item := range items {
		places <- struct{}{}
		if inner.Err() != nil {
			break
		}
		running.Add(1)
		go func() {
			defer running.Done()
			if err := work(inner, item); err != nil && !errors.Is(err, context.Canceled) {
				errs[i] = err
				stop()
			}
			<-places
		}()
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return ctx.Err()
}

// first returns the first of several errors, for those that likely have one cause.
func first(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()[0]
	}
	return err
}
