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

	mu               sync.Mutex
	deadline         time.Duration // a reading of clock.Now
	maxValidity      time.Duration // of all validForMs, because the first one may be short
	expiryTimer      *time.Timer
	timerDueAt       time.Duration // when the timer is due
	accumulatedStall time.Duration // the delays of the timer since renewals are overdue
	overrunTimer     *time.Timer
	lossErr          error
	isReleased       bool // after the release
}

// After a pause of the process, the lease is over before the work can notice that.
const overrunGracePeriod = time.Second

var (
	errReleased    = fmt.Errorf("%w: its work has ended", ErrLost)
	errHandingOver = fmt.Errorf("%w: this pod is handing over", ErrLost)
)

func newTerm(ctx context.Context, name string, g grant, sentAt time.Duration) *term {
	t := &term{name: name, token: g.FencingToken, timerDueAt: clock.Now()}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expiryTimer = time.AfterFunc(time.Hour, t.onExpiryTimer)
	t.extendLocked(g, sentAt)
	return t
}

func (t *term) newLease(lock, name string, slot int, token int64) Lease {
	slot = max(slot, 0)
	return Lease{term: t, token: token, fence: fenceName(lock, name, slot), slot: slot}
}

// workTimeLeftLocked leaves the last tenth of the lease for stopping.
func (t *term) workTimeLeftLocked() time.Duration {
	return t.deadline - clock.Now() - t.maxValidity/10
}

func (t *term) extendLocked(g grant, sentAt time.Duration) {
	if until := sentAt + time.Duration(g.WaitedMs+g.ValidForMs)*time.Millisecond; until > t.deadline {
		t.deadline, t.maxValidity = until, max(t.maxValidity, time.Duration(g.ValidForMs)*time.Millisecond)
	}
	t.scheduleExpiryCheckLocked()
	if report := supervision.FromContext(t.ctx); report != nil {
		report.AwaitsHealth.Store(g.Unhealthy != "")
		report.IsUnhealthy.Store(g.Unhealthy != "" && g.HandingOver)
	}
	if g.HandingOver && g.Unhealthy != "" {
		t.markLostLocked(fmt.Errorf("%w, because %s", errHandingOver, g.Unhealthy))
	} else if g.HandingOver {
		t.markLostLocked(errHandingOver)
	}
}

// scheduleExpiryCheckLocked lets the timer fire often once renewals are overdue, because its delay shows a stalled process.
func (t *term) scheduleExpiryCheckLocked() {
	left := t.workTimeLeftLocked()
	delay := left - t.maxValidity/2
	if t.accumulatedStall = t.stallTimeLocked(); delay > 0 {
		t.accumulatedStall = 0
	} else {
		delay = min(left, t.maxValidity/20)
	}
	t.timerDueAt = clock.Now() + delay
	t.expiryTimer.Reset(delay)
}

func (t *term) stallTimeLocked() time.Duration {
	return t.accumulatedStall + max(0, clock.Now()-t.timerDueAt)
}

func (t *term) onExpiryTimer() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkLocked() == nil {
		t.scheduleExpiryCheckLocked()
	}
}

func (t *term) markLostLocked(reason error) {
	if t.lossErr == nil {
		t.lossErr = reason
		t.cancel(reason)
		t.scheduleOverrunWarningLocked()
	}
}

// scheduleOverrunWarningLocked reports work that outlives the validity, which a hand-over extends while the work stops.
func (t *term) scheduleOverrunWarningLocked() {
	left := t.deadline - clock.Now()
	t.overrunTimer = time.AfterFunc(cmp.Or(max(left, 0), overrunGracePeriod), func() {
		t.mu.Lock()
		isReleased := t.isReleased
		if !isReleased && left > 0 {
			t.scheduleOverrunWarningLocked()
		}
		t.mu.Unlock()
		if !isReleased && left <= 0 {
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
	if t.lossErr != nil || t.workTimeLeftLocked() > 0 {
		return t.lossErr
	}
	if stall := t.stallTimeLocked(); stall > t.maxValidity/4 {
		t.markLostLocked(fmt.Errorf("%w: this process was blocked or paused for at least %.1f s, so it could not renew the lease; give it more CPU", ErrLost, stall.Seconds()))
	} else {
		t.markLostLocked(fmt.Errorf("%w: the sidecar or most Redis nodes did not respond in time, or maxHold is over", ErrLost))
	}
	return t.lossErr
}

// logStopReason reports why the work of a leader or a shard had to stop, and its error if that says more.
func (t *term) logStopReason(err error) {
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
		t.markLostLocked(fmt.Errorf("%w: %s", ErrLost, cmp.Or(detail, "this pod no longer holds the lock")))
	} else if !t.isReleased {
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

// refreshInterval is pollAfter, or a part of the lease if that is 0. It is shorter after a slow response, which has used up a
// part of its validity.
func (t *term) refreshInterval(requestsPerLease, pollAfter time.Duration) time.Duration {
	if supervision.FromContext(t.ctx) != nil {
		requestsPerLease, pollAfter = 4*requestsPerLease, 0 // A supervisor stops its program seconds before the deadline, so it needs a fresher one.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := cmp.Or(pollAfter, t.maxValidity/requestsPerLease)
	if left := t.workTimeLeftLocked(); left > 0 {
		interval = min(interval, left/2)
	}
	return max(interval, 10*time.Millisecond)
}

// joinLossError is the error of work that has ended. Success counts only if the lease has lasted.
func (t *term) joinLossError(err error) error {
	if lost := t.check(); lost != nil && !errors.Is(err, lost) {
		return errors.Join(lost, err)
	}
	return err
}

// renewUntilLost goes on after the caller's context has ended, because the work may need time to stop.
func (c *Client) renewUntilLost(t *term, renewal request) {
	for t.check() == nil {
		r, err := c.sendWithTimeout(context.WithoutCancel(t.ctx), requestTimeout, renewal)
		delay := min(retryDelay, t.refreshInterval(renewalsPerLease, 0))
		if !errors.Is(err, ErrUnavailable) {
			t.update(r.grant, r.sentAt, r.Detail)
			delay = t.refreshInterval(renewalsPerLease, r.pollAfter())
		}
		time.Sleep(delay)
	}
}

// release retries, because a sidecar that restarts resumes the lease. If that fails, the lease expires.
func (c *Client) release(t *term, r request) (isConfirmed bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), min(max(t.validFor(), time.Second), requestTimeout))
	defer cancel()
	t.mu.Lock()
	t.lossErr, t.deadline, t.isReleased = cmp.Or(t.lossErr, errReleased), 0, true
	t.expiryTimer.Stop()
	if t.overrunTimer != nil {
		t.overrunTimer.Stop()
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
