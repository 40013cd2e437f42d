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

// Lead runs the controllers that setup adds, and its other runnables that need leader election, only while this process
// leads the lock. The lock has mode Leader. Call Lead once, before the manager starts, and turn off the manager's own
// leader election.
//
// The process outlives its terms. So Lead suits only a program whose work all ends with its contexts, and whose webhooks
// share no memory with its controllers. Other programs, and those that you do not know well, need [NewManager].
//
// A controller cannot start twice. So Lead calls setup two times before it returns: first to fill the caches, and then
// for the first term. It calls setup again from another goroutine for each later term, once this pod can use the API
// server. Setup must use the manager that it is given.
//
// Lead returns the errors of the first two setups. The manager's Start returns that of a later setup, that of a
// runnable, and [holdfast.ErrRefused] if the pod has no such lock. If the work of a term still runs when its validity
// ends, the process exits with code 1, because a graceful shutdown would let it overlap with the next leader.
//
// Nothing can stop code that has waited for the Elected channel of the setup's manager. So if the setup asks for that
// channel, the process also exits with code 1 when a term ends, and a manager that stops keeps the lock until the exit.
func Lead(mgr manager.Manager, client *holdfast.Client, lock string, setup func(manager.Manager) error) error {
	return lead(mgr, client, lock, setup, time.Second, os.Exit)
}

// lead lets tests shorten a second, and survive an exit.
func lead(mgr manager.Manager, client *holdfast.Client, lock string, setup func(manager.Manager) error, timeUnit time.Duration, exit func(int)) error {
	log := mgr.GetLogger().WithValues("lock", lock)
	server, _, err := rest.DefaultServerUrlFor(mgr.GetConfig())
	if err != nil {
		return err
	}
	api := &apiServerMonitor{
		httpClient: mgr.GetHTTPClient(), serverURL: server, client: client, lock: lock, log: log, timeUnit: timeUnit,
		initialOutageTimeout: initialOutageTimeoutSeconds * timeUnit, outageTimeout: initialOutageTimeoutSeconds * timeUnit, maxInformerBackoff: maxInformerBackoffSeconds * timeUnit,
	}
	// Each watch shows a kind that the controller may read.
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
			// The setup may ask the API server. Only a pod that may have to lead again without it cannot wait.
			if !api.resignedWithoutStandby {
				if api.awaitUsable(ctx); ctx.Err() != nil {
					return nil
				}
			}
			nextTerm = newTermManager(mgr)
			if err := setup(nextTerm); err != nil {
				nextTerm.stop()
				return err
			}
		}
	})))
}

// Lease returns the lease under which a reconciler or a runnable works, which has the fencing token. It reports false
// for a context that does not come from a term.
func Lease(ctx context.Context) (holdfast.Lease, bool) {
	lease, ok := ctx.Value(leaseContextKey{}).(holdfast.Lease)
	return lease, ok
}

type leaseContextKey struct{}

// nonLeaderRunnable does not wait for a Lease. If the manager still has one, another pod might hold it for ever.
type nonLeaderRunnable func(context.Context) error

func (f nonLeaderRunnable) Start(ctx context.Context) error { return f(ctx) }

func (nonLeaderRunnable) NeedLeaderElection() bool { return false }
