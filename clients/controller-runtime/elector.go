package holdfastctrl

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

const (
	// exitMarginBeforeExpiry is a safety margin: if the leader's work is still running when the Holdfast lease has only
	// this much validity left, the process exits.
	exitMarginBeforeExpiry = 100 * time.Millisecond

	// stopTimeoutAfterValidityExpired is how long the leader's work gets to stop before the process exits, if the lease
	// had already expired when the work was told to stop. That happens after the whole process was paused.
	stopTimeoutAfterValidityExpired = time.Second
)

// An elector runs the leader election for Lead, one term at a time.
type elector struct {
	client *holdfast.Client
	lock   string
	api    *apiServerMonitor
	log    logr.Logger
	exit   func(code int)
}

// runTerm runs one leadership term: it starts the runnables that also run on a standby, campaigns for the lock, and
// then leads. It returns once the term has ended or processCtx is cancelled, but only after all runnables have stopped.
// The error comes from a runnable or from the campaign.
func (e elector) runTerm(processCtx context.Context, t *termManager) error {
	ctx, cancel := context.WithCancel(processCtx)
	defer cancel()
	context.AfterFunc(t.termCtx, cancel)
	t.standbyPhase.begin(ctx)

	var err error
	for err == nil && ctx.Err() == nil {
		e.api.awaitCampaignAllowed(ctx)
		err = e.campaign(processCtx, ctx, t, cancel)
	}
	cancel()
	<-t.stop()
	if failure := context.Cause(t.termCtx); failure != errTermEnded {
		return cmp.Or(err, failure)
	}
	return err
}

// campaign waits for the lock and leads for one term. It returns early if this pod loses access to the API server while
// it is a standby. In that case the standby runnables keep running.
func (e elector) campaign(processCtx, ctx context.Context, t *termManager, stopRunnables func()) error {
	ctx, cancelCampaign := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancelCampaign()
	goInGroup(&watching, func() {
		e.api.awaitOutageRequiringResignation(ctx, t.leadingPhase.started)
		cancelCampaign()
	})
	result := make(chan error, 2)
	go func() {
		result <- e.client.Lead(ctx, e.lock, func(ctx context.Context, lease holdfast.Lease) error {
			// End the campaign after this term. Otherwise Client.Lead would start a second term with the same
			// runnables, which cannot be restarted.
			defer cancelCampaign()
			if !e.api.mayStartLeading(ctx) {
				return nil
			}
			e.leadUntilTermEnds(ctx, t, lease, stopRunnables)
			if t.mustExitAfterTerm.Load() {
				if processCtx.Err() != nil || context.Cause(t.termCtx) != errTermEnded {
					// Let the manager shut down gracefully, but keep the lock until the process exits.
					result <- nil
					awaitStopWithinValidity(nil, lease)
				}
				e.log.Error(nil, "Exiting, because code that has waited for Elected may still work; add it as a runnable instead")
				e.exit(1)
			}
			return nil
		})
	}()
	if err := <-result; ctx.Err() == nil {
		return err
	}
	return nil
}

// leadUntilTermEnds starts the leader-only runnables, and stops all runnables when ctx is cancelled. It exits the
// process if they do not stop before the validity expires.
func (e elector) leadUntilTermEnds(ctx context.Context, t *termManager, lease holdfast.Lease, stopStandbyRunnables func()) {
	log := e.log.WithValues("fencingToken", lease.FencingToken())
	log.Info("Started leading")
	logIfMultipleHolders(log, lease)
	t.leadingPhase.begin(context.WithValue(ctx, leaseContextKey{}, lease))
	<-ctx.Done()
	log.Info("Stopping leading", "reason", context.Cause(ctx).Error())
	stopStandbyRunnables()
	if !awaitStopWithinValidity(t.stop(), lease) {
		log.Error(nil, "Exiting, because a controller or runnable still works at the end of the lease; make it return when its context ends")
		e.exit(1)
	}
}

// awaitStopWithinValidity waits until stopped is closed, and returns false if the lease is about to expire first. It
// re-reads the lease's remaining validity after each wait, because during a hand-over the sidecar keeps extending the
// lease while the work stops.
func awaitStopWithinValidity(stopped <-chan struct{}, lease holdfast.Lease) bool {
	timeout := lease.ValidFor() - exitMarginBeforeExpiry
	if timeout <= 0 {
		timeout = stopTimeoutAfterValidityExpired
	}
	for ; timeout > 0; timeout = lease.ValidFor() - exitMarginBeforeExpiry {
		select {
		case <-stopped:
			return true
		case <-time.After(timeout):
		}
	}
	return false
}

// goInGroup runs f in a goroutine of the group. It replaces WaitGroup.Go, which Go 1.24 lacks.
func goInGroup(group *sync.WaitGroup, f func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		f()
	}()
}

// logIfMultipleHolders logs an error if this leader's slot is not 0, which means that the lock allows several leaders.
// Controllers assume that they are the only reconciler.
func logIfMultipleHolders(log logr.Logger, lease holdfast.Lease) {
	if lease.Slot() > 0 {
		log.Error(nil, "Several pods reconcile the same objects, because the lock allows several holders; set holders: 1", "slot", lease.Slot())
	}
}
