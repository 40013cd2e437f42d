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

// A Lease represents this process's hold on a key or on a Leader lock. It is safe for concurrent use.
type Lease struct {
	term  *term
	token int64
	fence string
	slot  int

	allowsSeveralLeaders bool
}

// FencingToken returns a number that is greater than the token of every earlier holder. Send it with each write, so
// that the protected resource can reject the late writes of a stalled holder.
func (l Lease) FencingToken() int64 { return l.token }

// Fence returns the name under which the protected resource should store the highest fencing token that it has seen.
// Tokens are only comparable if they have the same fence name.
func (l Lease) Fence() string { return l.fence }

// Slot returns the zero-based index of this holder among the holders of the lock. For a [Shard], it is the shard
// number.
func (l Lease) Slot() int { return l.slot }

// AllowsSeveralLeaders reports whether this is a term of a Leader lock whose holders was above 1 when the term began.
// Work that must be the only leader can use it to refuse such a lock.
func (l Lease) AllowsSeveralLeaders() bool { return l.allowsSeveralLeaders }

// ValidFor returns the remaining validity: the time during which no other process can hold the lock. It can be positive
// even after the work was told to stop. The validity may end early if this process exits or its pod terminates.
//
// It is always shorter than the lease duration, however healthy the work is, and each renewal raises it again. So do not
// use it as the timeout of a call. Pass the work's context instead.
func (l Lease) ValidFor() time.Duration { return l.term.validFor() }

// Check returns an error that wraps [ErrLost] if the work must stop. It reads the clock, so it is accurate even right
// after a process pause, before the work's context has been cancelled.
func (l Lease) Check() error { return l.term.check() }

// A term tracks one hold of a key, leadership or shard, from acquisition to release. It cancels the work's context
// shortly before the validity expires. Only a response from the sidecar can extend the validity.
type term struct {
	// ctx is passed to the work function, and is cancelled when the work must stop.
	ctx    context.Context
	cancel context.CancelCauseFunc
	token  int64
	name   string // describes the lock in log messages
	// annotate adds the lock and the keys to the error of a loss. It is nil for a leader or a shard.
	annotate func(error) error

	mu sync.Mutex
	// deadline is when the validity expires, as a clock.Now value.
	deadline time.Duration
	// maxValidity is the longest validity (validForMs) that the sidecar has granted in this term, and serves as an
	// estimate of the lease duration. The first response alone could underestimate it, because the lease may have been
	// close to expiry at that time.
	maxValidity time.Duration
	// expiryTimer checks the deadline, and measures process stalls by how late it fires.
	expiryTimer *time.Timer
	// timerDueAt is when expiryTimer should fire, as a clock.Now value.
	timerDueAt time.Duration
	// accumulatedStall is how long this process has been stalled since renewals became overdue, measured as the total
	// time by which expiryTimer has fired late.
	accumulatedStall time.Duration
	// overrunTimer checks whether the work is still running after the validity has expired. It is nil until the loss.
	overrunTimer *time.Timer
	// endingCause explains why the sidecar's latest response was the last to grant validity, or is empty.
	endingCause string
	// lossErr is the reason why the work must stop, or nil while the lease is held.
	lossErr    error
	isReleased bool
}

var (
	errReleased    = fmt.Errorf("%w: its work has ended", ErrLost)
	errHandingOver = fmt.Errorf("%w: this pod is handing over", ErrLost)
)

// endingCauses explains the values of grant.Ending and response.Reason.
var endingCauses = map[string]string{
	"max-hold":      "the lock's maxHold is over",
	"revoked":       "it was revoked",
	"fewer-holders": "the lock now allows fewer holders",
}

func newTerm(ctx context.Context, name string, annotate func(error) error, g grant, sentAt time.Duration) *term {
	t := &term{name: name, annotate: annotate, token: g.FencingToken, timerDueAt: clock.Now()}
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

// workTimeLeftLocked returns the time until the work must be told to stop. The last tenth of the lease is reserved for
// stopping.
func (t *term) workTimeLeftLocked() time.Duration {
	return t.deadline - clock.Now() - t.maxValidity/10
}

// extendLocked moves the deadline to the end of the validity that the sidecar's response g grants, if that is later.
// sentAt is when the request was sent. If g announces a hand-over, extendLocked also tells the work to stop.
func (t *term) extendLocked(g grant, sentAt time.Duration) {
	if until := sentAt + time.Duration(g.WaitedMs+g.ValidForMs)*time.Millisecond; until > t.deadline {
		t.deadline, t.maxValidity = until, max(t.maxValidity, time.Duration(g.ValidForMs)*time.Millisecond)
	}
	t.endingCause = endingCauses[g.Ending]
	t.scheduleExpiryCheckLocked()
	if report := supervision.FromContext(t.ctx); report != nil {
		report.EndingCause.Store(t.endingCause)
		report.AwaitsFirstHealthPass.Store(g.UnhealthyReason != "")
		report.IsUnhealthy.Store(g.UnhealthyReason != "" && g.HandingOver)
	}
	if g.HandingOver && g.UnhealthyReason != "" {
		t.markLostLocked(fmt.Errorf("%w, because %s", errHandingOver, g.UnhealthyReason))
	} else if g.HandingOver {
		t.markLostLocked(errHandingOver)
	}
}

// scheduleExpiryCheckLocked schedules the next run of expiryTimer. The timer first fires when renewals are overdue,
// which is half a lease duration before the work must stop. From then on it fires frequently, and its delays are added
// up. If the lease is lost, that sum shows whether a stall of this process was the cause.
func (t *term) scheduleExpiryCheckLocked() {
	left := t.workTimeLeftLocked()
	delay := left - t.maxValidity/2
	if t.accumulatedStall = t.totalProcessStallTimeLocked(); delay > 0 {
		t.accumulatedStall = 0
	} else {
		delay = min(left, t.maxValidity/20)
	}
	t.timerDueAt = clock.Now() + delay
	t.expiryTimer.Reset(delay)
}

// totalProcessStallTimeLocked returns how long this process has been stalled since renewals became overdue.
func (t *term) totalProcessStallTimeLocked() time.Duration {
	return t.accumulatedStall + max(0, clock.Now()-t.timerDueAt)
}

func (t *term) onExpiryTimer() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkLocked() == nil {
		t.scheduleExpiryCheckLocked()
	}
}

// markLostLocked tells the work to stop by cancelling its context. Only the first reason is kept.
func (t *term) markLostLocked(reason error) {
	if t.lossErr == nil {
		if t.annotate != nil {
			reason = t.annotate(reason)
		}
		t.lossErr = reason
		t.cancel(reason)
		t.overrunTimer = time.AfterFunc(minTimeToStop, t.onOverrunTimer)
	}
}

// check returns the reason why the work must stop, or nil. It also records the term as lost once only the last tenth of
// the lease duration remains.
func (t *term) check() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkLocked()
}

func (t *term) checkLocked() error {
	if t.lossErr != nil || t.workTimeLeftLocked() > 0 {
		return t.lossErr
	}
	if t.endingCause != "" {
		t.markLostLocked(fmt.Errorf("%w: %s", ErrLost, t.endingCause))
	} else if stall := t.totalProcessStallTimeLocked(); stall > t.maxValidity/4 {
		t.markLostLocked(fmt.Errorf("%w: this process was blocked or paused for at least %.1f s, so it could not renew the lease; give it more CPU", ErrLost, stall.Seconds()))
	} else {
		t.markLostLocked(fmt.Errorf("%w: the sidecar or most Redis nodes did not respond in time, or maxHold is over", ErrLost))
	}
	return t.lossErr
}

// logStopReason logs why the work of a leader or a shard had to stop. It also logs err, the work's result, unless that
// only reflects the cancellation.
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

// update applies the response to a renewal or poll. If the grant has no validity or a different fencing token, the term
// is lost.
func (t *term) update(g grant, sentAt time.Duration, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.checkLocked() // Check the local deadline first, so that a stall is reported as the cause.
	if g.FencingToken != t.token || g.ValidForMs == 0 {
		t.deadline = 0
		t.markLostLocked(fmt.Errorf("%w: %s", ErrLost, cmp.Or(t.endingCause, detail, "this pod no longer holds the lock")))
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
	pollsPerLease    = 10 // for the retries of a failed poll, and for holdfast-run, which ignores pollAfterMs
)

// refreshInterval returns the delay until the next renewal or poll. That is pollAfter, or the lease duration divided by
// requestsPerLease if pollAfter is 0. The delay is at most half of the time until the work must stop, because a slow
// response has already used up part of the validity that it grants.
func (t *term) refreshInterval(requestsPerLease, pollAfter time.Duration) time.Duration {
	if supervision.FromContext(t.ctx) != nil {
		// Renew more often under holdfast-run, because it stops its program several seconds before the lease expires.
		requestsPerLease, pollAfter = 4*requestsPerLease, 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := cmp.Or(pollAfter, t.maxValidity/requestsPerLease)
	if left := t.workTimeLeftLocked(); left > 0 {
		interval = min(interval, left/2)
	}
	return max(interval, 10*time.Millisecond)
}

// joinLossError adds the loss of the lease, if any, to the error that the work returned. Work only counts as successful
// if the lease was held until it returned.
func (t *term) joinLossError(err error) error {
	if lost := t.check(); lost != nil && !errors.Is(err, lost) {
		return errors.Join(lost, err)
	}
	return err
}

// renewUntilLost renews a key's lease until the term is lost or released. It ignores the cancellation of the caller's
// context, because the work may need time to stop.
func (c *Client) renewUntilLost(t *term, renewal request) {
	for t.check() == nil {
		r, err := c.sendWithTimeout(context.WithoutCancel(t.ctx), requestTimeout, renewal)
		delay := min(retryDelay, t.refreshInterval(renewalsPerLease, 0))
		if !errors.Is(err, ErrUnavailable) {
			t.update(r.grant, r.sentAt, cmp.Or(endingCauses[r.Reason], r.Detail))
			delay = t.refreshInterval(renewalsPerLease, r.pollAfter())
		}
		time.Sleep(delay)
	}
}

// release ends the term, sends the release request r, and reports whether the sidecar confirmed it. It retries while
// the sidecar is unavailable, because a restarted sidecar resumes the lease. If all attempts fail, the lease expires.
func (c *Client) release(t *term, r request, maxTimeout time.Duration) (isConfirmed bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), min(max(t.validFor(), time.Second), maxTimeout))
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
