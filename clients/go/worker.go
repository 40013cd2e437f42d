package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

// A candidate is this process's part in a lock of mode Leader or Shards. An older sidecar cannot tell two workers of a
// pod apart, so all clients of the process share it.
type candidate struct {
	running  sync.Mutex
	tokens   map[int]int64 // the last one of each shard or slot
	warning  sync.Once
	earlyEnd sync.Once
}

var candidates sync.Map

// mayStart allows each token once. Its resignation may still be on its way, and would release the lock under new work.
func (c *candidate) mayStart(slot int, t *term) bool {
	isNew := c.tokens[slot] != t.token
	c.tokens[slot] = t.token
	return isNew && t.check() == nil && t.ctx.Err() == nil
}

// A worker is one call of Lead or RunShards. The sidecar gives each term to one worker of its pod.
type worker struct {
	*candidate
	client      *Client
	lock, id    string
	changes     wakeup
	pollAfterMs atomic.Int64       // of the last response; 0 if the sidecar ignores ids
	disconnect  context.CancelFunc // nil without a dedicated connection
	process     *process           // nil for shards
}

// newWorker returns a worker that the caller must end.
func (c *Client) newWorker(lock string) (*worker, error) {
	stored, _ := candidates.LoadOrStore(c.url+lockPath(lock), &candidate{tokens: map[int]int64{}})
	self := stored.(*candidate)
	if !self.running.TryLock() {
		return nil, fmt.Errorf("%w: this process already runs work for %s; do both in the same call", ErrNested, lock)
	}
	return &worker{candidate: self, client: c, lock: lock, id: newID(), changes: make(wakeup, 1)}, nil
}

func newID() string {
	return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
}

// connect keeps the dedicated connection open, and wakes the worker after each event. It outlasts ctx, because the
// sidecar takes its end as proof that the work has ended. If the process's connection replaces it, the sidecar ends it.
func (w *worker) connect(ctx context.Context) {
	if w.disconnect == nil {
		ctx, w.disconnect = context.WithCancel(context.WithoutCancel(ctx))
		isWanted := func() bool { return !w.process.isShared() }
		go w.client.follow(ctx, w.get("/events"), isWanted, func(string) { w.changes.wake() })
	}
}

// end must come after all work.
func (w *worker) end() {
	if w.disconnect != nil {
		w.disconnect()
	}
	if w.process != nil {
		w.process.leave(w)
	}
	w.running.Unlock()
}

// send polls once, together with the other workers of the process if it can.
func (w *worker) send(ctx context.Context, timeout time.Duration, query string, running ...*term) (response, error) {
	if w.process.isShared() {
		if r, err := w.process.poll(ctx, w, running); err != nil {
			return response{}, err
		} else if r != nil {
			return *r, nil
		}
	}
	w.connect(ctx)
	return w.client.sendWithin(ctx, timeout, w.get(query, running...))
}

// get names the terms under which work still runs, so that a hand-over waits for that work.
func (w *worker) get(suffix string, running ...*term) request {
	header := http.Header{"Holdfast-Worker": {w.id}}
	var tokens []string
	for _, t := range running {
		tokens = append(tokens, strconv.FormatInt(t.token, 10))
	}
	if tokens != nil {
		header.Set("Holdfast-Tokens", strings.Join(tokens, ","))
	}
	return request{method: http.MethodGet, path: lockPath(w.lock) + suffix, header: header}
}

func (w *worker) resignation(body map[string]any) request {
	r := w.get("/resign")
	r.method, r.body = http.MethodPost, body
	return r
}

// poll retries until the sidecar responds. A term that arrives after the next poll is due has used up much of its
// validity, so new work would lose it at once. Unless work runs, one more poll replaces that response.
func (w *worker) poll(ctx context.Context, mode string, timeout time.Duration, query string, running ...*term) (response, error) {
	send := func() (response, error) { return w.send(ctx, timeout, query, running...) }
	r, err := state(ctx, w.lock, mode, send)
	isLate := r.PollAfterMs > 0 && (clock.Now()-r.sentAt).Milliseconds() > r.PollAfterMs
	hasTerm := r.FencingToken != 0 || len(r.Shards) > 0
	if err == nil && isLate && hasTerm && len(running) == 0 {
		r, err = state(ctx, w.lock, mode, send)
	}
	if err == nil {
		w.onPoll(r)
	}
	return r, err
}

// onPoll takes the response to a poll.
func (w *worker) onPoll(r response) {
	w.pollAfterMs.Store(r.PollAfterMs)
	if r.PollAfterMs == 0 {
		w.warning.Do(func() {
			slog.Warn("the sidecar is too old to tell processes apart, so run this work in only one process of the pod, or upgrade the sidecar", "lock", w.lock)
		})
	}
}

func (w *worker) pollAfter() time.Duration {
	return time.Duration(w.pollAfterMs.Load()) * time.Millisecond
}

// A wakeup ends a sleep early.
type wakeup chan struct{}

func (w wakeup) wake() {
	select {
	case w <- struct{}{}:
	default:
	}
}
