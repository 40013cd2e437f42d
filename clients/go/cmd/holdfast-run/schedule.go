//go:build linux

package main

import (
	"math"
	"time"
)

const (
	// From SIGKILL to the end of the lease. BenchmarkLateKill shows how much of it a CPU limit takes.
	margin = time.Second

	longestGrace = 6 * time.Second
	never        = time.Duration(math.MaxInt64)
)

// A schedule decides when one run of the program gets SIGTERM and SIGKILL. It reads no clock.
type schedule struct {
	grace      time.Duration
	killAt     time.Duration // regardless of renewals
	isStopping bool
}

func newSchedule(grace time.Duration) schedule {
	return schedule{grace: grace, killAt: never}
}

// neededToStart is the validity at which a start is not followed by SIGTERM before the next renewal. The validity falls
// to about 0.62 of its peak by then. A sidecar promises ten seconds at most, however long the lease is.
func neededToStart(grace time.Duration) time.Duration {
	return min((grace+margin+400*time.Millisecond)*100/62, 9700*time.Millisecond)
}

// next returns the signals that are due, and the time until it must be called again. SIGTERM is due once at most,
// because a second one makes many programs drop their work.
func (s *schedule) next(now, validFor time.Duration, mustStop bool) (terminate, kill bool, wait time.Duration) {
	untilKill := min(validFor-margin, s.killAt-now)
	if !s.isStopping && (mustStop || untilKill <= s.grace) {
		// This time stays, so that a program that hangs in its shutdown cannot keep a lock that has recovered.
		terminate, s.isStopping, s.killAt = true, true, now+untilKill
	}
	if s.isStopping {
		return terminate, untilKill <= 0, untilKill
	}
	return false, false, untilKill - s.grace
}

// onPodEnd leaves the program the pod's grace period, as long as renewals succeed.
func (s *schedule) onPodEnd() {
	s.isStopping = true
}

// onProgramEnd limits the time of the descendants that are left.
func (s *schedule) onProgramEnd(now time.Duration) {
	if !s.isStopping {
		s.isStopping, s.killAt = true, now+s.grace
	}
}
