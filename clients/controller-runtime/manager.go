// Package holdfastctrl elects the leader of a controller-runtime manager with Holdfast, instead of with a Lease.
package holdfastctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// How often a process whose term has ended reads its validity.
const validityPollInterval = 20 * time.Millisecond

var errAPIServerUnusable = errors.New("this pod cannot use the API server")

// NewManager replaces controller-runtime's NewManager. The lock of mode Leader takes the place of the Lease, whatever
// options.LeaderElection says, and the sidecar is that of [holdfast.New].
//
// As with a Lease, a process leads for one term. When that ends, the manager stops, and its Start returns an error. The
// process must then exit, because nothing else stops its goroutines, and it keeps the lock until then. If it still runs at
// the end of its validity, it exits with code 1. Start returns [holdfast.ErrRefused] if the pod has no such lock.
//
// A pod campaigns only while it can read the Lease options.LeaderElectionID, which need not exist. If it exists, the
// leader holds it too, so that a rolling update from or to a version that elects with that Lease has one leader. For an
// hour after such a version last held the Lease, options.RenewDeadline without a renewal ends the term. The options for
// the timings apply only to that Lease, and the option for its release has no effect.
func NewManager(config *rest.Config, lock string, options manager.Options) (manager.Manager, error) {
	return newManager(config, holdfast.New(), lock, options, time.Second, os.Exit)
}

// newManager lets tests shorten a second, and survive an exit.
func newManager(config *rest.Config, client *holdfast.Client, lock string, options manager.Options, timeUnit time.Duration, exit func(int)) (manager.Manager, error) {
	m := &singleTermManager{client: client, lock: lock, exit: exit, readyToCampaign: make(chan struct{}), elected: make(chan struct{})}
	hasLeaseName, hasCustomLock := options.LeaderElectionID != "", options.LeaderElectionResourceLockInterface != nil
	timings := leaseTimingsFromOptions(options, timeUnit)
	options.LeaderElectionID = cmp.Or(options.LeaderElectionID, lock)
	options.LeaderElection, options.LeaderElectionReleaseOnCancel = true, false
	options.LeaderElectionResourceLockInterface = resourceLockAdapter{lock, sync.OnceFunc(func() { close(m.readyToCampaign) }), m.elected}
	// Only the validity ends a term, so client-go's timers must not.
	options.RetryPeriod, options.RenewDeadline, options.LeaseDuration = ptr.To(time.Minute), ptr.To(24*time.Hour), ptr.To(48*time.Hour)
	base := options.BaseContext
	if base == nil {
		base = context.Background
	}
	options.BaseContext = func() context.Context { return leaseContext{base(), m} }

	var err error
	if m.Manager, err = manager.New(config, options); err != nil {
		return nil, err
	}
	m.log = m.GetLogger().WithValues("lock", lock)
	m.api = &apiServerMonitor{client: client, lock: lock, log: m.log, timeUnit: timeUnit, initialOutageTimeout: renewDeadlineSeconds * timeUnit, outageTimeout: renewDeadlineSeconds * timeUnit}
	installWatchRetryTransport(m.GetHTTPClient(), m.api, func(url.URL) {})
	config = cmp.Or(options.LeaderElectionConfig, m.GetConfig())
	if m.api.httpClient, err = rest.HTTPClientFor(config); err != nil {
		return nil, err
	}
	if m.api.serverURL, _, err = rest.DefaultServerUrlFor(config); err != nil {
		return nil, err
	}
	namespace := cmp.Or(options.LeaderElectionNamespace, ownNamespace())
	leaseURL := m.api.serverURL.JoinPath("apis/coordination.k8s.io/v1/namespaces", namespace, "leases", options.LeaderElectionID).String()
	m.api.addProbeURL(leaseURL)
	if hasLeaseName { // A Lease that only happens to have the lock's name belongs to another program.
		m.composite = &compositeLock{
			leases:   leaseClient{m.api.httpClient, leaseURL, max(timeUnit, timings.renewDeadline/2)},
			identity: "holdfast.dev/" + ownNamespace() + "/" + lock,
			timings:  timings,
			log:      m.log.WithValues("lease", namespace+"/"+options.LeaderElectionID),
		}
	}
	if hasCustomLock {
		m.log.Error(nil, "LeaderElectionResourceLockInterface has no effect; remove it, and name its Lease in LeaderElectionID and LeaderElectionNamespace, or a rolling update from that Lease has two leaders")
	}
	return m, nil
}

func ownNamespace() string {
	name, _ := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	return cmp.Or(strings.TrimSpace(string(name)), "default")
}

// A singleTermManager is a manager that leads once.
type singleTermManager struct {
	manager.Manager
	client *holdfast.Client
	lock   string
	api    *apiServerMonitor
	log    logr.Logger
	exit   func(code int)

	composite *compositeLock // nil if the options name no Lease

	readyToCampaign     chan struct{} // closed when the manager is ready to lead
	elected             chan struct{}
	lease               holdfast.Lease // set before elected is closed
	kubernetesLeaseLost atomic.Bool    // whether the process has lost the Kubernetes Lease
	startOnce           sync.Once
}

func (m *singleTermManager) Start(processCtx context.Context) error {
	ctx, stop := context.WithCancelCause(processCtx)
	defer stop(nil)
	m.startOnce.Do(func() {
		go func() {
			select {
			case <-m.readyToCampaign:
				stop(m.campaign(ctx, func(term context.Context) {
					stop(fmt.Errorf("leader election lost: %w", context.Cause(term)))
					m.exitBeforeValidityEnds(processCtx, context.Cause(term))
				}))
			case <-ctx.Done():
			}
		}()
	})
	err := m.Manager.Start(ctx)
	if processCtx.Err() != nil {
		return err
	}
	return errors.Join(context.Cause(ctx), err)
}

// campaign returns only if no term has begun.
func (m *singleTermManager) campaign(ctx context.Context, onEnd func(term context.Context)) error {
	for ctx.Err() == nil {
		m.api.awaitUsable(ctx)
		attempt, cancelCampaign := context.WithCancelCause(ctx)
		var watching sync.WaitGroup
		goInGroup(&watching, func() {
			m.api.awaitOutage(attempt, m.elected)
			cancelCampaign(errAPIServerUnusable)
		})
		err := m.client.Lead(attempt, m.lock, func(term context.Context, lease holdfast.Lease) error {
			stopRenewing, err := m.holdKubernetesLease(term, lease, cancelCampaign)
			if err != nil {
				return err
			}
			m.log.Info("Started leading", "fencingToken", lease.FencingToken())
			logIfMultipleHolders(m.log, lease)
			m.lease = lease
			close(m.elected)
			<-term.Done()
			m.log.Info("Stopping leading", "reason", context.Cause(term).Error())
			onEnd(term)
			stopRenewing()
			select {} // A return would resign, while the goroutines of the term run on.
		})
		cancelCampaign(nil)
		watching.Wait()
		if !errors.Is(err, errAPIServerUnusable) {
			return err
		}
	}
	return nil
}

// holdKubernetesLease waits until the Kubernetes Lease lets the term begin, and fails if the Holdfast lock is lost first. It then
// renews the Lease until stop is called. The end of the term does not stop that, because a shutdown can be slow.
func (m *singleTermManager) holdKubernetesLease(term context.Context, lease holdfast.Lease, endTerm context.CancelCauseFunc) (stop func(), err error) {
	if m.composite == nil {
		return func() {}, nil
	}
	m.composite.acquire(term)
	if err := cmp.Or(context.Cause(term), lease.Check()); err != nil {
		return nil, err
	}
	renewing, stop := context.WithCancel(context.WithoutCancel(term))
	go m.composite.keepRenewing(renewing, func(cause error) {
		m.log.Error(cause, "A pod without Holdfast may lead now, so this process does not wait for its runnables")
		m.kubernetesLeaseLost.Store(true)
		endTerm(cause)
	})
	return stop, nil
}

// exitBeforeValidityEnds ends the process before another pod can lead. If the manager has stopped for a reason of its own, the sidecar
// still extends the validity, and a process that lingers would keep the lock for ever.
func (m *singleTermManager) exitBeforeValidityEnds(processCtx context.Context, cause error) {
	hasExitDeadline := processCtx.Err() == nil && m.lease.Check() == nil
	exitDeadline := time.Now().Add(renewDeadlineSeconds * m.api.timeUnit)
	if errors.Is(cause, errAPIServerUnusable) {
		exitDeadline = time.Now().Add(m.api.timeUnit) // Its reconciliations cannot finish, and a Lease would not wait for them either.
	}
	for m.lease.ValidFor() > exitMargin && !m.kubernetesLeaseLost.Load() && (!hasExitDeadline || time.Now().Before(exitDeadline)) {
		time.Sleep(validityPollInterval)
	}
	m.log.Error(nil, "Exiting, because the term is over, and the goroutines of this process would work beside the next leader")
	m.exit(1)
}

// leaseContext is the context of runnables, some of which start before the term.
type leaseContext struct {
	context.Context
	m *singleTermManager
}

func (c leaseContext) Value(key any) any {
	if key == (leaseContextKey{}) && isClosed(c.m.elected) {
		return c.m.lease
	}
	return c.Context.Value(key)
}
