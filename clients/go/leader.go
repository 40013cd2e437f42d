package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

// minExpectedLeaderWorkDuration is the run time below which a leader's work function causes a warning. Such a
// function has probably started a background task and returned, which gives up the leadership.
const minExpectedLeaderWorkDuration = time.Second

// campaignQuery is the query of a standby's poll. The sidecar responds to a worker at once, whatever the query. But with
// "until", a lock of mode Shards rejects the poll, instead of moving shards to a caller that will never work on them.
// The timeout keeps a sidecar that ignores worker IDs from delaying its response, and so its refusal.
const campaignQuery = "?until=held&timeout=1ms"

// Lead campaigns for a lock of mode Leader, and runs work each time this call becomes the leader. Among all processes
// in all pods that call it, one leads. After a hand-over or a lost lease, Lead campaigns again. It keeps retrying while
// the sidecar is unavailable. If work outlives its lease, the process exits; see [ExitOnOverrun].
//
// If work returns while this call is still the leader, Lead resigns and returns the work's error. Otherwise it returns
// the cause of ctx, [ErrRefused] or [ErrNested].
func (c *Client) Lead(ctx context.Context, lock string, work func(context.Context, Lease) error) error {
	w, err := c.newWorker(lock)
	if err != nil {
		return err
	}
	defer w.close()
	w.joinBatcher()
	for {
		r, err := w.pollWithRetry(ctx, "Leader", campaignQuery)
		if err != nil {
			return err
		}
		if r.FencingToken == 0 {
			sleep(ctx, w.pollAfter(), w.stateChanged)
		} else if isDone, err := w.runLeaderTerm(ctx, r, work); isDone {
			return err
		} else {
			sleep(ctx, retryDelay, nil)
		}
	}
}

// HasStandby reports whether this pod is the leader and another pod that is able to work is waiting for the lock. A
// leader that cannot do its work can use this to decide whether resigning would help.
func (c *Client) HasStandby(ctx context.Context, lock string) (bool, error) {
	r, err := c.sendWithTimeout(ctx, requestTimeout, request{method: http.MethodGet, path: lockPath(lock) + "/standby"})
	return r.HasStandby, err
}

// runLeaderTerm runs work for the term that r grants, and then resigns. isDone is false if the work could not start
// under this term, or if the term was lost. Lead then campaigns again.
func (w *worker) runLeaderTerm(ctx context.Context, r response, work func(context.Context, Lease) error) (isDone bool, err error) {
	t := newTerm(ctx, w.lock, nil, r.grant, r.sentAt)
	defer func() {
		body := map[string]any{"fencingToken": t.token}
		if report := supervision.FromContext(ctx); report != nil && report.LastStartFailed.Load() {
			body["standDown"] = "10s"
		}
		w.client.release(t, w.newResignRequest(body), requestTimeout)
	}()
	if !w.tryClaimFencingToken(0, t) {
		return false, nil
	}
	polling, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		w.pollDuringTerm(polling, t)
	}()
	defer func() {
		stop()
		<-stopped
	}()
	lease := t.newLease(w.lock, "", r.Slot, t.token)
	lease.allowsSeveralLeaders = r.Slot != noSlot
	startedAt := time.Now()
	err = t.runWork(w.client.exitsOnOverrun(ctx, r), func() error { return work(t.ctx, lease) })
	switch {
	case t.check() != nil:
		t.logStopReason(err)
		return false, nil
	case ctx.Err() != nil:
	case err != nil: // Log the error too, because a caller that uses "go client.Lead(...)" discards it.
		slog.Warn("this process no longer leads, because the work has failed", "lock", w.lock, "error", err)
	case time.Since(startedAt) < minExpectedLeaderWorkDuration:
		w.earlyReturnWarning.Do(func() {
			slog.Warn("the work has returned at once, so this process no longer leads; if it starts a scheduler or another task in the background, wait in the work until its context ends, and stop that task then", "lock", w.lock)
		})
	}
	return true, err
}

// pollDuringTerm polls the sidecar to extend the leader's validity until ctx is cancelled. It continues after the work
// was told to stop, because the polls make a hand-over wait until the work has returned.
func (w *worker) pollDuringTerm(ctx context.Context, t *term) {
	for delay := t.refreshInterval(pollsPerLease, w.pollAfter()); ; {
		if sleep(ctx, delay, w.stateChanged); ctx.Err() != nil {
			return
		}
		r, err := w.pollOnce(ctx, "", t)
		if errors.Is(err, ErrUnavailable) {
			delay = min(retryDelay, t.refreshInterval(pollsPerLease, 0))
			continue
		}
		if err == nil {
			w.recordPollInterval(r)
		}
		t.update(r.grant, r.sentAt, r.Detail)
		delay = t.refreshInterval(pollsPerLease, w.pollAfter())
	}
}
