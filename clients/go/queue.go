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
	podKeys        = 1000 // The sidecar holds or awaits no more.
	reservedKeys   = 100  // for tries, and for the further keys of holders
	callsPerKey    = 4
	groupsPerKey   = 32
	extraPlaces    = 256 // of all lines together, beyond the first one of each
	groupPlaces    = 64  // of those, only for groups, which may otherwise wait for a key that they do not need
	mostInFlight   = 64
	mostCancelling = 4
)

const forever = time.Duration(math.MaxInt64)

// A queue makes this process's calls for keys wait here instead of in the sidecar, where each would need a connection
// and one of the pod's keys. All clients of a sidecar share it. Its times are readings of clock.Now.
type queue struct {
	asking atomic.Int32 // calls that have room, and no outcome yet

	deadlineWarning sync.Once

	mu               sync.Mutex
	lines            map[lineID]*line
	used             int // keys that are held or requested
	wanted           int // those, and the keys that wait for room
	cancelling       int // requests
	extra            int // places that lines have taken
	urgent, ordinary list.List
}

var queues sync.Map // by URL

func queueOf(url string) *queue {
	q, ok := queues.Load(url)
	if !ok {
		q, _ = queues.LoadOrStore(url, &queue{lines: map[lineID]*line{}})
	}
	return q.(*queue)
}

// Calls of different kinds never wait behind each other.
type lineID struct {
	kind, lock, key string
	isNested        bool
}

// A line has calls for one key, of which a few are at the sidecar.
type line struct {
	id   lineID
	sent chan struct{}

	// The mutex of the queue guards these fields.
	calls            int
	extra, closed    int           // places that it has taken, and that it may still take
	refusal, failure outcome       // the latest ones
	grantedAt        time.Duration // when a call last got the key
}

type outcome struct {
	term     *term
	response response
	err      error
	at       time.Duration

	wasGranted bool // This call, or another one of this process, got the key while this call waited.
}

type sender func(context.Context, keyRequest) (*term, response, error)

// acquire sends the call when it is due. After a success, the caller must free its keys.
func (q *queue) acquire(ctx context.Context, k keyRequest, send sender) (result outcome) {
	call := func() (o outcome) {
		if o.err = q.reserve(ctx, k); o.err == nil {
			if o.term, o.response, o.err = q.ask(ctx, k, send); o.err != nil {
				q.free(k.size())
			}
		}
		o.at = clock.Now()
		return o
	}
	if k.isTry {
		return call()
	}
	// All calls for the key keep this line, so that its refusal outlasts the call that got it.
	expired := q.join(lineID{"expired", k.path, fmt.Sprintf("%q", k.Keys), k.isNested}, callsPerKey)
	defer q.leave(expired)
	defer func() { result = q.trackGrants(expired, k, result) }()
	if o, hasOutcome := q.wait(ctx, k, call); hasOutcome {
		return o
	}

	// Only the sidecar knows whether the key is held. Calls whose waits end together share one response.
	now := clock.Now()
	if !expired.enter(ctx, max(k.timeoutAt(), now+time.Second)) {
		return outcome{err: overloaded(ctx)}
	}
	defer expired.exit()
	if refusal, _ := q.latest(expired); refusal.err != nil && refusal.response.sentAt >= max(k.begun, now-retryDelay) {
		return refusal
	}
	k.skipsWait = true
	return q.record(ctx, expired, call())
}

// ask keeps renewals and releases from waiting behind many requests. A request that waits costs the sidecar nothing, but
// only one that does not wait shows which kind a call needs. So among many calls, each first sends one of those.
func (q *queue) ask(ctx context.Context, k keyRequest, send sender) (*term, response, error) {
	defer q.asking.Add(-1)
	if q.asking.Add(1) <= mostInFlight || k.isTry || k.isNested {
		return send(ctx, k)
	}
	l := q.join(lineID{kind: "first"}, mostInFlight)
	defer q.leave(l)
	if !l.enter(ctx, max(k.timeoutAt(), clock.Now()+time.Second)) {
		return nil, response{}, overloaded(ctx)
	}
	first := k
	first.skipsWait = true
	t, r, err := send(ctx, first)
	l.exit()
	if r.status != http.StatusConflict || k.skipsWait {
		return t, r, err
	}
	return send(ctx, k)
}

// wait has no outcome if the call's wait ends before it is sent.
func (q *queue) wait(ctx context.Context, k keyRequest, call func() outcome) (o outcome, hasOutcome bool) {
	kind, keys, size, until := "wait", []string{""}, callsPerKey, k.begun+min(max(k.longest, 0), forever/2)
	if k.Keys != nil {
		kind, keys, size = "group", k.Keys, groupsPerKey // They are sorted, so groups never wait in a cycle.
	} else if k.watches() {
		kind, until = "watch", forever
	}
	var l *line
	for _, key := range keys {
		l = q.join(lineID{kind, k.path, key, k.isNested}, size)
		defer q.leave(l)
		if !l.enter(ctx, until) {
			return outcome{err: context.Cause(ctx)}, ctx.Err() != nil
		}
		defer l.exit()
	}
	if !k.watches() {
		return call(), true
	}
	// This call has no deadline of its own. The calls ahead of it have watched the holder for it.
	refusal, failure := q.latest(l)
	if refusal.err != nil && refusal.at >= k.begun {
		return outcome{}, false
	} else if failure.err != nil && failure.at >= k.timeoutAt() {
		return failure, true
	}
	return q.record(ctx, l, call()), true
}

func (q *queue) join(id lineID, size int) *line {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[id]
	if l == nil {
		l = &line{id: id, sent: make(chan struct{}, size)}
		q.lines[id] = l
		// Requests that wait must not fill the pod, so their line begins with one place.
		for ; id.kind != "first" && id.kind != "expired" && l.closed < size-1; l.closed++ {
			l.sent <- struct{}{}
		}
	}
	hasRoom := q.extra < extraPlaces-groupPlaces || (id.kind == "group" && q.extra < extraPlaces)
	if l.calls++; l.calls > 1+l.extra && l.closed > 0 && hasRoom {
		l.extra, l.closed, q.extra = l.extra+1, l.closed-1, q.extra+1
		l.exit()
	}
	return l
}

func (q *queue) leave(l *line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l.calls--; l.calls == 0 {
		delete(q.lines, l.id)
		q.extra -= l.extra
	}
}

func (q *queue) latest(l *line) (refusal, failure outcome) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return l.refusal, l.failure
}

// trackGrants records a grant in the line, and returns the outcome with its time and wasGranted.
func (q *queue) trackGrants(l *line, k keyRequest, o outcome) outcome {
	q.mu.Lock()
	defer q.mu.Unlock()
	if o.at = clock.Now(); o.err == nil {
		l.grantedAt = o.at
	}
	o.wasGranted = l.grantedAt > k.begun
	return o
}

// record ignores a cancelled call, whose cause may be the error of any other call.
func (q *queue) record(ctx context.Context, l *line, o outcome) outcome {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ctx.Err() == nil && o.response.status == http.StatusConflict {
		l.refusal = o
	} else if ctx.Err() == nil && errors.Is(o.err, ErrUnavailable) {
		l.failure = o
	}
	return o
}

func (l *line) enter(ctx context.Context, until time.Duration) bool {
	return push(ctx, l.sent, until)
}

func (l *line) exit() { <-l.sent }

// push reports whether the channel had room in time. Go serves blocked senders in the order of their arrival.
func push(ctx context.Context, channel chan<- struct{}, until time.Duration) bool {
	select {
	case channel <- struct{}{}:
		return true
	default:
	}
	timer := time.NewTimer(until - clock.Now())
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
type reservation struct {
	keys    int
	pending chan struct{}
}

func (q *queue) reserve(ctx context.Context, k keyRequest) error {
	r, waiting := reservation{k.size(), make(chan struct{}, 1)}, &q.ordinary
	r.pending <- struct{}{}
	q.mu.Lock()
	q.wanted += r.keys
	if k.isTry || k.isNested {
		waiting = &q.urgent
	} else if q.used+r.keys > podKeys-reservedKeys && q.wanted <= podKeys {
		// Any call may use the reserve, unless more calls follow than the pod has room for.
		q.mu.Unlock()
		sleep(ctx, retryDelay, nil)
		if q.mu.Lock(); q.wanted <= podKeys {
			waiting = &q.urgent
		}
	}
	element := waiting.PushBack(r)
	q.admitLocked()
	q.mu.Unlock()
	if push(ctx, r.pending, k.timeoutAt()) {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(r.pending) == 0 {
		return nil // It has got its room just now.
	}
	waiting.Remove(element)
	q.wanted -= r.keys
	q.admitLocked()
	return overloaded(ctx)
}

func (q *queue) admitLocked() {
	for q.admitFirstLocked(&q.urgent, podKeys) {
	}
	for q.urgent.Len() == 0 && q.cancelling < mostCancelling && q.admitFirstLocked(&q.ordinary, podKeys-reservedKeys) {
	}
}

func (q *queue) admitFirstLocked(waiting *list.List, most int) bool {
	if waiting.Len() == 0 || q.used+waiting.Front().Value.(reservation).keys > most {
		return false
	}
	r := waiting.Remove(waiting.Front()).(reservation)
	q.used += r.keys
	<-r.pending
	return true
}

// cancel ends a request in the background. That costs the sidecar more than a call, so further calls wait for it.
func (q *queue) cancel(keys int, abandon func()) {
	q.count(keys, 1)
	go func() {
		defer q.count(-keys, -1)
		abandon()
	}()
}

func (q *queue) free(keys int) {
	q.count(-keys, 0)
}

func (q *queue) count(keys, cancelling int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.used += keys
	q.wanted += keys
	q.cancelling += cancelling
	q.admitLocked()
}

// retryDelay grows with the number of calls, so that together they retry about a thousand times a second at most.
func (q *queue) retryDelay() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	delay := max(retryDelay, time.Duration(q.used)*time.Millisecond)
	return delay/2 + rand.N(delay)
}

func overloaded(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: the call has timed out behind other calls of this process; a pod holds or awaits at most %d keys at once", ErrUnavailable, podKeys)
}
