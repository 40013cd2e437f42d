package holdfast

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"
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
// moves each shard only once. Then call [Client.RunShards] at once. It returns the cause of ctx, or [ErrRefused].
func (c *Client) JoinShards(ctx context.Context, lock string) error {
	_, err := c.state(ctx, lock, "Shards", "", requestTimeout)
	return err
}

// RunShards runs work in one goroutine for each shard that this pod owns of a lock of mode Shards.
// Work that returns nil runs again after a second. Work that returns an error gives up its shard, and pauses for 1 to
// 30 seconds if the shard comes back.
//
// When ctx ends, RunShards hands each shard over after its work has ended, and returns the cause of ctx.
// It can also return [ErrRefused] or [ErrNested]. All processes of a pod own the same shards, so call it in only one.
func (c *Client) RunShards(ctx context.Context, lock string, work func(context.Context, Shard) error) error {
	self, err := c.campaign(lock)
	if err != nil {
		return err
	}
	defer self.running.Unlock()
	if err := c.JoinShards(ctx, lock); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	run := shardRun{c, lock, self, work, c.watch(ctx, lock), map[int]*shardWorker{}}
	for ctx.Err() == nil {
		if r, err := c.state(ctx, lock, "Shards", "", requestTimeout); err != nil {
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
	client  *Client
	lock    string
	self    *candidate
	work    func(context.Context, Shard) error
	changes wakeup
	workers map[int]*shardWorker // the last one of each shard
}

type shardWorker struct {
	shard    Shard
	backoff  time.Duration
	failedAt time.Time
	isDone   atomic.Bool
}

func (s *shardRun) running() (workers []*shardWorker) {
	for _, worker := range s.workers {
		if !worker.isDone.Load() {
			workers = append(workers, worker)
		}
	}
	return workers
}

func (s *shardRun) interval() time.Duration {
	interval := time.Second
	for _, worker := range s.running() {
		interval = min(interval, worker.shard.term.interval(pollsPerLease))
	}
	return interval
}

func (s *shardRun) update(ctx context.Context, r response) {
	grants := map[int]grant{}
	for i, g := range append(r.Shards, r.Leaving...) {
		g.HandingOver = i >= len(r.Shards)
		grants[g.Shard] = g
	}
	running := s.running()
	if len(running) > 0 && running[0].shard.of != r.Of {
		clear(grants) // Any old shard may have rows of a new one, so all old work ends first.
	}
	for _, worker := range running {
		worker.shard.term.update(grants[worker.shard.slot], r.sentAt, "")
		delete(grants, worker.shard.slot)
	}
	for number, g := range grants {
		t := newTerm(ctx, g, r.sentAt)
		worker := &shardWorker{shard: Shard{t.lease(s.lock, "", number, t.token), r.Of, g.ShardSelector}}
		if last := s.workers[number]; last != nil {
			worker.backoff, worker.failedAt = last.backoff, last.failedAt
		}
		s.workers[number] = worker
		mayStart := s.self.mayStart(number, t)
		go func() {
			if mayStart {
				s.repeat(worker)
			}
			s.client.release(t, resignation(s.lock, map[string]any{"shard": number, "fencingToken": t.token}))
			worker.isDone.Store(true)
			s.changes.wake()
		}()
	}
}

func (s *shardRun) repeat(w *shardWorker) {
	t := w.shard.term
	for sleep(t.ctx, w.backoff-time.Since(w.failedAt), nil); t.check() == nil && t.ctx.Err() == nil; sleep(t.ctx, time.Second, nil) {
		if err := s.work(t.ctx, w.shard); err != nil && t.ctx.Err() == nil {
			w.backoff, w.failedAt = min(max(2*w.backoff, time.Second), longestBackoff), time.Now()
			slog.Error("the work has failed, so this pod gives up its shard", "lock", s.lock, "shard", w.shard.slot, "error", err)
			return
		}
		w.backoff = 0
	}
}

// drain renews the shards until their work has ended. Only then does the pod leave, because that ends all renewals.
func (s *shardRun) drain(ended context.Context) {
	send := func(r request) {
		if r, err := s.client.sendWithin(context.Background(), time.Second, r); err == nil {
			s.update(ended, r)
		}
	}
	for ; len(s.running()) > 0; sleep(context.Background(), retryDelay, s.changes) {
		send(request{http.MethodGet, lockPath(s.lock) + "?more=false", nil})
	}
	send(resignation(s.lock, map[string]any{}))
	for len(s.running()) > 0 {
		<-s.changes
	}
}
