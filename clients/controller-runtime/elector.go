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
	// The process exits this long before its validity ends.
	exitMargin = 100 * time.Millisecond

	// After a pause of the process, the validity is over before the work can notice that.
	overrunGracePeriod = time.Second
)

// An elector campaigns for one term after another.
type elector struct {
	client *holdfast.Client
	lock   string
	api    *apiServerMonitor
	log    logr.Logger
	exit   func(code int)
}

// runTerm returns nil after the term or ctx has ended, and all runnables of the term have stopped.
func (e elector) runTerm(processCtx context.Context, t *termManager) error {
	ctx, cancel := context.WithCancel(processCtx)
	defer cancel()
	context.AfterFunc(t.termCtx, cancel)
	t.standby.begin(ctx)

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

// campaign returns after the term, or when a standby cannot use the API server. That standby keeps its runnables.
func (e elector) campaign(processCtx, ctx context.Context, t *termManager, stopRunnables func()) error {
	ctx, cancelCampaign := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancelCampaign()
	goInGroup(&watching, func() {
		e.api.awaitOutage(ctx, t.leading.started)
		cancelCampaign()
	})
	result := make(chan error, 2)
	go func() {
		result <- e.client.Lead(ctx, e.lock, func(ctx context.Context, lease holdfast.Lease) error {
			defer cancelCampaign() // Lead must not begin another term with these runnables.
			if !e.api.allowsTerm(ctx) {
				return nil
			}
			e.leadUntilTermEnds(ctx, t, lease, stopRunnables)
			if t.mustExitAfterTerm.Load() {
				if processCtx.Err() != nil || context.Cause(t.termCtx) != errTermEnded {
					// The manager shuts down in order meanwhile, and the exit of the process releases the lock.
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

func (e elector) leadUntilTermEnds(ctx context.Context, t *termManager, lease holdfast.Lease, stopWatches func()) {
	log := e.log.WithValues("fencingToken", lease.FencingToken())
	log.Info("Started leading")
	logIfMultipleHolders(log, lease)
	t.leading.begin(context.WithValue(ctx, leaseContextKey{}, lease))
	<-ctx.Done()
	log.Info("Stopping leading", "reason", context.Cause(ctx).Error())
	stopWatches()
	if !awaitStopWithinValidity(t.stop(), lease) {
		log.Error(nil, "Exiting, because a controller or runnable still works at the end of the lease; make it return when its context ends")
		e.exit(1)
	}
}

// awaitStopWithinValidity reads the validity again, because a hand-over extends it while the work stops.
func awaitStopWithinValidity(stopped <-chan struct{}, lease holdfast.Lease) bool {
	timeout := lease.ValidFor() - exitMargin
	if timeout <= 0 {
		timeout = overrunGracePeriod
	}
	for ; timeout > 0; timeout = lease.ValidFor() - exitMargin {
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

// logIfMultipleHolders logs an error in each leader but that of the first slot. Controllers expect to be the only ones
// that reconcile, but released versions accept such a lock, so the term still begins.
func logIfMultipleHolders(log logr.Logger, lease holdfast.Lease) {
	if lease.Slot() > 0 {
		log.Error(nil, "Several pods reconcile the same objects, because the lock allows several holders; set holders: 1", "slot", lease.Slot())
	}
}
