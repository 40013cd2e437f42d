//go:build linux

package main

import (
	"math"
	"time"
)

const (
	// killMarginBeforeExpiry is how long before the lease expires the program gets SIGKILL. The margin allows for CPU
	// throttling, which can delay the signal. BenchmarkLateKill measures that delay.
	killMarginBeforeExpiry = time.Second

	maxGracePeriod = 6 * time.Second
	noDeadline     = time.Duration(math.MaxInt64)
)

// A stopSchedule decides when one run of the program gets SIGTERM and SIGKILL. The caller passes in the current time.
type stopSchedule struct {
	grace      time.Duration
	killAt     time.Duration // the latest time for SIGKILL; renewals do not postpone it
	isStopping bool
}

func newStopSchedule(grace time.Duration) stopSchedule {
	return stopSchedule{grace: grace, killAt: noDeadline}
}

// minValidityToStart returns the validity that the lease needs before the program may start. Between two renewals, the
// validity falls to about 62% of its peak. That remainder must still cover grace (the --grace time from SIGTERM to
// SIGKILL) and killMarginBeforeExpiry, or the program would get SIGTERM although renewals succeed. The result is
// capped, because a sidecar never grants more than ten seconds of validity, however long the lease is.
func minValidityToStart(grace time.Duration) time.Duration {
	return min((grace+killMarginBeforeExpiry+400*time.Millisecond)*100/62, 9700*time.Millisecond)
}

// dueSignals reports whether SIGTERM and SIGKILL are due, and how long the caller may wait before calling it again. It
// reports SIGTERM at most once, because many programs skip their graceful shutdown on a second one.
func (s *stopSchedule) dueSignals(now, validFor time.Duration, mustStop bool) (terminate, kill bool, wait time.Duration) {
	untilKill := min(validFor-killMarginBeforeExpiry, s.killAt-now)
	if !s.isStopping && mustStop {
		// In a hand-over, the sidecar extends the validity for as long as the program may take to stop.
		terminate, s.isStopping = true, true
	} else if !s.isStopping && untilKill <= s.grace {
		// Set a final deadline for SIGKILL now. Otherwise, if renewals recover, a program that hangs during shutdown
		// would keep the lock forever.
		terminate, s.isStopping, s.killAt = true, true, now+untilKill
	}
	if s.isStopping {
		return terminate, untilKill <= 0, untilKill
	}
	return false, false, untilKill - s.grace
}

// onPodTermination records that the pod is terminating. It sets no SIGKILL time, so the program can use the pod's whole
// termination grace period as long as renewals succeed.
func (s *stopSchedule) onPodTermination() {
	s.isStopping = true
}

// onProgramExit records that the main process has exited. Unless the program is already stopping, its remaining
// descendants get SIGKILL after the duration of the --grace flag.
func (s *stopSchedule) onProgramExit(now time.Duration) {
	if !s.isStopping {
		s.isStopping, s.killAt = true, now+s.grace
	}
}
