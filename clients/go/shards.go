package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

const longestBackoff = 30 * time.Second

// A Shard is one part of a lock's work, which this process owns under one fencing token.
type Shard struct {
	Lease
	of       int
	selector string
}

// Number is from 0 to Of()-1.
func (s Shard) Number() int { return s.slot }

// Of is the number of shards. Use it instead of a constant, because the lock's number can change.
func (s Shard) Of() int { return s.of }

// Selector is the shardSelector with which a controller lists and watches the objects of this shard.
func (s Shard) Selector() string { return s.selector }

// Owns reports whether a key belongs to this shard, by [ShardOf].
func (s Shard) Owns(key string) bool { return ShardOf(key, s.of) == s.slot }

// OwnsID reports whether an id or a hash belongs to this shard. Unlike %, it is right for negative numbers.
func (s Shard) OwnsID(id int64) bool { return floorMod(id, s.of) == s.slot }

// JoinShards returns when the other pods know this one. Call it before the application reports Ready, so that a rollout
// can move the shards of an old pod straight to this one. Then call [Client.RunShards] at once. It returns the cause of
// ctx, or [ErrRefused].
func (c *Client) JoinShards(ctx context.Context, lock string) error {
	_, err := state(ctx, lock, "Shards", func() (response, error) {
		return c.sendWithin(ctx, requestTimeout, request{method: http.MethodGet, path: lockPath(lock)})
	})
	return err
}

// RunShards runs work in one goroutine for each shard that this call owns of a lock of mode Shards. If several
// processes of a pod call it, each shard has one of them.
// Work that returns nil runs again after a second. Work that returns an error gives up its shard, and pauses for 1 to
// 30 seconds if the shard comes back.
//
// A shard that must move waits for its work until the lock's shardHandOverTimeout, 30 seconds by default. RunShards logs
// a warning while one call of work runs for longer than that.
//
// When ctx ends, RunShards hands each shard over after its work has ended, and returns the cause of ctx.
// It can also return [ErrRefused] or [ErrNested].
func (c *Client) RunShards(ctx context.Context, lock string, work func(context.Context, Shard) error) error {
	w, err := c.newWorker(lock)
	if err != nil {
		return err
	}
	defer w.end()
	// This checks the mode first, because a poll with an id would take the term of a Leader lock.
	if err := c.JoinShards(ctx, lock); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	run := shardRun{worker: w, work: work, tasks: map[int]*shardTask{}}
	for ctx.Err() == nil {
		if r, err := w.poll(ctx, "Shards", requestTimeout, "", run.terms()...); err != nil {
			cancel(err)
		} else {
			run.update(ctx, r)
			sleep(ctx, run.interval(), run.changes)
		}
	}
	run.drain(ctx)
	return context.Cause(ctx)
}

type shardRun struct {
	*worker
	work       func(context.Context, Shard) error
	tasks      map[int]*shardTask // the last one of each shard
	longRounds longRounds
}

type shardTask struct {
	shard      Shard
	backoff    time.Duration
	failedAt   time.Time
	isDone     atomic.Bool
	roundStart atomic.Pointer[time.Duration] // a reading of clock.Now; nil between rounds
}

func (s *shardRun) running() (tasks []*shardTask) {
	for _, task := range s.tasks {
		if !task.isDone.Load() {
			tasks = append(tasks, task)
		}
	}
	return tasks
}

func (s *shardRun) terms() (terms []*term) {
	for _, each := range s.running() {
		terms = append(terms, each.shard.term)
	}
	return terms
}

func (s *shardRun) interval() time.Duration {
	interval := cmp.Or(s.pollAfter(), time.Second)
	for _, task := range s.running() {
		interval = min(interval, task.shard.term.interval(pollsPerLease, s.pollAfter()))
	}
	return interval
}

func (s *shardRun) warnOfLongRounds(r response) {
	now := clock.Now()
	var rounds []round
	for number, task := range s.tasks {
		if start := task.roundStart.Load(); start != nil {
			rounds = append(rounds, round{number, now - *start})
		}
	}
	timeout := cmp.Or(time.Duration(r.HandOverTimeoutMs)*time.Millisecond, defaultHandOverTimeout)
	if warning := s.longRounds.warning(s.lock, rounds, timeout, now); warning != "" {
		slog.Warn(warning, "lock", s.lock)
	}
}

func (s *shardRun) update(ctx context.Context, r response) {
	s.warnOfLongRounds(r)
	grants := map[int]grant{}
	for i, g := range append(r.Shards, r.Leaving...) {
		g.HandingOver = i >= len(r.Shards)
		grants[g.Shard] = g
	}
	running := s.running()
	if len(running) > 0 && running[0].shard.of != r.Of {
		clear(grants) // Any old shard may have rows of a new one, so all old work ends first.
	}
	for _, task := range running {
		task.shard.term.update(grants[task.shard.slot], r.sentAt, "")
		delete(grants, task.shard.slot)
	}
	for number, g := range grants {
		t := newTerm(ctx, fmt.Sprintf("shard %d of %s", number, s.lock), g, r.sentAt)
		task := &shardTask{shard: Shard{t.lease(s.lock, "", number, t.token), r.Of, g.ShardSelector}}
		if last := s.tasks[number]; last != nil {
			task.backoff, task.failedAt = last.backoff, last.failedAt
		}
		s.tasks[number] = task
		mayStart := s.mayStart(number, t)
		go func() {
			if mayStart {
				s.repeat(task)
			}
			s.client.release(t, s.resignation(map[string]any{"shard": number, "fencingToken": t.token}))
			task.isDone.Store(true)
			s.changes.wake()
		}()
	}
}

func (s *shardRun) repeat(task *shardTask) {
	t := task.shard.term
	for sleep(t.ctx, task.backoff-time.Since(task.failedAt), nil); t.check() == nil && t.ctx.Err() == nil; sleep(t.ctx, time.Second, nil) {
		start := clock.Now()
		task.roundStart.Store(&start)
		err := s.work(t.ctx, task.shard)
		task.roundStart.Store(nil)
		if t.ctx.Err() != nil {
			task.backoff = 0
			t.logEnd(err)
			return
		}
		if err != nil {
			task.backoff, task.failedAt = min(max(2*task.backoff, time.Second), longestBackoff), time.Now()
			slog.Error("the work has failed, so this pod gives up its shard", "lock", s.lock, "shard", task.shard.slot, "error", err)
			return
		}
		task.backoff = 0
	}
	t.logEnd(nil)
}

// drain renews the shards until their work has ended. Only then does the pod leave, because that ends all renewals.
func (s *shardRun) drain(ended context.Context) {
	send := func(r request) {
		if r, err := s.client.sendWithin(context.Background(), time.Second, r); err == nil {
			s.update(ended, r)
		}
	}
	for ; len(s.running()) > 0; sleep(context.Background(), retryDelay, s.changes) {
		send(s.get("?more=false", s.terms()...))
	}
	send(s.resignation(map[string]any{}))
	for len(s.running()) > 0 {
		<-s.changes
	}
}
