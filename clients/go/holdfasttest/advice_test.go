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

func TestGoroutineWithAnOuterContextGetsTheKeyAfterTheWork(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client, outer, wait := locks.Pod(), context.Background(), holdfast.Wait(30*time.Second)
	independent := make(chan error)

	err := client.WithKey(outer, "orders", "a", func(ctx context.Context, _ holdfast.Lease) error {
		if err := client.WithKey(outer, "orders", "a", succeed, holdfast.Wait(time.Millisecond)); !errors.Is(err, holdfast.ErrHeld) {
			t.Errorf("with the outer context: %v", err)
		}
		go func() { independent <- client.WithKey(outer, "orders", "a", succeed, wait) }()
		return client.WithKey(context.WithoutCancel(ctx), "orders", "a", succeed, wait)
	})

	if !errors.Is(err, holdfast.ErrNested) || !strings.Contains(err.Error(), "a context from outside the work") {
		t.Errorf("with the work's context: %v", err)
	}
	if err := <-independent; err != nil {
		t.Errorf("the goroutine: %v", err)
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
