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

// A localLockState is this process's part in a lock of mode Leader or Shards. An older sidecar cannot tell two workers of a
// pod apart, so all clients of the process share it.
type localLockState struct {
	workerMutex        sync.Mutex
	lastTokens         map[int]int64 // the last one of each shard or slot
	oldSidecarWarning  sync.Once
	earlyReturnWarning sync.Once
}

var localLockStates sync.Map

// admitTerm allows each token once. Its resignation may still be on its way, and would release the lock under new work.
func (c *localLockState) admitTerm(slot int, t *term) bool {
	isNew := c.lastTokens[slot] != t.token
	c.lastTokens[slot] = t.token
	return isNew && t.check() == nil && t.ctx.Err() == nil
}

// A worker is one call of Lead or RunShards. The sidecar gives each term to one worker of its pod.
type worker struct {
	*localLockState
	client       *Client
	lock, id     string
	stateChanged wakeSignal
	pollAfterMs  atomic.Int64       // of the last response; 0 if the sidecar ignores ids
	closeStream  context.CancelFunc // nil without a dedicated connection
	batcher      *pollBatcher       // nil for shards
}

// newWorker returns a worker that the caller must end.
func (c *Client) newWorker(lock string) (*worker, error) {
	stored, _ := localLockStates.LoadOrStore(c.url+lockPath(lock), &localLockState{lastTokens: map[int]int64{}})
	state := stored.(*localLockState)
	if !state.workerMutex.TryLock() {
		return nil, fmt.Errorf("%w: this process already runs work for %s; do both in the same call", ErrNested, lock)
	}
	return &worker{localLockState: state, client: c, lock: lock, id: newID(), stateChanged: make(wakeSignal, 1)}, nil
}

func newID() string {
	return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
}

// ensureEventStream keeps the dedicated connection open, and wakes the worker after each event. It outlasts ctx, because the
// sidecar takes its end as proof that the work has ended. If the process's connection replaces it, the sidecar ends it.
func (w *worker) ensureEventStream(ctx context.Context) {
	if w.closeStream == nil {
		ctx, w.closeStream = context.WithCancel(context.WithoutCancel(ctx))
		isWanted := func() bool { return !w.batcher.isBatching() }
		go w.client.streamEvents(ctx, w.newRequest("/events"), isWanted, func(string) { w.stateChanged.wake() })
	}
}

// close must come after all work.
func (w *worker) close() {
	if w.closeStream != nil {
		w.closeStream()
	}
	if w.batcher != nil {
		w.batcher.leave(w)
	}
	w.workerMutex.Unlock()
}

// pollOnce polls once, together with the other workers of the process if it can.
func (w *worker) pollOnce(ctx context.Context, timeout time.Duration, query string, running ...*term) (response, error) {
	if w.batcher.isBatching() {
		if r, err := w.batcher.poll(ctx, w, running); err != nil {
			return response{}, err
		} else if r != nil {
			return *r, nil
		}
	}
	w.ensureEventStream(ctx)
	return w.client.sendWithTimeout(ctx, timeout, w.newRequest(query, running...))
}

// newRequest names the terms under which work still runs, so that a hand-over waits for that work.
func (w *worker) newRequest(suffix string, running ...*term) request {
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

func (w *worker) resignRequest(body map[string]any) request {
	r := w.newRequest("/resign")
	r.method, r.body = http.MethodPost, body
	return r
}

// pollWithRetry retries until the sidecar responds. A term that arrives after the next poll is due has used up much of its
// validity, so new work would lose it at once. Unless work runs, one more poll replaces that response.
func (w *worker) pollWithRetry(ctx context.Context, mode string, timeout time.Duration, query string, running ...*term) (response, error) {
	send := func() (response, error) { return w.pollOnce(ctx, timeout, query, running...) }
	r, err := readLockState(ctx, w.lock, mode, send)
	isStale := r.PollAfterMs > 0 && (clock.Now()-r.sentAt).Milliseconds() > r.PollAfterMs
	hasTerm := r.FencingToken != 0 || len(r.Shards) > 0
	if err == nil && isStale && hasTerm && len(running) == 0 {
		r, err = readLockState(ctx, w.lock, mode, send)
	}
	if err == nil {
		w.recordPollInterval(r)
	}
	return r, err
}

// recordPollInterval takes the response to a poll.
func (w *worker) recordPollInterval(r response) {
	w.pollAfterMs.Store(r.PollAfterMs)
	if r.PollAfterMs == 0 {
		w.oldSidecarWarning.Do(func() {
			slog.Warn("the sidecar is too old to tell processes apart, so run this work in only one process of the pod, or upgrade the sidecar", "lock", w.lock)
		})
	}
}

func (w *worker) pollAfter() time.Duration {
	return time.Duration(w.pollAfterMs.Load()) * time.Millisecond
}

// A wakeSignal ends a sleep early.
type wakeSignal chan struct{}

func (w wakeSignal) wake() {
	select {
	case w <- struct{}{}:
	default:
	}
}
