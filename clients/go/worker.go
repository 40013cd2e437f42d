package holdfast

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

// A processWideLockState is the state of one lock of mode Leader or Shards that all Clients of this process share. It
// allows only one Lead or RunShards call for the lock at a time, because a call from inside the work would wait
// forever for the term that its caller holds.
type processWideLockState struct {
	// singleWorkerGuard is held by the worker that is using the lock, so that a second call fails with ErrNested.
	singleWorkerGuard       sync.Mutex
	lastFencingTokenByShard map[int]int64 // the most recent fencing token of each shard; a leader uses the key 0
	earlyReturnWarning      sync.Once
}

// processWideLockStates maps the URL of a lock to its *processWideLockState.
var processWideLockStates sync.Map

// tryClaimFencingToken records the term's fencing token, and reports whether work may start under it. Each token is
// accepted only once, because the resign request for a used token may still be in flight, and would release the lock
// while new work runs.
func (c *processWideLockState) tryClaimFencingToken(slot int, t *term) bool {
	isNew := c.lastFencingTokenByShard[slot] != t.token
	c.lastFencingTokenByShard[slot] = t.token
	return isNew && t.check() == nil && t.ctx.Err() == nil
}

// A worker represents one call of Lead or RunShards. The sidecar assigns each term to one worker in its pod.
type worker struct {
	*processWideLockState
	client       *Client
	lock, id     string
	stateChanged wakeSignal
	pollInterval atomic.Int64       // the time.Duration that the last response has requested
	closeStream  context.CancelFunc // closes the worker's own event stream; nil if it has none
	batcher      *pollBatcher       // nil for RunShards
}

// newWorker returns a worker that the caller must close, or ErrNested if this process already has one for the lock.
func (c *Client) newWorker(lock string) (*worker, error) {
	stored, _ := processWideLockStates.LoadOrStore(c.url+lockPath(lock), &processWideLockState{lastFencingTokenByShard: map[int]int64{}})
	state := stored.(*processWideLockState)
	if !state.singleWorkerGuard.TryLock() {
		return nil, fmt.Errorf("%w: this process already runs work for %s; do both in the same call", ErrNested, lock)
	}
	return &worker{processWideLockState: state, client: c, lock: lock, id: newID(), stateChanged: make(wakeSignal, 1)}, nil
}

func newID() string {
	return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
}

// ensureEventStream subscribes this worker to the sidecar's events, unless it has done so before. Each event wakes the
// worker. The stream ignores the cancellation of ctx, because the sidecar treats a closed stream as proof that the work
// has stopped. If the process later opens one shared stream for all workers (see pollBatcher), the sidecar closes this
// worker's own stream.
func (w *worker) ensureEventStream(ctx context.Context) {
	if w.closeStream == nil {
		ctx, w.closeStream = context.WithCancel(context.WithoutCancel(ctx))
		isWanted := func() bool { return !w.batcher.isBatching() }
		go w.client.streamEvents(ctx, w.newRequest("/events"), isWanted, func(string) { w.stateChanged.wake() })
	}
}

// close closes the worker's event stream and unregisters it. It must only be called after all of its work has returned.
func (w *worker) close() {
	if w.closeStream != nil {
		w.closeStream()
	}
	if w.batcher != nil {
		w.batcher.leave(w)
	}
	w.singleWorkerGuard.Unlock()
}

// pollOnce sends one poll, in a batch with the polls of the process's other workers if possible.
func (w *worker) pollOnce(ctx context.Context, query string, running ...*term) (response, error) {
	if w.batcher.isBatching() {
		if r, err := w.batcher.poll(ctx, w, running); err != nil {
			return response{}, err
		} else if r != nil {
			return *r, nil
		}
	}
	w.ensureEventStream(ctx)
	return w.client.sendWithTimeout(ctx, requestTimeout, w.newRequest(query, running...))
}

// newRequest builds a GET request for the lock with this worker's ID. It lists the fencing tokens of the terms whose
// work is still running, so that a hand-over waits for that work.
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

func (w *worker) newResignRequest(body map[string]any) request {
	r := w.newRequest("/resign")
	r.method, r.body = http.MethodPost, body
	return r
}

// pollWithRetry polls until the sidecar responds. If a response grants a term but took longer than the poll interval,
// much of its validity is used up, and new work would lose the lease almost immediately. In that case it polls once
// more, unless work is already running.
func (w *worker) pollWithRetry(ctx context.Context, mode, query string, running ...*term) (response, error) {
	r, err := w.pollUntilResponse(ctx, mode, query, running)
	hasTerm := r.FencingToken != 0 || len(r.Shards) > 0
	if err == nil && hasTerm && len(running) == 0 && clock.Now()-r.sentAt > r.pollAfter() {
		return w.pollUntilResponse(ctx, mode, query, running)
	}
	return r, err
}

// pollUntilResponse polls until the sidecar responds, and refuses a sidecar that ignores worker IDs. Only such a sidecar
// omits pollAfterMs. It reports its pod's terms to every process, so all of them would work at once.
func (w *worker) pollUntilResponse(ctx context.Context, mode, query string, running []*term) (response, error) {
	r, err := readLockState(ctx, w.lock, mode, func() (response, error) { return w.pollOnce(ctx, query, running...) })
	if err != nil {
		return r, err
	}
	if r.PollAfterMs == nil {
		return response{}, fmt.Errorf("%w: %s: %w", ErrRefused, w.lock, supervision.ErrSidecarIgnoresWorkers)
	}
	w.recordPollInterval(r)
	return r, nil
}

func (w *worker) recordPollInterval(r response) {
	w.pollInterval.Store(int64(r.pollAfter()))
}

func (w *worker) pollAfter() time.Duration {
	return time.Duration(w.pollInterval.Load())
}

// A wakeSignal interrupts a call of sleep. If nothing is sleeping, the next sleep returns immediately.
type wakeSignal chan struct{}

func (w wakeSignal) wake() {
	select {
	case w <- struct{}{}:
	default:
	}
}
