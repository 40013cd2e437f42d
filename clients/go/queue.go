package holdfast

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

// clients/conformance/README.md explains these limits, which all clients share.
const (
	maxPodKeys              = 1000 // The sidecar holds or awaits no more.
	reservedPodKeys         = 100  // for tries, and for the further keys of holders
	maxCallsPerKey          = 4
	maxMultiKeyCallsPerKey  = 32
	maxSharedPermits        = 256 // of all queues together, beyond the probe one of each
	multiKeyOnlyPermits     = 64  // of those, only for groups, which may otherwise wait for a key that they do not need
	maxCallsInFlight        = 64
	maxPendingCancellations = 4
)

const forever = time.Duration(math.MaxInt64)

// A queue makes this process's calls for keys wait here instead of in the sidecar, where each would need a connection
// and one of the pod's keys. All clients of a sidecar share it. Its times are readings of clock.Now.
type callLimiter struct {
	callsInFlight atomic.Int32 // callCount that have room, and no callOutcome yet

	deadlineWarningOnce sync.Once

	mu                              sync.Mutex
	queues                          map[queueID]*keyQueue
	admittedKeys                    int // keys that are held or requested
	admittedOrWaitingKeys           int // those, and the keys that wait for room
	pendingCancellations            int // requests
	sharedPermits                   int // places that queues have taken
	priorityWaiters, regularWaiters list.List
}

var limitersByURL sync.Map // by URL

func limiterFor(url string) *callLimiter {
	c, ok := limitersByURL.Load(url)
	if !ok {
		c, _ = limitersByURL.LoadOrStore(url, &callLimiter{queues: map[queueID]*keyQueue{}})
	}
	return c.(*callLimiter)
}

// A queueKind says which calls a keyQueue holds. Calls of different kinds never wait behind each other.
type queueKind int

const (
	kindTimedWait    queueKind = iota // calls for one key with a Wait
	kindWatchHolder                   // calls for one key without a Wait
	kindMultiKey                      // calls of WithKeys
	kindFinalAttempt                  // calls whose wait ended in another queue, and that send one non-waiting request
	kindProbe                         // non-waiting first requests under load; one queue serves all keys
)

// permits returns how many permits a queue of this kind starts with, and how many it can reach with shared permits.
// Queues of requests that wait in the sidecar start with one, so that those requests cannot exhaust the pod's keys.
func (kind queueKind) permits() (initial, limit int) {
	switch kind {
	case kindMultiKey:
		return 1, maxMultiKeyCallsPerKey
	case kindFinalAttempt:
		return maxCallsPerKey, maxCallsPerKey
	case kindProbe:
		return maxCallsInFlight, maxCallsInFlight
	default:
		return 1, maxCallsPerKey
	}
}

// A queueID identifies a keyQueue among those of one sidecar.
type queueID struct {
	kind          queueKind
	path, key     string // The path of the request names the lock, and the key of a single-key call.
	holdsOtherKey bool   // Callers that hold another key have their own queues, to avoid deadlocks.
}

// A line has calls for one key, of which a few are at the sidecar.
type keyQueue struct {
	id           queueID
	takenPermits chan struct{}

	// The mutex of the queue guards these fields.
	callCount                      int
	sharedPermits, withheldPermits int           // places that it has taken, and that it may still take
	lastRefusal, lastFailure       callOutcome   // the lastOutcomes ones
	lastGrantAt                    time.Duration // when a call last got the key
}

type callOutcome struct {
	term     *term
	response response
	err      error
	at       time.Duration

	keyWasGranted bool // This call, or another one of this process, got the key while this call waited.
}

type acquireFunc func(context.Context, keyRequest) (*term, response, error)

// acquire sends the call when it is due. After a success, the caller must free its keys.
func (c *callLimiter) acquire(ctx context.Context, k keyRequest, send acquireFunc) (result callOutcome) {
	call := func() (o callOutcome) {
		if o.err = c.reserveKeys(ctx, k); o.err == nil {
			if o.term, o.response, o.err = c.sendWithProbe(ctx, k, send); o.err != nil {
				c.freeKeys(k.keyCount())
			}
		}
		o.at = clock.Now()
		return o
	}
	if k.isTry {
		return call()
	}
	// All calls for the key keep this line, so that its refusal outlasts the call that got it.
	finalQueue := c.join(queueID{kindFinalAttempt, k.path, fmt.Sprintf("%q", k.Keys), k.holdsOtherKey})
	defer c.leave(finalQueue)
	defer func() { result = c.trackGrants(finalQueue, k, result) }()
	if o, hasOutcome := c.waitInQueues(ctx, k, call); hasOutcome {
		return o
	}

	// Only the sidecar knows whether the key is held. Calls whose waits end together share one response.
	now := clock.Now()
	if !finalQueue.acquirePermit(ctx, max(k.retryDeadline(), now+time.Second)) {
		return callOutcome{err: overloadError(ctx)}
	}
	defer finalQueue.releasePermit()
	if refusal, _ := c.lastOutcomes(finalQueue); refusal.err != nil && refusal.response.sentAt >= max(k.startedAt, now-retryDelay) {
		return refusal
	}
	k.isNonWaiting = true
	return c.recordOutcome(ctx, finalQueue, call())
}

// ask keeps renewals and releases from waiting behind many requests. A request that waits costs the sidecar nothing, but
// only one that does not wait shows which kind a call needs. So among many calls, each first sends one of those.
func (c *callLimiter) sendWithProbe(ctx context.Context, k keyRequest, send acquireFunc) (*term, response, error) {
	defer c.callsInFlight.Add(-1)
	if c.callsInFlight.Add(1) <= maxCallsInFlight || k.isTry || k.holdsOtherKey {
		return send(ctx, k)
	}
	q := c.join(queueID{kind: kindProbe})
	defer c.leave(q)
	if !q.acquirePermit(ctx, max(k.retryDeadline(), clock.Now()+time.Second)) {
		return nil, response{}, overloadError(ctx)
	}
	probe := k
	probe.isNonWaiting = true
	t, r, err := send(ctx, probe)
	q.releasePermit()
	if r.status != http.StatusConflict || k.isNonWaiting {
		return t, r, err
	}
	return send(ctx, k)
}

// wait has no outcome if the call's wait ends before it is sent.
func (c *callLimiter) waitInQueues(ctx context.Context, k keyRequest, call func() callOutcome) (o callOutcome, hasOutcome bool) {
	kind, keys, deadline := kindTimedWait, []string{""}, k.startedAt+min(max(k.maxWait, 0), forever/2)
	if k.Keys != nil {
		kind, keys = kindMultiKey, k.Keys // They are sorted, so groups never wait in a cycle.
	} else if k.watchesHolder() {
		kind, deadline = kindWatchHolder, forever
	}
	var q *keyQueue
	for _, key := range keys {
		q = c.join(queueID{kind, k.path, key, k.holdsOtherKey})
		defer c.leave(q)
		if !q.acquirePermit(ctx, deadline) {
			return callOutcome{err: context.Cause(ctx)}, ctx.Err() != nil
		}
		defer q.releasePermit()
	}
	if !k.watchesHolder() {
		return call(), true
	}
	// This call has no deadline of its own. The calls ahead of it have watched the holder for it.
	refusal, failure := c.lastOutcomes(q)
	if refusal.err != nil && refusal.at >= k.startedAt {
		return callOutcome{}, false
	} else if failure.err != nil && failure.at >= k.retryDeadline() {
		return failure, true
	}
	return c.recordOutcome(ctx, q, call()), true
}

func (c *callLimiter) join(id queueID) *keyQueue {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[id]
	if q == nil {
		q = newKeyQueue(id)
		c.queues[id] = q
	}
	hasRoom := c.sharedPermits < maxSharedPermits-multiKeyOnlyPermits || (id.kind == kindMultiKey && c.sharedPermits < maxSharedPermits)
	if q.callCount++; q.callCount > 1+q.sharedPermits && q.withheldPermits > 0 && hasRoom {
		c.sharedPermits++
		q.addSharedPermitLocked()
	}
	return q
}

func (c *callLimiter) leave(q *keyQueue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.callCount--; q.callCount == 0 {
		delete(c.queues, q.id)
		c.sharedPermits -= q.sharedPermits
	}
}

func (c *callLimiter) lastOutcomes(q *keyQueue) (refusal, failure callOutcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return q.lastRefusal, q.lastFailure
}

// trackGrants records a grant in the line, and returns the outcome with its time and wasGranted.
func (c *callLimiter) trackGrants(q *keyQueue, k keyRequest, o callOutcome) callOutcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.at = clock.Now(); o.err == nil {
		q.lastGrantAt = o.at
	}
	o.keyWasGranted = q.lastGrantAt > k.startedAt
	return o
}

// record ignores a cancelled call, whose cause may be the error of any other call.
func (c *callLimiter) recordOutcome(ctx context.Context, q *keyQueue, o callOutcome) callOutcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil && o.response.status == http.StatusConflict {
		q.lastRefusal = o
	} else if ctx.Err() == nil && errors.Is(o.err, ErrUnavailable) {
		q.lastFailure = o
	}
	return o
}

func newKeyQueue(id queueID) *keyQueue {
	initial, limit := id.kind.permits()
	q := &keyQueue{id: id, takenPermits: make(chan struct{}, limit), withheldPermits: limit - initial}
	for range q.withheldPermits {
		q.takenPermits <- struct{}{}
	}
	return q
}

// addSharedPermitLocked lets one more call of this queue go to the sidecar, by releasing a withheld permit.
func (q *keyQueue) addSharedPermitLocked() {
	q.sharedPermits++
	q.withheldPermits--
	<-q.takenPermits
}

func (q *keyQueue) acquirePermit(ctx context.Context, deadline time.Duration) bool {
	return sendBefore(ctx, q.takenPermits, deadline)
}

func (q *keyQueue) releasePermit() { <-q.takenPermits }

// push reports whether the channel had room in time. Go serves blocked senders in the order of their arrival.
func sendBefore(ctx context.Context, channel chan<- struct{}, deadline time.Duration) bool {
	select {
	case channel <- struct{}{}:
		return true
	default:
	}
	timer := time.NewTimer(deadline - clock.Now())
	defer timer.Stop()
	select {
	case channel <- struct{}{}:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// A reservation waits for room among the pod's keys. Its channel is full until it has that room.
type keyReservation struct {
	keys    int
	pending chan struct{}
}

func (c *callLimiter) reserveKeys(ctx context.Context, k keyRequest) error {
	r, waiting := keyReservation{k.keyCount(), make(chan struct{}, 1)}, &c.regularWaiters
	r.pending <- struct{}{}
	c.mu.Lock()
	c.admittedOrWaitingKeys += r.keys
	if k.isTry || k.holdsOtherKey {
		waiting = &c.priorityWaiters
	} else if c.admittedKeys+r.keys > maxPodKeys-reservedPodKeys && c.admittedOrWaitingKeys <= maxPodKeys {
		// Any call may use the reserve, unless more calls follow than the pod has room for.
		c.mu.Unlock()
		sleep(ctx, retryDelay, nil)
		if c.mu.Lock(); c.admittedOrWaitingKeys <= maxPodKeys {
			waiting = &c.priorityWaiters
		}
	}
	element := waiting.PushBack(r)
	c.admitWaitersLocked()
	c.mu.Unlock()
	if sendBefore(ctx, r.pending, k.retryDeadline()) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(r.pending) == 0 {
		return nil // It has got its room just now.
	}
	waiting.Remove(element)
	c.admittedOrWaitingKeys -= r.keys
	c.admitWaitersLocked()
	return overloadError(ctx)
}

func (c *callLimiter) admitWaitersLocked() {
	for c.admitFirstLocked(&c.priorityWaiters, maxPodKeys) {
	}
	for c.priorityWaiters.Len() == 0 && c.pendingCancellations < maxPendingCancellations && c.admitFirstLocked(&c.regularWaiters, maxPodKeys-reservedPodKeys) {
	}
}

func (c *callLimiter) admitFirstLocked(waiting *list.List, limit int) bool {
	if waiting.Len() == 0 || c.admittedKeys+waiting.Front().Value.(keyReservation).keys > limit {
		return false
	}
	r := waiting.Remove(waiting.Front()).(keyReservation)
	c.admittedKeys += r.keys
	<-r.pending
	return true
}

// cancel ends a request in the background. That costs the sidecar more than a call, so further calls wait for it.
func (c *callLimiter) trackCancellation(keys int, cancelRequest func()) {
	c.adjustCounts(keys, 1)
	go func() {
		defer c.adjustCounts(-keys, -1)
		cancelRequest()
	}()
}

func (c *callLimiter) freeKeys(keys int) {
	c.adjustCounts(-keys, 0)
}

func (c *callLimiter) adjustCounts(keys, pendingCancellations int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.admittedKeys += keys
	c.admittedOrWaitingKeys += keys
	c.pendingCancellations += pendingCancellations
	c.admitWaitersLocked()
}

// retryDelay grows with the number of calls, so that together they retry about a thousand times a second at most.
func (c *callLimiter) retryDelay() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	delay := max(retryDelay, time.Duration(c.admittedKeys)*time.Millisecond)
	return delay/2 + rand.N(delay)
}

func overloadError(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: the call has timed out behind other calls of this process; a pod holds or awaits at most %d keys at once", ErrUnavailable, maxPodKeys)
}
