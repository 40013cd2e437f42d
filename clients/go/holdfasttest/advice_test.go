package holdfasttest_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
)

func TestCertainlyNestedCallFailsAtOnce(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client, outer := locks.Pod(), t.Context()
	call := func(ctx context.Context) error {
		return client.WithKey(ctx, "orders", "a", succeed, holdfast.Wait(time.Second))
	}
	for name, nested := range map[string]func(context.Context) error{
		"with the work's context":                      call,
		"with an outer context":                        func(context.Context) error { return call(outer) },
		"without cancellation":                         func(ctx context.Context) error { return call(context.WithoutCancel(ctx)) },
		"on another goroutine with the work's context": func(ctx context.Context) error { return <-inGoroutine(ctx, call) },
		"for several keys":                             func(ctx context.Context) error { return client.WithKeys(ctx, "orders", []string{"b", "a"}, nil) },
	} {
		err := client.WithKey(outer, "orders", "a", func(ctx context.Context, _ holdfast.Lease) error { return nested(ctx) })
		if !errors.Is(err, holdfast.ErrNested) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func inGoroutine(ctx context.Context, call func(context.Context) error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call(ctx) }()
	return result
}

func TestDetachedGoroutineWaitsForTheKeyOfItsWork(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client := locks.Pod()
	waitFor := func(wait time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer cancel()
			return client.WithKey(ctx, "orders", "a", succeed, holdfast.Wait(wait))
		}
	}
	var detached <-chan error

	err := client.WithKey(t.Context(), "orders", "a", func(ctx context.Context, _ holdfast.Lease) error {
		detached = inGoroutine(ctx, waitFor(time.Minute))
		return <-inGoroutine(ctx, waitFor(50*time.Millisecond))
	})

	if !errors.Is(err, holdfast.ErrHeld) || !strings.Contains(err.Error(), "may be nested") {
		t.Errorf("the goroutine that the work waits for: %v", err)
	}
	if err := <-detached; err != nil {
		t.Errorf("the detached goroutine: %v", err)
	}
	locks.Hold("orders", "a")
	if err := waitFor(time.Millisecond)(t.Context()); !errors.Is(err, holdfast.ErrHeld) || strings.Contains(err.Error(), "nested") {
		t.Errorf("when another pod holds the key: %v", err)
	}
}

// deadlineWarnings is a log that counts the warnings about deadlines.
type deadlineWarnings struct{ atomic.Int32 }

func (w *deadlineWarnings) Write(line []byte) (int, error) {
	w.Add(int32(strings.Count(string(line), "deadline;")))
	return len(line), nil
}

func TestTimeoutsOnAHotKeyGetOneWarningButThoseBehindOneHolderNone(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	var warnings deadlineWarnings
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&warnings, nil)))
	client := locks.Pod()
	call := func(key string) {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		_ = client.WithKey(ctx, "orders", key, func(ctx context.Context, _ holdfast.Lease) error {
			time.Sleep(30 * time.Millisecond)
			return ctx.Err()
		}, holdfast.Wait(5*time.Second))
	}

	locks.Hold("orders", "held")
	if call("held"); warnings.Load() != 0 {
		t.Fatal("a timeout behind one holder was reported")
	}

	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			for begun := time.Now(); warnings.Load() == 0 && time.Since(begun) < 30*time.Second; {
				call("hot")
			}
		})
	}
	callers.Wait()
	if warnings.Load() != 1 {
		t.Errorf("got %d warnings", warnings.Load())
	}
}
