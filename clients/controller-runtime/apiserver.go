package holdfastctrl

import (
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// In seconds. The first three are those of controller-runtime's Lease.
const (
	pollPeriod     = 2
	requestTimeout = 5
	firstTimeout   = 15
	longestTimeout = 120

	// If another pod can work, it takes the lock well within this time.
	resumeWithin = 10

	// After an outage, an informer waits up to twice as long as that has lasted, and at most this long.
	longestBackOff = 60
)

// An apiServer keeps the lock with a pod that reaches the API server, which a Lease does by its nature. A standby
// without the API server does not campaign. A leader cannot know whether the others have lost it too. So it resigns from
// time to time, and leads again if no other pod takes the lock.
type apiServer struct {
	client rest.Interface
	log    logr.Logger
	second time.Duration

	// Only one of awaitReturn and awaitOutage runs at a time.
	timeout     time.Duration // until a leader without the API server resigns
	hasResigned bool
	resumeUntil time.Time

	mu        sync.Mutex
	downSince time.Time // zero while it responds
	currentAt time.Time // when the informers have connected again
}

func newAPIServer(mgr manager.Manager, log logr.Logger, second time.Duration) (*apiServer, error) {
	client, err := discovery.NewDiscoveryClientForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return nil, err
	}
	return &apiServer{client: client.RESTClient(), log: log, second: second, timeout: firstTimeout * second}, nil
}

// responds asks for the version, which needs neither rights nor etcd.
func (a *apiServer) responds(ctx context.Context) bool {
	request, cancel := context.WithTimeout(ctx, requestTimeout*a.second)
	defer cancel()
	err := a.client.Get().AbsPath("/version").MaxRetries(0).Do(request).Error()
	isUp := err == nil || apierrors.IsForbidden(err) || apierrors.IsTooManyRequests(err)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case isUp && !a.downSince.IsZero():
		backOff := min(2*time.Since(a.downSince), longestBackOff*a.second)
		a.downSince, a.currentAt = time.Time{}, time.Now().Add(backOff)
		a.log.Info("The API server responds again", "standbyWaits", backOff.Round(time.Second).String())
	case !isUp && a.downSince.IsZero():
		a.downSince = time.Now()
		a.log.Error(err, "The API server does not respond, so pods that reach it go first")
	}
	return isUp
}

// allowsTerm refuses a pod whose caches may have missed what the last leader has done.
func (a *apiServer) allowsTerm(ctx context.Context) bool {
	return a.mayResume() || (a.responds(ctx) && a.hasCurrentCaches())
}

func (a *apiServer) hasCurrentCaches() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.downSince.IsZero() && !time.Now().Before(a.currentAt)
}

func (a *apiServer) mayResume() bool { return time.Now().Before(a.resumeUntil) }

// awaitReturn returns when this pod may campaign, or ctx has ended.
func (a *apiServer) awaitReturn(ctx context.Context) {
	a.resumeUntil = time.Time{}
	if a.hasResigned {
		a.hasResigned, a.resumeUntil = false, time.Now().Add(resumeWithin*a.second)
	}
	for !a.hasCurrentCaches() && !a.allowsTerm(ctx) && a.sleep(ctx) {
	}
}

// awaitOutage returns when this pod must resign or stop campaigning, or ctx has ended.
func (a *apiServer) awaitOutage(ctx context.Context, leading <-chan struct{}) {
	for lastResponse := time.Now(); a.sleep(ctx); {
		if a.responds(ctx) {
			lastResponse, a.timeout = time.Now(), firstTimeout*a.second
			continue
		}
		select {
		case <-leading:
			if ctx.Err() == nil && time.Since(lastResponse) >= a.timeout {
				a.log.Info("Resigning for a pod that reaches the API server; without one, this pod leads again")
				a.hasResigned, a.timeout = true, min(2*a.timeout, longestTimeout*a.second)
				return
			}
		default:
			if !a.mayResume() {
				return
			}
		}
	}
}

// sleep reports false if ctx has ended.
func (a *apiServer) sleep(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pollPeriod * a.second):
		return true
	}
}
