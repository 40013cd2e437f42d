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

// The limits on how many calls for keys this process sends to the sidecar at once. The clients of all languages use the
// same values.
const (
	maxKeysPerPod                    = 1000 // the sidecar's limit on the keys that a pod holds or requests at once
	priorityOnlyKeysPerPod           = 100  // the part of maxKeysPerPod that is kept for TryWithKey and for callers that hold another key
	maxConcurrentCallsPerKey         = 4
	maxConcurrentMultiKeyCallsPerKey = 32
	maxSharedPermits                 = 256 // the pool of extra permits from which all key queues grow
	multiKeyOnlySharedPermits        = 64  // the part of maxSharedPermits kept for WithKeys calls, so that one is seldom stuck behind a wait for an unrelated key
	maxCallsInFlightWithoutProbe     = 64  // With more calls in flight, each first sends a non-waiting request (a probe). At most this many probes run at once.
	maxPendingCancellations          = 4   // With this many cancel requests in flight, new calls wait, except those with priority, such as TryWithKey.
)

const forever = time.Duration(math.MaxInt64)

// A callLimiter queues calls for keys inside this process, because each call that waits in the sidecar occupies a
// connection and counts toward the pod's key limit. A call takes a permit from the queue of each of its keys, reserves
// its share of the pod's keys, and then sends its requests. If it times out in a queue, it still sends one request that
// does not wait (the final attempt).
//
// The design note is in the Java client's QueuedCall, and clients/conformance/README.md has the rules and their tests.
// All Clients with the same URL share one limiter. It is safe for concurrent use. Its times are readings of clock.Now.
type callLimiter struct {
	callsInFlight atomic.Int32 // calls that have reserved their keys and have no outcome yet

	deadlineWarningOnce sync.Once
	held                heldKeys

	mu                              sync.Mutex
	queues                          map[queueID]*keyQueue
	keysInUse                       int       // keys that are held, or requested from the sidecar
	keysInUseOrWaiting              int       // keysInUse, plus the keys of the calls that wait in reserveKeys
	pendingCancellationCount        int       // cancelled requests that the sidecar has not ended yet
	sharedPermitsInUse              int       // permits that the queues have taken from the shared pool
	priorityWaiters, regularWaiters list.List // FIFO lists of keyReservation. Only priority waiters may use priorityOnlyKeysPerPod.
}

var limitersByURL sync.Map // from a sidecar's URL to its *callLimiter

func limiterFor(url string) *callLimiter {
	c, ok := limitersByURL.Load(url)
	if !ok {
		c, _ = limitersByURL.LoadOrStore(url, &callLimiter{queues: map[queueID]*keyQueue{}})
	}
	return c.(*callLimiter)
}

// A queueKind says which calls a keyQueue holds. Calls of different kinds never share a queue.
type queueKind int

const (
	kindTimedWait    queueKind = iota // calls for one key with a Wait
	kindWatchHolder                   // calls for one key without a Wait, which block only until its holder renews, releases or is found dead
	kindMultiKey                      // calls of WithKeys
	kindFinalAttempt                  // calls that timed out in another queue, and now send one non-waiting request
	kindProbe                         // non-waiting first requests under load; one queue serves all keys
)

// permits returns how many permits a keyQueue of this queueKind starts with, and how many it can reach by borrowing
// from the pool of maxSharedPermits. A queue whose requests block in the sidecar starts with one permit, so that
// blocked requests cannot use up maxKeysPerPod.
func (kind queueKind) permits() (initial, limit int) {
	switch kind {
	case kindMultiKey:
		return 1, maxConcurrentMultiKeyCallsPerKey
	case kindFinalAttempt:
		return maxConcurrentCallsPerKey, maxConcurrentCallsPerKey
	case kindProbe:
		return maxCallsInFlightWithoutProbe, maxCallsInFlightWithoutProbe
	default:
		return 1, maxConcurrentCallsPerKey
	}
}

// A queueID identifies a keyQueue among those of one sidecar.
type queueID struct {
	kind          queueKind
	path, key     string // The path of the request names the lock, and the key of a single-key call.
	holdsOtherKey bool   // Callers that hold another key have their own queues, to avoid deadlocks.
}

// A keyQueue is a FIFO semaphore that limits how many acquire calls this process sends to the sidecar at once. Each
// lock key has a separate queue for each queueKind, such as calls with a Wait or calls of WithKeys. The exception is
// kindProbe, whose single queue serves all keys.
type keyQueue struct {
	id                 queueID
	unavailablePermits chan struct{} // the semaphore: a send takes a permit. Permits not yet borrowed from the shared pool count as taken.

	// callLimiter.mu guards the following fields.
	callCount                                int
	borrowedSharedPermits, borrowablePermits int           // how many permits the queue has borrowed from the shared pool, and how many more it may borrow
	lastRefusal, lastFailure                 callOutcome   // the latest "key is held" response and ErrUnavailable, which queued calls may reuse as their result
	lastGrantAt                              time.Duration // when a call last got the key
}

// A callOutcome is the result of a call for keys: a term or an error, and the time at which the call got it.
type callOutcome struct {
	term        *term
	response    response
	err         error
	completedAt time.Duration

	processGotKeyDuringWait bool // This call, or another one of this process, got the key while this call waited.
}

type acquireFunc func(context.Context, keyRequest) (*term, response, error)

// acquire waits until this process's per-key queues and the pod's key limit admit the call, and then runs send, which
// requests the keys from the sidecar. After a success, the caller must call freeKeys when it has released the keys.
func (c *callLimiter) acquire(ctx context.Context, k keyRequest, send acquireFunc) (result callOutcome) {
	call := func() (o callOutcome) {
		if o.err = c.reserveKeys(ctx, k); o.err == nil {
			if o.term, o.response, o.err = c.tryWithoutWaitingFirstUnderLoad(ctx, k, send); o.err != nil {
				c.freeKeys(k.keyCount())
			}
		}
		o.completedAt = clock.Now()
		return o
	}
	if k.isTryWithKey {
		return call()
	}
	// A call that times out in a local queue makes one final, non-waiting attempt, through this queue. Join it now,
	// although this call may never need it. That keeps the queue and its cached "key is held" response alive while any
	// call for these keys is in progress.
	finalQueue := c.join(queueID{kindFinalAttempt, k.path, fmt.Sprintf("%q", k.Keys), k.holdsOtherKey})
	defer c.leave(finalQueue)
	defer func() { result = c.recordKeyGrantTime(finalQueue, k, result) }()
	if o, hasOutcome := c.waitInQueuesAndCall(ctx, k, call); hasOutcome {
		return o
	}

	// The call's wait ran out in a local queue, but only the sidecar knows whether the key is held. So the call sends
	// one non-waiting request, or reuses the refusal that another call has just received. It has no deadline here,
	// because the requests ahead of it stay open while the sidecar takes over from an overdue holder. If the sidecar is
	// unavailable instead, they fail, and the call shares that failure.
	now := clock.Now()
	if !finalQueue.acquirePermit(ctx, forever) {
		return callOutcome{err: context.Cause(ctx)}
	}
	defer finalQueue.releasePermit()
	if refusal, failure := c.lastRefusalAndFailure(finalQueue); refusal.err != nil && refusal.response.sentAt >= max(k.startedAt, now-retryDelay) {
		return refusal
	} else if failure.err != nil && failure.completedAt >= max(k.retryDeadline(), now) {
		return failure
	}
	k.isNonWaitingRequest = true
	return c.recordRefusalOrFailure(ctx, finalQueue, call())
}

// tryWithoutWaitingFirstUnderLoad sends the call's acquire request. If many calls are in flight, it first sends a
// probe, which is an acquire request that does not wait. It sends the waiting request only if the key turns out to be
// held.
//
// The number of concurrent probes is limited, so that renewals and releases never queue behind many acquisitions.
// Waiting requests are not limited here, because they cost the sidecar almost nothing.
func (c *callLimiter) tryWithoutWaitingFirstUnderLoad(ctx context.Context, k keyRequest, send acquireFunc) (*term, response, error) {
	defer c.callsInFlight.Add(-1)
	if c.callsInFlight.Add(1) <= maxCallsInFlightWithoutProbe || k.isTryWithKey || k.holdsOtherKey {
		return send(ctx, k)
	}
	q := c.join(queueID{kind: kindProbe})
	defer c.leave(q)
	// As with a final attempt, the probes ahead may be taking over from overdue holders, so only their failure ends the wait.
	queuedAt := clock.Now()
	if !q.acquirePermit(ctx, forever) {
		return nil, response{}, context.Cause(ctx)
	}
	if _, failure := c.lastRefusalAndFailure(q); failure.err != nil && failure.completedAt >= max(k.retryDeadline(), queuedAt) {
		q.releasePermit()
		return nil, failure.response, failure.err
	}
	probe := k
	probe.isNonWaitingRequest = true
	t, r, err := send(ctx, probe)
	c.recordRefusalOrFailure(ctx, q, callOutcome{response: r, err: err, completedAt: clock.Now()})
	q.releasePermit()
	if r.status != http.StatusConflict || k.isNonWaitingRequest {
		return t, r, err
	}
	return send(ctx, k)
}

// waitInQueuesAndCall takes a permit from the queue of each key, and then runs call. hasOutcome is false if call
// was skipped for one of these reasons:
//   - The duration of the Wait option ran out in a queue.
//   - There is no Wait option, and a call ahead in the queue has meanwhile found the key held.
func (c *callLimiter) waitInQueuesAndCall(ctx context.Context, k keyRequest, call func() callOutcome) (o callOutcome, hasOutcome bool) {
	kind, keys, deadline := kindTimedWait, []string{""}, k.startedAt+min(max(k.maxWait, 0), forever/2)
	if k.Keys != nil {
		kind, keys = kindMultiKey, k.Keys // The keys are sorted, so multi-key calls cannot deadlock on permits.
	} else if k.waitsOnlyForRenewalOrRelease() {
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
	if !k.waitsOnlyForRenewalOrRelease() {
		return call(), true
	}
	// A call without the Wait option has no deadline in the queue. Instead it uses the results of the calls ahead of
	// it. A "key is held" response since this call began shows that the holder is alive. A failure after this call's
	// retry deadline shows that the sidecar has been unavailable for too long.
	refusal, failure := c.lastRefusalAndFailure(q)
	if refusal.err != nil && refusal.completedAt >= k.startedAt {
		return callOutcome{}, false
	} else if failure.err != nil && failure.completedAt >= k.retryDeadline() {
		return failure, true
	}
	return c.recordRefusalOrFailure(ctx, q, call()), true
}

// join registers a call with a queue, which it creates if needed. If the queue has more calls than permits, it gets one
// more permit from the shared pool, if any is left. The caller must call leave.
func (c *callLimiter) join(id queueID) *keyQueue {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[id]
	if q == nil {
		q = newKeyQueue(id)
		c.queues[id] = q
	}
	hasRoom := c.sharedPermitsInUse < maxSharedPermits-multiKeyOnlySharedPermits || (id.kind == kindMultiKey && c.sharedPermitsInUse < maxSharedPermits)
	if q.callCount++; q.callCount > 1+q.borrowedSharedPermits && q.borrowablePermits > 0 && hasRoom {
		c.sharedPermitsInUse++
		q.borrowSharedPermitLocked()
	}
	return q
}

// leave unregisters a call from a queue. The last call deletes the queue, and returns its shared permits to the pool.
func (c *callLimiter) leave(q *keyQueue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.callCount--; q.callCount == 0 {
		delete(c.queues, q.id)
		c.sharedPermitsInUse -= q.borrowedSharedPermits
	}
}

func (c *callLimiter) lastRefusalAndFailure(q *keyQueue) (refusal, failure callOutcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return q.lastRefusal, q.lastFailure
}

// recordKeyGrantTime sets q.lastGrantAt to the current time if the call has acquired its keys. In any case, it returns
// the outcome with completedAt and processGotKeyDuringWait filled in.
func (c *callLimiter) recordKeyGrantTime(q *keyQueue, k keyRequest, o callOutcome) callOutcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.completedAt = clock.Now(); o.err == nil {
		q.lastGrantAt = o.completedAt
	}
	o.processGotKeyDuringWait = q.lastGrantAt > k.startedAt
	return o
}

// recordRefusalOrFailure stores a "key is held" response (409) or an ErrUnavailable in the queue, so that later calls
// can reuse it instead of sending a request. It ignores a cancelled call, because the cause of its context may be the
// error of an unrelated call.
func (c *callLimiter) recordRefusalOrFailure(ctx context.Context, q *keyQueue, o callOutcome) callOutcome {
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
	q := &keyQueue{id: id, unavailablePermits: make(chan struct{}, limit), borrowablePermits: limit - initial}
	for range q.borrowablePermits {
		q.unavailablePermits <- struct{}{}
	}
	return q
}

// borrowSharedPermitLocked lets one more call of this queue go to the sidecar, by borrowing a permit from the shared
// pool.
func (q *keyQueue) borrowSharedPermitLocked() {
	q.borrowedSharedPermits++
	q.borrowablePermits--
	<-q.unavailablePermits
}

func (q *keyQueue) acquirePermit(ctx context.Context, deadline time.Duration) bool {
	return sendBeforeDeadline(ctx, q.unavailablePermits, deadline)
}

func (q *keyQueue) releasePermit() { <-q.unavailablePermits }

// sendBeforeDeadline sends to the channel, and reports whether that succeeded before the deadline and before ctx was
// cancelled. Go serves blocked senders in FIFO order.
func sendBeforeDeadline(ctx context.Context, channel chan<- struct{}, deadline time.Duration) bool {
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

// A keyReservation is a call's request for a share of maxKeysPerPod, the number of keys that a pod may hold or request
// at once. The call waits by sending to pending, whose buffer is full until the reservation is granted.
type keyReservation struct {
	keys    int
	pending chan struct{}
}

// reserveKeys blocks until the call's keys fit into the pod's limit, or until its retry deadline.
func (c *callLimiter) reserveKeys(ctx context.Context, k keyRequest) error {
	r, waiting := keyReservation{k.keyCount(), make(chan struct{}, 1)}, &c.regularWaiters
	r.pending <- struct{}{}
	c.mu.Lock()
	c.keysInUseOrWaiting += r.keys
	if k.isTryWithKey || k.holdsOtherKey {
		waiting = &c.priorityWaiters
	} else if c.keysInUse+r.keys > maxKeysPerPod-priorityOnlyKeysPerPod && c.keysInUseOrWaiting <= maxKeysPerPod {
		// The call only fits by using priorityOnlyKeysPerPod, the part of the pod's key limit that is kept for
		// TryWithKey and nested calls. Allow that if, after a short delay, the keys of all running and waiting calls
		// still fit into the pod's limit.
		c.mu.Unlock()
		sleep(ctx, retryDelay, nil)
		if c.mu.Lock(); c.keysInUseOrWaiting <= maxKeysPerPod {
			waiting = &c.priorityWaiters
		}
	}
	element := waiting.PushBack(r)
	c.grantWaitingReservationsLocked()
	c.mu.Unlock()
	if sendBeforeDeadline(ctx, r.pending, k.retryDeadline()) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(r.pending) == 0 {
		return nil // The reservation was granted just as its wait ended.
	}
	waiting.Remove(element)
	c.keysInUseOrWaiting -= r.keys
	c.grantWaitingReservationsLocked()
	return overloadOrCancellationError(ctx)
}

func (c *callLimiter) grantWaitingReservationsLocked() {
	for c.grantFirstReservationLocked(&c.priorityWaiters, maxKeysPerPod) {
	}
	for c.priorityWaiters.Len() == 0 && c.pendingCancellationCount < maxPendingCancellations && c.grantFirstReservationLocked(&c.regularWaiters, maxKeysPerPod-priorityOnlyKeysPerPod) {
	}
}

func (c *callLimiter) grantFirstReservationLocked(waiting *list.List, limit int) bool {
	if waiting.Len() == 0 || c.keysInUse+waiting.Front().Value.(keyReservation).keys > limit {
		return false
	}
	r := waiting.Remove(waiting.Front()).(keyReservation)
	c.keysInUse += r.keys
	<-r.pending
	return true
}

// trackCancellation runs cancelRequest in the background, and counts it and its keys until it returns. A cancellation
// costs the sidecar more than an acquisition, so too many pending ones hold up further calls.
func (c *callLimiter) trackCancellation(keys int, cancelRequest func()) {
	c.adjustKeyAndCancellationCounts(keys, 1)
	go func() {
		defer c.adjustKeyAndCancellationCounts(-keys, -1)
		cancelRequest()
	}()
}

func (c *callLimiter) freeKeys(keys int) {
	c.adjustKeyAndCancellationCounts(-keys, 0)
}

// adjustKeyAndCancellationCounts adds to keysInUse and pendingCancellationCount, and grants the waiting reservations
// that now fit.
func (c *callLimiter) adjustKeyAndCancellationCounts(keysDelta, cancellationsDelta int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keysInUse += keysDelta
	c.keysInUseOrWaiting += keysDelta
	c.pendingCancellationCount += cancellationsDelta
	c.grantWaitingReservationsLocked()
}

// retryDelay returns a random backoff that grows by a millisecond with each key that is held or requested, so that all
// calls together retry about a thousand times a second at most.
func (c *callLimiter) retryDelay() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	delay := max(retryDelay, time.Duration(c.keysInUse)*time.Millisecond)
	return delay/2 + rand.N(delay)
}

// overloadOrCancellationError returns the error of a call that has timed out inside the limiter, or the cause of its
// cancellation.
func overloadOrCancellationError(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: the call has timed out behind other calls of this process; a pod holds or awaits at most %d keys at once", ErrUnavailable, maxKeysPerPod)
}
