package holdfastctrl

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

// exitMarginBeforeExpiry is a safety margin: a process whose goroutines cannot be stopped exits when the Holdfast lease
// has only this much validity left.
const exitMarginBeforeExpiry = 100 * time.Millisecond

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
	watching.Go(func() {
		e.api.awaitOutageRequiringResignation(ctx, t.leadingPhase.started)
		cancelCampaign()
	})
	result := make(chan error, 2)
	go func() {
		result <- e.client.Lead(ctx, e.lock, func(ctx context.Context, lease holdfast.Lease) error {
			if err := requireOneHolder(e.lock, lease); err != nil {
				return err
			}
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
					for lease.ValidFor() > exitMarginBeforeExpiry {
						time.Sleep(validityPollInterval)
					}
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

// leadUntilTermEnds starts the leader-only runnables, and stops all runnables when ctx is cancelled. It returns
// only when they have stopped, so the client exits the process if one of them outlives the lease.
func (e elector) leadUntilTermEnds(ctx context.Context, t *termManager, lease holdfast.Lease, stopStandbyRunnables func()) {
	log := e.log.WithValues("fencingToken", lease.FencingToken())
	log.Info("Started leading")
	t.leadingPhase.begin(context.WithValue(ctx, leaseContextKey{}, lease))
	<-ctx.Done()
	log.Info("Stopping leading", "reason", context.Cause(ctx).Error())
	stopStandbyRunnables()
	<-t.stop()
}

// requireOneHolder returns an error if the lock allows several leaders. Controllers assume that they are the only
// reconciler.
func requireOneHolder(lock string, lease holdfast.Lease) error {
	if lease.AllowsSeveralLeaders() {
		return fmt.Errorf("%w: %s allows several holders, so several pods would reconcile the same objects; set holders: 1", holdfast.ErrRefused, lock)
	}
	return nil
}
