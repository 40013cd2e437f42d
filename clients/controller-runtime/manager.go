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

// validityPollInterval is how often a process that has lost the leadership checks whether it must exit.
const validityPollInterval = 20 * time.Millisecond

var errAPIServerUnusable = errors.New("this pod cannot use the API server")

// NewManager is a replacement for controller-runtime's NewManager that elects the leader with a Holdfast lock of mode
// Leader instead of a Lease. It ignores options.LeaderElection, and uses the same sidecar as [holdfast.New].
//
// As with a Lease, a process leads for one term. When the term ends, the manager stops, and its Start returns an error.
// The process must then exit, because nothing else stops its goroutines, and it keeps the lock until it does. If it is
// still running when the validity expires, it exits with code 1. Start returns [holdfast.ErrRefused] if the pod has no
// such lock, or if the lock allows several holders.
//
// A pod only campaigns while it can read the Lease named by options.LeaderElectionID, which need not exist. If it does
// exist, the leader also holds it, so that there is only one leader during a rolling update from or to a version that
// uses Lease-based election. For one hour after such a version last held the Lease, a renewal that keeps
// failing for options.RenewDeadline ends the term. The timing options apply only to that Lease, and
// options.LeaderElectionReleaseOnCancel has no effect.
//
// NewManager returns an error if options.LeaderElectionResourceLockInterface is set, or if the Lease exists and the pod
// may not update it. Either would let this pod lead beside a pod of the previous version. If the API server cannot
// tell yet, Start returns the latter error instead.
func NewManager(config *rest.Config, lock string, options manager.Options) (manager.Manager, error) {
	return newManager(config, holdfast.New(), lock, options, time.Second, os.Exit)
}

// newManager implements NewManager. Tests pass a shorter timeUnit, and an exit function that does not end the process.
func newManager(config *rest.Config, client *holdfast.Client, lock string, options manager.Options, timeUnit time.Duration, exit func(int)) (manager.Manager, error) {
	if options.LeaderElectionResourceLockInterface != nil {
		return nil, errors.New("LeaderElectionResourceLockInterface is not supported, so a rolling update from its lock would have two leaders; remove it, and name its Lease in LeaderElectionID and LeaderElectionNamespace")
	}
	m := &singleTermManager{client: client, lock: lock, exit: exit, readyToCampaign: make(chan struct{}), elected: make(chan struct{})}
	hasLeaseName := options.LeaderElectionID != ""
	timings := leaseTimingsFromOptions(options, timeUnit)
	options.LeaderElectionID = cmp.Or(options.LeaderElectionID, lock)
	options.LeaderElection, options.LeaderElectionReleaseOnCancel = true, false
	options.LeaderElectionResourceLockInterface = resourceLockAdapter{lock, sync.OnceFunc(func() { close(m.readyToCampaign) }), m.elected}
	// Make client-go's timeouts so long that they never fire. Only the Holdfast lease decides when a term ends.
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
	m.api = &apiServerMonitor{client: client, lock: lock, log: m.log, timeUnit: timeUnit, outageTimeout: renewDeadlineSeconds * timeUnit}
	installWatchRetryTransport(m.GetHTTPClient(), m.api, func(url.URL) {})
	config = cmp.Or(options.LeaderElectionConfig, m.GetConfig())
	if m.api.httpClient, err = rest.HTTPClientFor(config); err != nil {
		return nil, err
	}
	if m.api.serverURL, _, err = rest.DefaultServerUrlFor(config); err != nil {
		return nil, err
	}
	namespace := cmp.Or(options.LeaderElectionNamespace, currentPodNamespace())
	leaseURL := m.api.serverURL.JoinPath("apis/coordination.k8s.io/v1/namespaces", namespace, "leases", options.LeaderElectionID).String()
	m.api.addProbeURL(leaseURL)
	// Hold the Kubernetes Lease only if the user has set LeaderElectionID. The ID otherwise defaults to the lock's
	// name, and an existing Lease of that name would belong to another program.
	if hasLeaseName {
		m.composite = &compositeLock{
			leases:   leaseClient{m.api.httpClient, leaseURL, max(timeUnit, timings.renewDeadline/2)},
			identity: "holdfast.dev/" + currentPodNamespace() + "/" + lock,
			timings:  timings,
			log:      m.log.WithValues("lease", namespace+"/"+options.LeaderElectionID),
		}
		// Fail before the pod becomes ready, so that a rollout stops while the old pods still work.
		if err := m.composite.leases.requireWritable(base()); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func currentPodNamespace() string {
	name, _ := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	return cmp.Or(strings.TrimSpace(string(name)), "default")
}

// A singleTermManager is the manager that NewManager returns. It leads for at most one term, after which the process
// must exit.
type singleTermManager struct {
	manager.Manager
	client *holdfast.Client
	lock   string
	api    *apiServerMonitor
	log    logr.Logger
	exit   func(code int)

	composite *compositeLock // nil if options.LeaderElectionID is empty

	readyToCampaign     chan struct{} // closed when the manager starts its leader election
	elected             chan struct{}
	lease               holdfast.Lease // set before elected is closed
	kubernetesLeaseLost atomic.Bool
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

// campaign waits for the lock, and calls onEnd when the term ends. Once a term has started, campaign never returns.
func (m *singleTermManager) campaign(ctx context.Context, onEnd func(term context.Context)) error {
	for ctx.Err() == nil {
		m.api.awaitUsable(ctx)
		attempt, cancelCampaign := context.WithCancelCause(ctx)
		var watching sync.WaitGroup
		watching.Go(func() {
			m.api.awaitOutageRequiringResignation(attempt, m.elected)
			cancelCampaign(errAPIServerUnusable)
		})
		err := m.client.Lead(attempt, m.lock, func(term context.Context, lease holdfast.Lease) error {
			if err := requireOneHolder(m.lock, lease); err != nil {
				return err
			}
			stopRenewing, err := m.holdKubernetesLease(term, lease, cancelCampaign)
			if err != nil {
				return err
			}
			m.log.Info("Started leading", "fencingToken", lease.FencingToken())
			m.lease = lease
			close(m.elected)
			<-term.Done()
			m.log.Info("Stopping leading", "reason", context.Cause(term).Error())
			onEnd(term)
			stopRenewing()
			select {} // Returning would release the lock while the term's goroutines are still running.
		})
		cancelCampaign(nil)
		watching.Wait()
		if !errors.Is(err, errAPIServerUnusable) {
			return err
		}
	}
	return nil
}

// holdKubernetesLease waits until the Kubernetes Lease allows the term to start, and fails if the Holdfast lock is lost
// first, or if this pod may not update the Lease. It then renews the Lease until stop is called. Renewals continue after
// the term ends, because the shutdown can be slow.
func (m *singleTermManager) holdKubernetesLease(term context.Context, lease holdfast.Lease, endTerm context.CancelCauseFunc) (stop func(), err error) {
	if m.composite == nil {
		return func() {}, nil
	}
	if err := cmp.Or(m.composite.acquire(term), context.Cause(term), lease.Check()); err != nil {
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

// exitBeforeValidityEnds waits while the manager shuts down, and exits the process before another pod can lead. It
// exits at the first of these events:
//   - The Holdfast lease is about to expire.
//   - The Kubernetes Lease is lost.
//   - A fixed deadline passes. This applies only if the term has ended without a shutdown signal while the Holdfast
//     lease is still held. The sidecar keeps renewing that lease, so a hung process would keep the lock forever.
func (m *singleTermManager) exitBeforeValidityEnds(processCtx context.Context, cause error) {
	hasExitDeadline := processCtx.Err() == nil && m.lease.Check() == nil
	exitDeadline := time.Now().Add(renewDeadlineSeconds * m.api.timeUnit)
	if errors.Is(cause, errAPIServerUnusable) {
		// Exit after only a short wait, because running reconciliations cannot finish without the API server.
		// Lease-based election would not wait for them either.
		exitDeadline = time.Now().Add(m.api.timeUnit)
	}
	for m.lease.ValidFor() > exitMarginBeforeExpiry && !m.kubernetesLeaseLost.Load() && (!hasExitDeadline || time.Now().Before(exitDeadline)) {
		time.Sleep(validityPollInterval)
	}
	m.log.Error(nil, "Exiting, because the term is over, and the goroutines of this process would work beside the next leader")
	m.exit(1)
}

// A leaseContext is the base context of the manager's runnables. It looks up the Holdfast lease on demand, because some
// runnables start before this process is elected.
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
