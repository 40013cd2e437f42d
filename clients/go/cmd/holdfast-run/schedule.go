//go:build linux

package main

import (
	"math"
	"time"
)

const (
	// From SIGKILL to the end of the lease. BenchmarkLateKill shows how much of it a CPU limit takes.
	killMargin = time.Second

	maxGracePeriod = 6 * time.Second
	never          = time.Duration(math.MaxInt64)
)

// A stopSchedule decides when one run of the program gets SIGTERM and SIGKILL. It reads no clock.
type stopSchedule struct {
	grace      time.Duration
	killAt     time.Duration // regardless of renewals
	isStopping bool
}

func newStopSchedule(grace time.Duration) stopSchedule {
	return stopSchedule{grace: grace, killAt: never}
}

// minValidityToStart is the validity at which a start is not followed by SIGTERM before the next renewal. The validity falls
// to about 0.62 of its peak by then. A sidecar promises ten seconds at most, however long the lease is.
func minValidityToStart(grace time.Duration) time.Duration {
	return min((grace+killMargin+400*time.Millisecond)*100/62, 9700*time.Millisecond)
}

// dueSignals returns the signals that are due, and the time until it must be called again. SIGTERM is due once at most,
// because a second one makes many programs drop their work.
func (s *stopSchedule) dueSignals(now, validFor time.Duration, mustStop bool) (terminate, kill bool, wait time.Duration) {
	untilKill := min(validFor-killMargin, s.killAt-now)
	if !s.isStopping && (mustStop || untilKill <= s.grace) {
		// This time stays, so that a program that hangs in its shutdown cannot keep a lock that has recovered.
		terminate, s.isStopping, s.killAt = true, true, now+untilKill
	}
	if s.isStopping {
		return terminate, untilKill <= 0, untilKill
	}
	return false, false, untilKill - s.grace
}

// onPodTermination leaves the program the pod's grace period, as long as renewals succeed.
func (s *stopSchedule) onPodTermination() {
	s.isStopping = true
}

// onProgramExit limits the time of the descendants that are left.
func (s *stopSchedule) onProgramExit(now time.Duration) {
	if !s.isStopping {
		s.isStopping, s.killAt = true, now+s.grace
	}
}
