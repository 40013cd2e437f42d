package upgrade

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const pollInterval = 500 * time.Millisecond

// permanentError wraps an error that retrying cannot fix, and makes pollUntil stop.
type permanentError struct{ error }

// errNotYetStable means that the sidecar is healthy, but not yet for minSidecarHealthyDuration. pollUntil keeps waiting
// on this error even after its timeout.
var errNotYetStable = errors.New("the sidecar has only just started")

// pollUntil calls check until it returns nil or a permanentError, ctx is done, or the timeout expires. Any other error
// describes what is still pending and is retried, so the wait survives a short outage of the API server.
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

// inParallel calls work for each item, with at most limit calls at once. After an error it starts no more calls, and
// cancels the context of the running ones. It returns when all have finished.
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
		running.Go(func() {
			if err := work(inner, item); err != nil && !errors.Is(err, context.Canceled) {
				errs[i] = err
				stop()
			}
			<-semaphore
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return ctx.Err()
}

// firstError returns the first of several joined errors. It is for errors that probably share one cause.
func firstError(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()[0]
	}
	return err
}
