// Package supervision lets holdfast-run exchange status with the client through a context, without adding to the
// client's public API.
package supervision

import (
	"context"
	"errors"
	"sync/atomic"
)

// Header is the HTTP header that tells the sidecar that the application only runs while its pod holds the lock.
const Header = "Holdfast-Supervisor"

// OnceHeader is the HTTP header that tells the sidecar that the supervisor exits after one term, so that the exit is
// not mistaken for stalled work.
const OnceHeader = "Holdfast-Once"

// StartFailedHeader is the HTTP header that tells the sidecar that the program's last start failed, so that the lock
// goes to another pod first.
const StartFailedHeader = "Holdfast-Failed"

// ErrSeveralHolders is wrapped by the error that Client.Once returns for a lock that allows several holders.
var ErrSeveralHolders = errors.New("once needs a lock with holders: 1")

// ErrSidecarIgnoresWorkers is wrapped by the error that Client.Lead and Client.RunShards return for a sidecar that
// ignores worker IDs.
var ErrSidecarIgnoresWorkers = errors.New("the sidecar is too old to tell processes apart; upgrade Holdfast, and restart the pod")

// A Report is the status of the supervised program, shared between holdfast-run and the client. holdfast-run sets the
// first three fields, and the client sends them to the sidecar as request headers.
type Report struct {
	// RunsOnce means that the supervisor exits after one term.
	RunsOnce bool
	// WasKilled means that the program got SIGKILL. Servers may still be executing its requests, such as database
	// queries, so the next holder must first wait for the lock's spec.lockDelay.
	WasKilled atomic.Bool
	// LastStartFailed means that the program's last start failed, so other pods get priority.
	LastStartFailed atomic.Bool

	// The client updates these fields from each sidecar response.
	AwaitsFirstHealthPass atomic.Bool  // The program has not passed the lock's appHealth check yet.
	IsUnhealthy           atomic.Bool  // The lock is being handed over because the appHealth check fails.
	EndingCause           atomic.Value // A string that says why the lease gets no more validity, such as maxHold, or is empty.
}

// HeaderValue returns the value of [Header].
func (r *Report) HeaderValue() string {
	if r.WasKilled.Load() {
		return "killed"
	}
	return "true"
}

type contextKey struct{}

// NewContext returns a context that carries report. The client treats calls with that context as a supervisor's.
func NewContext(ctx context.Context, report *Report) context.Context {
	return context.WithValue(ctx, contextKey{}, report)
}

// FromContext returns the Report that ctx carries, or nil if the caller is an ordinary application.
func FromContext(ctx context.Context) *Report {
	report, _ := ctx.Value(contextKey{}).(*Report)
	return report
}
