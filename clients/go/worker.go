package holdfast

import (
	"bufio"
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
	pollAfterMs atomic.Int64 // of the last response; 0 if the sidecar ignores ids
	disconnect  context.CancelFunc
}

// newWorker returns a worker that the caller must end.
func (c *Client) newWorker(lock string) (*worker, error) {
	stored, _ := candidates.LoadOrStore(c.url+lockPath(lock), &candidate{tokens: map[int]int64{}})
	self := stored.(*candidate)
	if !self.running.TryLock() {
		return nil, fmt.Errorf("%w: this process already runs work for %s; do both in the same call", ErrNested, lock)
	}
	id := fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
	return &worker{candidate: self, client: c, lock: lock, id: id, changes: make(wakeup, 1), disconnect: func() {}}, nil
}

// connect keeps the dedicated connection open, and wakes the worker after each event. It outlasts ctx, because the
// sidecar takes its end as proof that the work has ended.
func (w *worker) connect(ctx context.Context) {
	ctx, w.disconnect = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		for ; ctx.Err() == nil; sleep(ctx, time.Second, nil) {
			if stream, err := w.client.open(ctx, w.get("/events")); err == nil {
				for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
					if strings.HasPrefix(lines.Text(), "event:") {
						w.changes.wake()
					}
				}
				stream.Body.Close()
				w.changes.wake()
			}
		}
	}()
}

// end must come after all work.
func (w *worker) end() {
	w.disconnect()
	w.running.Unlock()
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
func (w *worker) poll(ctx context.Context, mode string, poll request, timeout time.Duration) (response, error) {
	r, err := w.client.state(ctx, w.lock, mode, poll, timeout)
	isLate := r.PollAfterMs > 0 && (clock.Now()-r.sentAt).Milliseconds() > r.PollAfterMs
	hasTerm := r.FencingToken != 0 || len(r.Shards) > 0
	if err == nil && isLate && hasTerm && poll.header.Get("Holdfast-Tokens") == "" {
		r, err = w.client.state(ctx, w.lock, mode, poll, timeout)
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
