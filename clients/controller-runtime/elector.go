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
	timeToExit = 100 * time.Millisecond

	// After a pause of the process, the validity is over before the work can notice that.
	timeToNotice = time.Second
)

// An elector campaigns for one term after another.
type elector struct {
	client *holdfast.Client
	lock   string
	api    *apiServer
	log    logr.Logger
	exit   func(code int)
}

// run returns nil after the term or ctx has ended, and all runnables of the term have stopped.
func (e elector) run(process context.Context, t *term) error {
	ctx, cancel := context.WithCancel(process)
	defer cancel()
	context.AfterFunc(t.ended, cancel)
	t.standby.begin(ctx)

	var err error
	for err == nil && ctx.Err() == nil {
		e.api.awaitReturn(ctx)
		err = e.campaign(process, ctx, t, cancel)
	}
	cancel()
	<-t.stop()
	if failure := context.Cause(t.ended); failure != errEnded {
		return cmp.Or(err, failure)
	}
	return err
}

// campaign returns after the term, or when a standby cannot use the API server. That standby keeps its runnables.
func (e elector) campaign(process, ctx context.Context, t *term, stopRunnables func()) error {
	ctx, withdraw := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer withdraw()
	spawn(&watching, func() {
		e.api.awaitOutage(ctx, t.leading.begun)
		withdraw()
	})
	result := make(chan error, 2)
	go func() {
		result <- e.client.Lead(ctx, e.lock, func(ctx context.Context, lease holdfast.Lease) error {
			defer withdraw() // Lead must not begin another term with these runnables.
			if !e.api.allowsTerm(ctx) {
				return nil
			}
			e.work(ctx, t, lease, stopRunnables)
			if t.needsExit.Load() {
				if process.Err() != nil || context.Cause(t.ended) != errEnded {
					// The manager shuts down in order meanwhile, and the exit of the process releases the lock.
					result <- nil
					stopsInTime(nil, lease)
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

func (e elector) work(ctx context.Context, t *term, lease holdfast.Lease, stopWatches func()) {
	log := e.log.WithValues("fencingToken", lease.FencingToken())
	log.Info("Started leading")
	reportSeveralHolders(log, lease)
	t.leading.begin(context.WithValue(ctx, leaseKey{}, lease))
	<-ctx.Done()
	log.Info("Stopping leading", "reason", context.Cause(ctx).Error())
	stopWatches()
	if !stopsInTime(t.stop(), lease) {
		log.Error(nil, "Exiting, because a controller or runnable still works at the end of the lease; make it return when its context ends")
		e.exit(1)
	}
}

// stopsInTime reads the validity again, because a hand-over extends it while the work stops.
func stopsInTime(stopped <-chan struct{}, lease holdfast.Lease) bool {
	timeout := lease.ValidFor() - timeToExit
	if timeout <= 0 {
		timeout = timeToNotice
	}
	for ; timeout > 0; timeout = lease.ValidFor() - timeToExit {
		select {
		case <-stopped:
			return true
		case <-time.After(timeout):
		}
	}
	return false
}

// spawn runs f in a goroutine of the group. It replaces WaitGroup.Go, which Go 1.24 lacks.
func spawn(group *sync.WaitGroup, f func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		f()
	}()
}

// reportSeveralHolders logs an error in each leader but that of the first slot. Controllers expect to be the only ones
// that reconcile, but released versions accept such a lock, so the term still begins.
func reportSeveralHolders(log logr.Logger, lease holdfast.Lease) {
	if lease.Slot() > 0 {
		log.Error(nil, "Several pods reconcile the same objects, because the lock allows several holders; set holders: 1", "slot", lease.Slot())
	}
}
