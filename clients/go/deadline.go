package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

// warnIfWaitConsumedDeadline logs a warning, once per sidecar, if a failed call spent over three quarters of its
// context's timeout waiting for a busy key. Keys are granted in FIFO order, so under overload every call gets its key
// too late to finish, and almost none succeeds.
//
// It does not warn if a shorter wait would not have prevented the timeout:
//   - The work itself was slow.
//   - No call of this process got the key during the wait, as in an outage or behind one slow holder.
func (c *callLimiter) warnIfWaitConsumedDeadline(ctx context.Context, k keyRequest, o callOutcome) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline || !errors.Is(ctx.Err(), context.DeadlineExceeded) || !o.processGotKeyDuringWait || k.keepFor != nil {
		return
	}
	timeout := clock.Now() - k.startedAt + time.Until(deadline)
	limit := timeout / 4 * 3
	if timeout > 0 && o.completedAt-k.startedAt > limit && (k.maxWait > limit || k.waitsOnlyForRenewalOrRelease()) {
		c.deadlineWarningOnce.Do(func() {
			slog.Warn("calls time out because they wait for a busy key until just before their context's deadline; pass a Wait that leaves time for the work, such as half of the time until the deadline",
				"lock", k.name, "wait", k.maxWait, "timeout", timeout.Round(time.Millisecond))
		})
	}
}
