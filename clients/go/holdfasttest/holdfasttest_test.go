package holdfasttest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
)

func Example() {
	locks := holdfasttest.New()
	defer locks.Close()
	client, ctx := locks.Pod(), context.Background()

	locks.Hold("orders", "order-7")
	err := client.WithKey(ctx, "orders", "order-7", succeed)
	fmt.Println(errors.Is(err, holdfast.ErrHeld))

	err = client.WithKey(ctx, "orders", "order-8", func(ctx context.Context, _ holdfast.Lease) error {
		locks.Revoke("orders", "order-8")
		<-ctx.Done()
		return nil
	})
	fmt.Println(errors.Is(err, holdfast.ErrLost))
	// Output:
	// true
	// true
}

func succeed(context.Context, holdfast.Lease) error { return nil }

func TestRivalTakesTheLockUntilItIsRevoked(t *testing.T) {
	for _, lock := range []string{"leader", "shards"} {
		locks := holdfasttest.New()
		defer locks.Close()
		locks.DeclareShards("shards", 2)
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		var hasRival atomic.Bool
		var tokens []int64
		work := func(ctx context.Context, lease holdfast.Lease) error {
			if lease.Slot() == 0 {
				if tokens = append(tokens, lease.FencingToken()); hasRival.Swap(true) {
					t.Errorf("%s: the work has started beside the rival", lock)
				}
				locks.Hold(lock)
				time.AfterFunc(300*time.Millisecond, func() {
					hasRival.Store(false)
					locks.Revoke(lock)
				})
				if len(tokens) == 2 {
					cancel()
				}
			}
			<-ctx.Done()
			return nil
		}
		if lock == "leader" {
			_ = locks.Pod().Lead(ctx, lock, work)
		} else {
			_ = locks.Pod().RunShards(ctx, lock, func(ctx context.Context, shard holdfast.Shard) error { return work(ctx, shard.Lease) })
		}
		if len(tokens) != 2 || tokens[0] >= tokens[1] {
			t.Errorf("%s: the tokens are %v", lock, tokens)
		}
	}
}

func TestWorkLosesAllKeysWithOneOrInAHandOver(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	for _, strike := range []func(){func() { locks.Revoke("orders", "b") }, func() { locks.HandOver("orders") }} {
		err := locks.Pod().WithKeys(context.Background(), "orders", []string{"a", "b"}, func(ctx context.Context, _ map[string]holdfast.Lease) error {
			strike()
			<-ctx.Done()
			return nil
		})
		if !errors.Is(err, holdfast.ErrLost) {
			t.Error(err)
		}
	}
}

func TestKeepForIsOnlyForOneKey(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client, ctx, keep := locks.Pod(), context.Background(), holdfast.KeepFor(time.Hour)
	if err := client.WithKeys(ctx, "orders", []string{"a"}, nil, keep); !errors.Is(err, holdfast.ErrRefused) {
		t.Error(err)
	}
	for _, want := range []error{nil, holdfast.ErrHeld} {
		if err := client.WithKey(ctx, "orders", "a", succeed, keep); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// An errgroup cancels its context with the error of a sibling, which may be one of this package.
func TestOnceReturnsTheCauseOfItsContextWhateverThatIs(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client, background := locks.Pod(), context.Background()
	locks.Hold("orders", "held")
	_ = client.WithKey(background, "orders", "kept", succeed, holdfast.KeepFor(time.Hour))
	for _, key := range []string{"kept", "held"} {
		cause := client.TryWithKey(background, "orders", key, succeed)
		ctx, cancel := context.WithCancelCause(background)
		cancel(cause)
		if hasRun, err := client.Once(ctx, "orders", "job", time.Hour, succeed); hasRun || err != cause || !errors.Is(err, holdfast.ErrHeld) {
			t.Errorf("got %t and %v, want %v", hasRun, err, cause)
		}
	}
}

func TestDeadlinesOfTheCallerAndOfTheWorkReachTheCaller(t *testing.T) {
	locks := holdfasttest.New()
	defer locks.Close()
	client := locks.Pod()
	locks.DeclareShards("outbox", 2)
	locks.Hold("orders", "held")
	locks.Hold("reports")
	locks.Hold("outbox")
	timeOut := func(context.Context, holdfast.Lease) error { return context.DeadlineExceeded }
	if err := client.WithKey(context.Background(), "orders", "free", timeOut); err != context.DeadlineExceeded {
		t.Errorf("work under a key: %v", err)
	}
	if err := client.Lead(context.Background(), "free", timeOut); err != context.DeadlineExceeded {
		t.Errorf("work of a leader: %v", err)
	}
	for name, call := range map[string]func(context.Context) error{
		"key": func(ctx context.Context) error {
			return client.WithKey(ctx, "orders", "held", nil, holdfast.Wait(time.Hour))
		},
		"leader": func(ctx context.Context) error { return client.Lead(ctx, "reports", nil) },
		"shards": func(ctx context.Context) error { return client.RunShards(ctx, "outbox", nil) },
	} {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		if err := call(ctx); err != context.DeadlineExceeded {
			t.Errorf("wait for %s: %v", name, err)
		}
		cancel()
	}
}

func TestWorkThatOutlivesItsLeaseDoesNotExitTheTest(t *testing.T) {
	t.Parallel()
	locks := holdfasttest.New()
	defer locks.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	err := locks.Pod().Lead(ctx, "reports", func(ctx context.Context, _ holdfast.Lease) error {
		locks.Revoke("reports")
		<-ctx.Done()
		time.Sleep(1500 * time.Millisecond)
		cancel()
		return nil
	})

	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestErrorsNameTheLockAndShowTheKeyAsText(t *testing.T) {
	const key, want = "a\n\x1b\u200b\u202e\u00a0", `(lock "orders", key "a\n\x1b\u200b\u202e\u00a0")`
	locks := holdfasttest.New()
	defer locks.Close()
	client, ctx := locks.Pod(), t.Context()
	expect := func(err, kind error, detail string) {
		t.Helper()
		if !errors.Is(err, kind) || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), detail) {
			t.Errorf("got %q, want %v with %q", err, kind, detail)
		}
	}

	expect(client.WithKey(ctx, "orders", key, func(ctx context.Context, _ holdfast.Lease) error {
		expect(client.WithKey(ctx, "orders", key, succeed), holdfast.ErrNested, "")
		locks.Revoke("orders", key)
		<-ctx.Done()
		return nil
	}), holdfast.ErrLost, "revoked")
	locks.Hold("orders", key)
	expect(client.TryWithKey(ctx, "orders", key, succeed), holdfast.ErrHeld, "")
	expect(client.WithKey(ctx, "orders", key, succeed, holdfast.KeepFor(0)), holdfast.ErrRefused, "keepFor")
}

func TestClosedLocksServeNothing(t *testing.T) {
	t.Parallel()
	locks := holdfasttest.New()
	connected := locks.Pod()
	if err := connected.WithKey(t.Context(), "orders", "a", succeed); err != nil {
		t.Fatal(err)
	}

	locks.Close()

	var results []<-chan error
	for _, client := range []*holdfast.Client{connected, locks.Pod()} {
		results = append(results, inGoroutine(t.Context(), func(ctx context.Context) error { return client.WithKey(ctx, "orders", "a", succeed) }))
	}
	for _, result := range results {
		if err := <-result; !errors.Is(err, holdfast.ErrUnavailable) {
			t.Error(err)
		}
	}
}
