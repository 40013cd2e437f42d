package holdfastctrl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

// Durations in seconds, which are multiplied by a time unit that tests can shorten. The poll period, probe timeout and
// renew deadline match controller-runtime's defaults for Lease-based leader election.
const (
	pollPeriodSeconds    = 2
	probeTimeoutSeconds  = 5
	renewDeadlineSeconds = 10

	// leadOutageTimeoutSeconds is the outage timeout of the function Lead. NewManager uses renewDeadlineSeconds.
	leadOutageTimeoutSeconds = 15

	// maxInformerReconnectWaitSeconds limits how long a standby waits after an API server outage before it campaigns
	// again. The wait lets its informers reconnect, and otherwise lasts twice as long as the outage, which covers an
	// informer's backoff. The limit can be short, because watchRetryTransport retries failed watches as soon as the
	// outage ends.
	maxInformerReconnectWaitSeconds = 10

	minErrorLogIntervalSeconds = 30
)

const maxProbeURLs = 3

// An apiServerMonitor probes the API server, so that the lock stays with a pod that can use it. A leader that loses the
// API server also loses a Kubernetes Lease, but it could keep renewing a lock in Redis.
//
// A standby that cannot use the API server does not campaign. A leader that cannot use it therefore resigns if a
// standby is waiting.
type apiServerMonitor struct {
	httpClient *http.Client
	serverURL  *url.URL
	client     *holdfast.Client
	lock       string
	log        logr.Logger
	// timeUnit is one second, except in tests.
	timeUnit time.Duration

	// outageTimeout is how long an API server outage must last before the leader resigns in favor of a standby.
	outageTimeout            time.Duration
	maxInformerReconnectWait time.Duration

	mu            sync.Mutex
	probeURLs     []string      // API server URLs that the controller is authorized to read
	downSince     time.Time     // start of the current outage; zero while the API server is usable
	outageEnded   chan struct{} // closed when the current or most recent outage ends
	errorLoggedAt time.Time
	cachesFreshAt time.Time // when the informers are assumed to have reconnected after an outage
}

func (a *apiServerMonitor) addProbeURL(address string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.probeURLs) < maxProbeURLs && !slices.Contains(a.probeURLs, address) {
		a.probeURLs = append(a.probeURLs, address)
	}
}

// probe checks that the API server is usable by reading an object, which exercises authentication, authorization and
// etcd. One successful URL is enough, because a single resource kind can fail for unrelated reasons. While probeURLs is
// still empty, it reads /readyz instead.
func (a *apiServerMonitor) probe(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeoutSeconds*a.timeUnit)
	defer cancel()
	a.mu.Lock()
	probeURLs := a.probeURLs
	a.mu.Unlock()
	if probeURLs == nil {
		// Accept 403, because a proxy in front of the API server may block this path.
		return a.get(ctx, a.serverURL.JoinPath("readyz").String(), http.StatusForbidden)
	}
	for _, address := range probeURLs {
		if err = a.get(ctx, address, http.StatusOK); err == nil {
			break
		}
	}
	return err
}

func (a *apiServerMonitor) get(ctx context.Context, address string, acceptedStatus int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	if request.URL.Query().Has("limit") {
		request.Header.Set("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1, application/json")
	}
	response, err := a.httpClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	switch response.StatusCode {
	case http.StatusOK, http.StatusNotFound, acceptedStatus:
		return err
	case http.StatusForbidden:
		return fmt.Errorf("GET %s is forbidden; give the pod's ServiceAccount that right", request.URL.Path)
	}
	return fmt.Errorf("GET %s: %s", request.URL.Path, response.Status)
}

// checkUsable probes the API server, records the start or end of an outage, and reports whether the probe succeeded.
func (a *apiServerMonitor) checkUsable(ctx context.Context) bool {
	err := a.probe(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err == nil && !a.downSince.IsZero():
		backOff := min(2*time.Since(a.downSince), a.maxInformerReconnectWait)
		a.downSince, a.cachesFreshAt = time.Time{}, time.Now().Add(backOff)
		a.errorLoggedAt = time.Time{}
		close(a.outageEnded)
		a.log.Info("This pod can use the API server again", "standbyWaits", backOff.Round(time.Second).String())
	case err != nil && a.downSince.IsZero():
		a.downSince, a.outageEnded = time.Now(), make(chan struct{})
	}
	if err != nil && ctx.Err() == nil && time.Since(a.errorLoggedAt) > minErrorLogIntervalSeconds*a.timeUnit {
		a.errorLoggedAt = time.Now()
		a.log.Error(err, "This pod cannot use the API server, so it does not campaign; a leader stays until another pod can take over")
	}
	return err == nil
}

// outageEndedChannel returns a channel that is closed when the current outage ends, or nil if there is no outage.
func (a *apiServerMonitor) outageEndedChannel() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.downSince.IsZero() {
		return nil
	}
	return a.outageEnded
}

// mayStartLeading reports whether this pod may start a term as the leader. That needs a usable API server and fresh
// informer caches, because stale caches may lack the previous leader's changes.
func (a *apiServerMonitor) mayStartLeading(ctx context.Context) bool {
	return a.checkUsable(ctx) && a.hasFreshCaches()
}

func (a *apiServerMonitor) hasFreshCaches() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.downSince.IsZero() && !time.Now().Before(a.cachesFreshAt)
}

// awaitUsable blocks until this pod can use the API server or ctx is cancelled.
func (a *apiServerMonitor) awaitUsable(ctx context.Context) {
	for !a.checkUsable(ctx) && a.sleepPollPeriod(ctx) {
	}
}

// awaitCampaignAllowed blocks until this pod may campaign for the lock or ctx is cancelled.
func (a *apiServerMonitor) awaitCampaignAllowed(ctx context.Context) {
	for !a.hasFreshCaches() && !a.mayStartLeading(ctx) && a.sleepPollPeriod(ctx) {
	}
}

// awaitOutageRequiringResignation blocks until an API server outage requires this pod to resign or to stop campaigning,
// or until ctx is cancelled. The channel leading is closed once this pod is the leader.
func (a *apiServerMonitor) awaitOutageRequiringResignation(ctx context.Context, leading <-chan struct{}) {
	// A standby only campaigns while it can use the API server. But when an outage of all pods ends, a standby may
	// notice that before the leader does. To avoid a needless hand-over, the leader resigns only if its own probe still
	// fails after it has seen a standby.
	sawStandby, hasLoggedRefusal := false, false
	for lastSuccess := time.Now(); a.sleepPollPeriod(ctx); {
		if a.checkUsable(ctx) {
			lastSuccess, sawStandby = time.Now(), false
			continue
		}
		if !isClosed(leading) {
			return
		}
		hasStandby, err := a.client.HasStandby(ctx, a.lock)
		if errors.Is(err, holdfast.ErrRefused) && !hasLoggedRefusal {
			hasLoggedRefusal = true
			a.log.Error(err, "This pod keeps leading, because its sidecar does not report whether another pod can use the API server")
		}
		if ctx.Err() == nil && time.Since(lastSuccess) >= a.outageTimeout && sawStandby && hasStandby {
			a.log.Info("Giving way to a pod that can use the API server")
			return
		}
		sawStandby = hasStandby
	}
}

// sleepPollPeriod waits for one poll period. It returns false if ctx is cancelled first.
func (a *apiServerMonitor) sleepPollPeriod(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pollPeriodSeconds * a.timeUnit):
		return true
	}
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
