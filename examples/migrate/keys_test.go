package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
	"github.com/redis/go-redis/v9"
)

const (
	expiry  = 3 * time.Second
	timeout = 30 * time.Second
)

// A migration has a real Redis server for the old mutex, and in-memory Holdfast locks.
type migration struct {
	*testing.T
	server *os.Process
	redis  *redis.Client
	old    *redsync.Redsync
	locks  *holdfasttest.Locks
}

func newMigration(t *testing.T) migration {
	if _, err := exec.LookPath("redis-server"); err != nil && os.Getenv("CI") == "" {
		t.Skip("redis-server is missing; run .ci/programs")
	}
	t.Parallel()
	folder, err := os.MkdirTemp("", "redis") // The path of t.TempDir can be too long for a socket.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	socket := filepath.Join(folder, "socket")
	server := exec.CommandContext(t.Context(), "redis-server", "--port", "0", "--unixsocket", socket, "--save", "")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: socket})
	for deadline := time.Now().Add(timeout); client.Ping(t.Context()).Err() != nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("Redis has not started")
		}
	}
	m := migration{t, server.Process, client, redsync.New(goredis.NewPool(client)), holdfasttest.New()}
	t.Cleanup(m.locks.Close)
	return m
}

func (m migration) run(ctx context.Context, work func(context.Context)) error {
	return withBothKeys(ctx, m.locks.Pod(), m.old, key, func(ctx context.Context) error { work(ctx); return nil }, redsync.WithExpiry(expiry))
}

func (m migration) isMutexHeld() bool { return m.redis.Exists(m.Context(), key).Val() == 1 }

func (m migration) awaitStop(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(timeout):
		m.Error("the work was not told to stop")
	}
}

func (m migration) expectLoss(work func(context.Context)) {
	if err := m.run(m.Context(), work); !errors.Is(err, errMutexLost) {
		m.Errorf("the call has returned %v", err)
	}
}

func TestMutexIsHeldUntilLongWorkHasEnded(t *testing.T) {
	m := newMigration(t)

	err := m.run(t.Context(), func(ctx context.Context) {
		time.Sleep(expiry * 3 / 2)
		if !m.isMutexHeld() || ctx.Err() != nil {
			t.Errorf("the mutex has expired, or the context has ended: %v", ctx.Err())
		}
	})

	if err != nil || m.isMutexHeld() {
		t.Errorf("the call has kept the mutex, or has failed: %v", err)
	}
}

func TestMutexIsHeldWhileCancelledWorkStops(t *testing.T) {
	m := newMigration(t)
	ctx, cancel := context.WithCancel(t.Context())

	err := m.run(ctx, func(context.Context) {
		cancel()
		time.Sleep(expiry * 3 / 2)
		if !m.isMutexHeld() {
			t.Error("the mutex has expired")
		}
	})

	if errors.Is(err, errMutexLost) {
		t.Errorf("the call has returned %v", err)
	}
}

func TestLostMutexStopsTheWork(t *testing.T) {
	m := newMigration(t)

	m.expectLoss(func(ctx context.Context) {
		m.redis.Set(ctx, key, "an old pod", 0)
		m.awaitStop(ctx)
	})
}

func TestLossJustBeforeTheWorkEndsFailsTheCall(t *testing.T) {
	m := newMigration(t)

	m.expectLoss(func(ctx context.Context) { m.redis.Del(ctx, key) })
}

func TestFrozenRedisStopsTheWork(t *testing.T) {
	m := newMigration(t)

	m.expectLoss(func(ctx context.Context) {
		_ = m.server.Signal(syscall.SIGSTOP)
		m.awaitStop(ctx)
		_ = m.server.Signal(syscall.SIGCONT)
	})
}
