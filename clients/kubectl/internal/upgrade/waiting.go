package upgrade

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// pollInterval lies between two looks at a pod.
const pollInterval = 500 * time.Millisecond

// permanentError marks an error after which more waiting cannot help.
type permanentError struct{ error }

// errNotYetStable means that nothing is missing, but not for long enough. That wait does not count against the timeout.
var errNotYetStable = errors.New("the sidecar has only just started")

// pollUntil repeats look until it returns nil or a final error, ctx ends, or the timeout is over. Other errors say what is
// still missing, so a short outage of the API server ends nothing.
func (u *upgrader) pollUntil(ctx context.Context, check func() error) error {
	deadline := u.clock.Now().Add(u.timeout)
	for {
		err := check()
		var end permanentError
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &end):
			return end.error
		case !u.clock.Now().Before(deadline) && !errors.Is(err, errNotYetStable):
			return fmt.Errorf("after %v, %w", u.timeout, err)
		}
		u.clock.Sleep(ctx, pollInterval)
	}
}

// inParallel works on at most limit items at once. After an error it begins no more items, and ends the context of
// those that run. It returns when they have.
func inParallel[T any](ctx context.Context, limit int, items []T, work func(context.Context, T) error) error {
	inner, stop := context.WithCancel(ctx)
	defer stop()
	errs := make([]error, len(items))
	semaphore := make(chan struct{}, limit)
	var running sync.WaitGroup
	for i, item := range items {
		semaphore <- struct{}{}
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
			<-semaphore
		}()
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return ctx.Err()
}

// firstError returns the first of several errors, for those that likely have one cause.
func firstError(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()[0]
	}
	return err
}
