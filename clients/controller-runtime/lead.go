package holdfastctrl

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Lead runs the controllers and other leader-election runnables that setup adds only while this process is the leader
// of the lock, which must have mode Leader. Call Lead once, before the manager starts, and disable the manager's own
// leader election.
//
// The process keeps running after it loses the leadership. Lead is therefore only suitable if all work stops when its
// context is cancelled, and if webhooks share no memory with controllers. For other programs, or if in doubt, use
// [NewManager].
//
// A controller cannot be started twice, so setup is called repeatedly. Lead calls it twice before returning: once to
// warm up the caches, and once for the first term. For each later term, it calls setup again from another goroutine,
// once this pod can use the API server. setup must use the manager that it is given.
//
// Lead returns any error from the first two setup calls. The manager's Start returns the error of a later setup call or
// of a runnable, or [holdfast.ErrRefused] if the pod has no such lock or the lock allows several holders. If a term's
// work outlives its lease, the client exits the process; see [holdfast.ExitOnOverrun].
//
// Lead cannot stop code that was started by waiting on the manager's Elected channel. So if setup calls Elected, the
// process exits with code 1 whenever a term ends. If the term ends because the manager is shutting down, the process
// keeps the lock until it exits.
func Lead(mgr manager.Manager, client *holdfast.Client, lock string, setup func(manager.Manager) error) error {
	return lead(mgr, client, lock, setup, time.Second, os.Exit)
}

// lead implements Lead. Tests pass a shorter timeUnit, and an exit function that does not end the process.
func lead(mgr manager.Manager, client *holdfast.Client, lock string, setup func(manager.Manager) error, timeUnit time.Duration, exit func(int)) error {
	log := mgr.GetLogger().WithValues("lock", lock)
	server, _, err := rest.DefaultServerUrlFor(mgr.GetConfig())
	if err != nil {
		return err
	}
	api := &apiServerMonitor{
		httpClient: mgr.GetHTTPClient(), serverURL: server, client: client, lock: lock, log: log, timeUnit: timeUnit,
		outageTimeout: leadOutageTimeoutSeconds * timeUnit, maxInformerReconnectWait: maxInformerReconnectWaitSeconds * timeUnit,
	}
	// Probe the API server by listing the resource kinds that the controller has watched successfully, because it is
	// known to have permission to read them.
	installWatchRetryTransport(api.httpClient, api, func(watch url.URL) { api.addProbeURL(probeURLForWatch(watch)) })
	warmUp := &warmUpManager{Manager: mgr}
	if err := setup(warmUp); err != nil {
		return err
	}
	nextTerm := newTermManager(mgr)
	if err := setup(nextTerm); err != nil {
		nextTerm.stop()
		return fmt.Errorf("the setup has failed at its second call; move what can happen only once out of the setup: %w", err)
	}
	e := elector{client: client, lock: lock, api: api, log: log, exit: exit}
	return errors.Join(mgr.Add(nonLeaderRunnable(warmUp.run)), mgr.Add(nonLeaderRunnable(func(ctx context.Context) error {
		for {
			if err := e.runTerm(ctx, nextTerm); err != nil || ctx.Err() != nil {
				return err
			}
			// setup may call the API server, so wait until the server is usable.
			if api.awaitUsable(ctx); ctx.Err() != nil {
				return nil
			}
			nextTerm = newTermManager(mgr)
			if err := setup(nextTerm); err != nil {
				nextTerm.stop()
				return err
			}
		}
	})))
}

// Lease returns the Holdfast lease, with its fencing token, from the context of a reconciler or runnable. It returns
// false if ctx does not belong to a leadership term.
func Lease(ctx context.Context) (holdfast.Lease, bool) {
	lease, ok := ctx.Value(leaseContextKey{}).(holdfast.Lease)
	return lease, ok
}

type leaseContextKey struct{}

// A nonLeaderRunnable is a runnable that starts on every replica, without waiting for the manager's own Lease-based
// leader election. If the user has left that election enabled, a runnable that waited for it might never start, because
// another pod could hold the Lease forever.
type nonLeaderRunnable func(context.Context) error

func (f nonLeaderRunnable) Start(ctx context.Context) error { return f(ctx) }

func (nonLeaderRunnable) NeedLeaderElection() bool { return false }
