package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

// A Lease is a key or a leadership that this process holds. It is safe for concurrent use.
type Lease struct {
	term  *term
	token int64
	fence string
	slot  int
}

// FencingToken is greater than that of every earlier holder. Send it with each write, so that the resource can refuse
// the late writes of a stalled holder.
func (l Lease) FencingToken() int64 { return l.token }

// Fence is the name under which a resource stores the token. Compare only tokens of the same name.
func (l Lease) Fence() string { return l.fence }

// Slot tells several holders of one lock apart, from 0.
func (l Lease) Slot() int { return l.slot }

// ValidFor returns how long no other process can hold the lock, even if the work must already stop. If this process
// or its pod ends, that time may be cut short.
func (l Lease) ValidFor() time.Duration { return l.term.validFor() }

// Check returns an error that wraps [ErrLost] if the work must stop. It reads the clock, so it is also right just
// after a pause of the process, when the context has not ended yet.
func (l Lease) Check() error { return l.term.check() }

// A term lasts from an acquisition to its release. Only a response of the sidecar extends its deadline.
type term struct {
	ctx    context.Context // of the work
	cancel context.CancelCauseFunc
	token  int64
	name   string // for the log

	mu       sync.Mutex
	deadline time.Duration // a reading of clock.Now
	longest  time.Duration // of all validForMs, because the first one may be short
	timer    *time.Timer
	checkAt  time.Duration // when the timer is due
	stalled  time.Duration // the delays of the timer since renewals are overdue
	warning  *time.Timer
	lost     error
	isOver   bool // after the release
}

// After a pause of the process, the lease is over before the work can notice that.
const timeToNotice = time.Second

var (
	errReleased    = fmt.Errorf("%w: its work has ended", ErrLost)
	errHandingOver = fmt.Errorf("%w: this pod is handing over", ErrLost)
)

func newTerm(ctx context.Context, name string, g grant, sentAt time.Duration) *term {
	t := &term{name: name, token: g.FencingToken, checkAt: clock.Now()}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(time.Hour, t.onTimer)
	t.extendLocked(g, sentAt)
	return t
}

func (t *term) lease(lock, name string, slot int, token int64) Lease {
	slot = max(slot, 0)
	return Lease{term: t, token: token, fence: fenceName(lock, name, slot), slot: slot}
}

// timeToWorkLocked leaves the last tenth of the lease for stopping.
func (t *term) timeToWorkLocked() time.Duration {
	return t.deadline - clock.Now() - t.longest/10
}

func (t *term) extendLocked(g grant, sentAt time.Duration) {
	if until := sentAt + time.Duration(g.WaitedMs+g.ValidForMs)*time.Millisecond; until > t.deadline {
		t.deadline, t.longest = until, max(t.longest, time.Duration(g.ValidForMs)*time.Millisecond)
	}
	t.scheduleLocked()
	if report := supervision.Of(t.ctx); report != nil {
		report.AwaitsHealth.Store(g.Unhealthy != "")
		report.IsUnhealthy.Store(g.Unhealthy != "" && g.HandingOver)
	}
	if g.HandingOver && g.Unhealthy != "" {
		t.loseLocked(fmt.Errorf("%w, because %s", errHandingOver, g.Unhealthy))
	} else if g.HandingOver {
		t.loseLocked(errHandingOver)
	}
}

// scheduleLocked lets the timer fire often once renewals are overdue, because its delay shows a stalled process.
func (t *term) scheduleLocked() {
	left := t.timeToWorkLocked()
	delay := left - t.longest/2
	if t.stalled = t.stallLocked(); delay > 0 {
		t.stalled = 0
	} else {
		delay = min(left, t.longest/20)
	}
	t.checkAt = clock.Now() + delay
	t.timer.Reset(delay)
}

func (t *term) stallLocked() time.Duration {
	return t.stalled + max(0, clock.Now()-t.checkAt)
}

func (t *term) onTimer() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkLocked() == nil {
		t.scheduleLocked()
	}
}

func (t *term) loseLocked(reason error) {
	if t.lost == nil {
		t.lost = reason
		t.cancel(reason)
		t.warnUnlessOverLocked()
	}
}

// warnUnlessOverLocked reports work that outlives the validity, which a hand-over extends while the work stops.
func (t *term) warnUnlessOverLocked() {
	left := t.deadline - clock.Now()
	t.warning = time.AfterFunc(cmp.Or(max(left, 0), timeToNotice), func() {
		t.mu.Lock()
		isOver := t.isOver
		if !isOver && left > 0 {
			t.warnUnlessOverLocked()
		}
		t.mu.Unlock()
		if !isOver && left <= 0 {
			slog.Warn("the work still runs, and another pod may do the same now; pass its context to each step, or stop it with context.AfterFunc", "lock", t.name, "reason", t.check())
		}
	})
}

func (t *term) check() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkLocked()
}

func (t *term) checkLocked() error {
	if t.lost != nil || t.timeToWorkLocked() > 0 {
		return t.lost
	}
	if stall := t.stallLocked(); stall > t.longest/4 {
		t.loseLocked(fmt.Errorf("%w: this process was blocked or paused for at least %.1f s, so it could not renew the lease; give it more CPU", ErrLost, stall.Seconds()))
	} else {
		t.loseLocked(fmt.Errorf("%w: the sidecar or most Redis nodes did not respond in time, or maxHold is over", ErrLost))
	}
	return t.lost
}

// logEnd reports why the work of a leader or a shard had to stop, and its error if that says more.
func (t *term) logEnd(err error) {
	if lost := t.check(); lost == errHandingOver {
		slog.Info("this pod has stopped leading", "lock", t.name, "reason", lost)
	} else if lost != nil {
		slog.Warn("this pod has stopped leading", "lock", t.name, "reason", lost)
	}
	if err != nil && !errors.Is(err, t.ctx.Err()) && !errors.Is(err, context.Cause(t.ctx)) {
		slog.Error("the work has failed", "lock", t.name, "error", err)
	}
}

// update applies a later response. A grant without time or with another token ends the term.
func (t *term) update(g grant, sentAt time.Duration, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.checkLocked() // After a stall, that is the reason, whatever the sidecar says.
	if g.FencingToken != t.token || g.ValidForMs == 0 {
		t.deadline = 0
		t.loseLocked(fmt.Errorf("%w: %s", ErrLost, cmp.Or(detail, "this pod no longer holds the lock")))
	} else if !t.isOver {
		t.extendLocked(g, sentAt)
	}
}

func (t *term) validFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(0, t.deadline-clock.Now())
}

const (
	renewalsPerLease = 3
	pollsPerLease    = 10 // for an older sidecar, which does not say when to poll
)

// interval is pollAfter, or a part of the lease if that is 0. It is shorter after a slow response, which has used up a
// part of its validity.
func (t *term) interval(perLease, pollAfter time.Duration) time.Duration {
	if supervision.Of(t.ctx) != nil {
		perLease, pollAfter = 4*perLease, 0 // A supervisor stops its program seconds before the deadline, so it needs a fresher one.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := cmp.Or(pollAfter, t.longest/perLease)
	if left := t.timeToWorkLocked(); left > 0 {
		interval = min(interval, left/2)
	}
	return max(interval, 10*time.Millisecond)
}

// result is the error of work that has ended. Success counts only if the lease has lasted.
func (t *term) result(err error) error {
	if lost := t.check(); lost != nil && !errors.Is(err, lost) {
		return errors.Join(lost, err)
	}
	return err
}

// renew goes on after the caller's context has ended, because the work may need time to stop.
func (c *Client) renew(t *term, renewal request) {
	for t.check() == nil {
		r, err := c.sendWithin(context.WithoutCancel(t.ctx), requestTimeout, renewal)
		delay := min(retryDelay, t.interval(renewalsPerLease, 0))
		if !errors.Is(err, ErrUnavailable) {
			t.update(r.grant, r.sentAt, r.Detail)
			delay = t.interval(renewalsPerLease, r.pollAfter())
		}
		time.Sleep(delay)
	}
}

// release retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires.
func (c *Client) release(t *term, r request) (isConfirmed bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), min(max(t.validFor(), time.Second), requestTimeout))
	defer cancel()
	t.mu.Lock()
	t.lost, t.deadline, t.isOver = cmp.Or(t.lost, errReleased), 0, true
	t.timer.Stop()
	if t.warning != nil {
		t.warning.Stop()
	}
	t.mu.Unlock()
	t.cancel(errReleased)
	for ; ctx.Err() == nil; sleep(ctx, retryDelay, nil) {
		if response, err := c.send(ctx, r); !errors.Is(err, ErrUnavailable) {
			return err == nil && response.status < 300
		}
	}
	return false
}
