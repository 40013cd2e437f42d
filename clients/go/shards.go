package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

const maxShardBackoff = 30 * time.Second

// A Shard is one partition of a lock's work, which this process owns under one fencing token.
type Shard struct {
	Lease
	shardCount int
	selector   string
}

// Number returns the index of this shard, from 0 to Of()-1.
func (s Shard) Number() int { return s.slot }

// Of returns the total number of shards. Use it instead of a constant, because the lock can be resized.
func (s Shard) Of() int { return s.shardCount }

// Selector returns the Kubernetes shardSelector with which a controller lists and watches the objects of this shard.
func (s Shard) Selector() string { return s.selector }

// Owns reports whether [ShardOf] maps a key to this shard.
func (s Shard) Owns(key string) bool { return ShardOf(key, s.shardCount) == s.slot }

// OwnsID reports whether a numeric ID or hash belongs to this shard. Unlike the % operator, it handles negative numbers
// correctly.
func (s Shard) OwnsID(id int64) bool { return floorMod(id, s.shardCount) == s.slot }

// JoinShards registers this pod as a candidate for the shards of a lock of mode Shards, and returns when the other pods
// can see it. Call it before the application reports Ready, so that a rollout can move the shards of an old pod
// directly to this one. Call [Client.RunShards] immediately afterwards. The error is the cause of ctx, or [ErrRefused].
func (c *Client) JoinShards(ctx context.Context, lock string) error {
	_, err := readLockState(ctx, lock, "Shards", func() (response, error) {
		return c.sendWithTimeout(ctx, requestTimeout, request{method: http.MethodGet, path: lockPath(lock)})
	})
	return err
}

// RunShards runs work in one goroutine for each shard that this call owns of a lock of mode Shards. If several
// processes of a pod call it, each shard is assigned to one of them.
//
// If work returns nil, it is called again after one second. If it returns an error, the shard is given up. If that
// shard is assigned to this call again, its work restarts after a backoff of 1 to 30 seconds.
//
// Before a shard moves to another owner, the hand-over waits for its work, unless the lock's shardHandOverTimeout passes
// first. RunShards logs a warning if one call of work runs longer than that timeout, or than 30 seconds if the lock has
// none. If work outlives its lease, the process exits; see [ExitOnOverrun].
//
// When ctx is cancelled, RunShards hands over each shard once its work has returned, and then returns the cause of ctx.
// It can also return [ErrRefused] or [ErrNested].
func (c *Client) RunShards(ctx context.Context, lock string, work func(context.Context, Shard) error) error {
	w, err := c.newWorker(lock)
	if err != nil {
		return err
	}
	defer w.close()
	// Check the lock's mode first. If it were a Leader lock, a poll with a worker ID could make this worker its leader.
	if err := c.JoinShards(ctx, lock); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	runner := shardRunner{worker: w, work: work, lastTaskByShard: map[int]*shardTask{}}
	for ctx.Err() == nil {
		if r, err := w.pollWithRetry(ctx, "Shards", "", runner.runningTerms()...); err != nil {
			cancel(err)
		} else {
			runner.applyResponse(ctx, r)
			sleep(ctx, runner.pollInterval(), runner.stateChanged)
		}
	}
	runner.finishWorkAndResign(ctx)
	return context.Cause(ctx)
}

// A shardRunner holds the state of one RunShards call. It starts and stops the work of each shard according to the
// sidecar's responses.
type shardRunner struct {
	*worker
	work            func(context.Context, Shard) error
	lastTaskByShard map[int]*shardTask // the most recent task of each shard, by shard number
	roundMonitor    longRoundMonitor
}

// A shardTask is the work on one shard during one term. The shard's next task inherits backoff and failedAt.
type shardTask struct {
	shard      Shard
	backoff    time.Duration
	failedAt   time.Time
	isDone     atomic.Bool
	roundStart atomic.Pointer[time.Duration] // clock.Now when work was called; nil between calls
}

func (s *shardRunner) runningTasks() (tasks []*shardTask) {
	for _, task := range s.lastTaskByShard {
		if !task.isDone.Load() {
			tasks = append(tasks, task)
		}
	}
	return tasks
}

func (s *shardRunner) runningTerms() (terms []*term) {
	for _, each := range s.runningTasks() {
		terms = append(terms, each.shard.term)
	}
	return terms
}

func (s *shardRunner) pollInterval() time.Duration {
	interval := s.pollAfter()
	for _, task := range s.runningTasks() {
		interval = min(interval, task.shard.term.refreshInterval(pollsPerLease, s.pollAfter()))
	}
	return interval
}

func (s *shardRunner) warnAboutLongRounds(r response) {
	now := clock.Now()
	var rounds []runningRound
	for number, task := range s.lastTaskByShard {
		if start := task.roundStart.Load(); start != nil {
			rounds = append(rounds, runningRound{number, now - *start})
		}
	}
	timeout := time.Duration(r.HandOverTimeoutMs) * time.Millisecond
	if warning := s.roundMonitor.nextWarning(s.lock, rounds, timeout, now); warning != "" {
		slog.Warn(warning, "lock", s.lock)
	}
}

// applyResponse updates the terms of the running shards from a poll response, and starts work for newly granted shards.
func (s *shardRunner) applyResponse(ctx context.Context, r response) {
	s.warnAboutLongRounds(r)
	grants := map[int]grant{}
	for i, g := range append(r.Shards, r.LeavingShards...) {
		g.HandingOver = i >= len(r.Shards)
		grants[g.Shard] = g
	}
	running := s.runningTasks()
	if len(running) > 0 && running[0].shard.shardCount != r.ShardCount {
		// The shard count has changed. An old shard can overlap with any new one, so stop all old work first.
		clear(grants)
	}
	for _, task := range running {
		task.shard.term.update(grants[task.shard.slot], r.sentAt, "")
		delete(grants, task.shard.slot)
	}
	for number, g := range grants {
		t := newTerm(ctx, fmt.Sprintf("shard %d of %s", number, s.lock), nil, g, r.sentAt)
		task := &shardTask{shard: Shard{t.newLease(s.lock, "", number, t.token), r.ShardCount, g.ShardSelector}}
		if last := s.lastTaskByShard[number]; last != nil {
			task.backoff, task.failedAt = last.backoff, last.failedAt
		}
		s.lastTaskByShard[number] = task
		mayStart := s.tryClaimFencingToken(number, t)
		go func() {
			if mayStart {
				s.runRounds(task, s.client.exitsOnOverrun(ctx, r))
			}
			s.client.release(t, s.newResignRequest(map[string]any{"shard": number, "fencingToken": t.token}), requestTimeout)
			task.isDone.Store(true)
			s.stateChanged.wake()
		}()
	}
}

// runRounds waits for the shard's backoff, and then calls the work function repeatedly until it fails or must stop.
func (s *shardRunner) runRounds(task *shardTask, exitsOnOverrun bool) {
	t := task.shard.term
	for sleep(t.ctx, task.backoff-time.Since(task.failedAt), nil); t.check() == nil && t.ctx.Err() == nil; sleep(t.ctx, time.Second, nil) {
		start := clock.Now()
		task.roundStart.Store(&start)
		err := t.runWork(exitsOnOverrun, func() error { return s.work(t.ctx, task.shard) })
		task.roundStart.Store(nil)
		if t.ctx.Err() != nil {
			task.backoff = 0
			t.logStopReason(err)
			return
		}
		if err != nil {
			task.backoff, task.failedAt = min(max(2*task.backoff, time.Second), maxShardBackoff), time.Now()
			slog.Error("the work has failed, so this pod gives up its shard", "lock", s.lock, "shard", task.shard.slot, "error", err)
			return
		}
		task.backoff = 0
	}
	t.logStopReason(nil)
}

// finishWorkAndResign shuts down a RunShards call. It keeps renewing the shards until their work has returned, and only
// then resigns from the lock, because resigning stops the renewals. The caller passes a context that is already
// cancelled, so a shard that is granted during the shutdown is released without starting its work.
func (s *shardRunner) finishWorkAndResign(cancelledCtx context.Context) {
	send := func(r request) {
		if r, err := s.client.sendWithTimeout(context.Background(), time.Second, r); err == nil {
			s.applyResponse(cancelledCtx, r)
		}
	}
	for ; len(s.runningTasks()) > 0; sleep(context.Background(), retryDelay, s.stateChanged) {
		send(s.newRequest("?more=false", s.runningTerms()...))
	}
	send(s.newResignRequest(map[string]any{}))
	for len(s.runningTasks()) > 0 {
		<-s.stateChanged
	}
}
