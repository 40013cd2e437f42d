// Package supervision carries what holdfast-run needs from the client beyond its public API.
package supervision

import (
	"context"
	"errors"
	"sync/atomic"
)

// Header tells the sidecar that the application runs only while its pod holds the lock. Older sidecars ignore it.
const Header = "Holdfast-Supervisor"

// OnceHeader tells the sidecar that the supervisor ends after one term, so its end does not mean that work has stalled.
const OnceHeader = "Holdfast-Once"

// FailedHeader tells the sidecar that the program has failed at its last start, so that other pods go first.
const FailedHeader = "Holdfast-Failed"

// ErrSeveralHolders is part of the error with which Once refuses a lock that has several holders.
var ErrSeveralHolders = errors.New("once needs a lock with holders: 1")

// A Report says how the work has ended. The client sends it with the release.
type Report struct {
	RunsOnce  bool        // The client says so in each request.
	WasKilled atomic.Bool // Its requests may still be running, so the next holder waits for lockDelay.
	HasFailed atomic.Bool // It has failed to start, so other pods go first. The client says so in each request.

	// The client sets these from each response of the sidecar.
	AwaitsHealth atomic.Bool // The program has not passed appHealth yet.
	IsUnhealthy  atomic.Bool // The term ends because of appHealth.
}

// HeaderValue returns the value of [Header].
func (r *Report) HeaderValue() string {
	if r.WasKilled.Load() {
		return "killed"
	}
	return "true"
}

type contextKey struct{}

// NewContext marks the calls that get this context as those of a supervisor.
func NewContext(ctx context.Context, report *Report) context.Context {
	return context.WithValue(ctx, contextKey{}, report)
}

// FromContext returns nil for the call of an ordinary application.
func FromContext(ctx context.Context) *Report {
	report, _ := ctx.Value(contextKey{}).(*Report)
	return report
}
