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

// In seconds. The first three are those of controller-runtime's Lease.
const (
	pollPeriodSeconds    = 2
	probeTimeoutSeconds  = 5
	renewDeadlineSeconds = 10

	// A leader of Lead resigns after the first timeout. With an older sidecar it may lead again, and the timeout doubles.
	initialOutageTimeoutSeconds = 15
	maxOutageTimeoutSeconds     = 120

	// If another pod can work, it takes the lock well within this time.
	resumeWindowSeconds = 10

	// After an outage, an informer waits up to twice as long as that has lasted. The watches of Lead limit it to this time.
	maxInformerBackoffSeconds = 10

	errorLogPeriodSeconds = 30
)

const maxProbeURLs = 3

// An apiServerMonitor keeps the lock with a pod that can use the API server, which a Lease does by its nature. A standby that
// cannot use it does not campaign. So a leader that cannot use it gives way if a standby waits. An older sidecar cannot
// tell that, and its leader always gives way.
type apiServerMonitor struct {
	httpClient *http.Client
	serverURL  *url.URL
	client     *holdfast.Client
	lock       string
	log        logr.Logger
	timeUnit   time.Duration

	initialOutageTimeout, maxInformerBackoff time.Duration

	// Only one of awaitUsable, awaitReturn and awaitOutage runs at a time.
	outageTimeout          time.Duration // until a leader without the API server gives way
	resignedWithoutStandby bool          // without knowing of a standby
	resumeUntil            time.Time

	mu            sync.Mutex
	probeURLs     []string      // URLs that the controller has the right to read
	downSince     time.Time     // zero while it is usable
	recovered     chan struct{} // closed at the end of the present or the last outage
	errorLoggedAt time.Time
	cachesFreshAt time.Time // when the informers have connected again
}

func (a *apiServerMonitor) addProbeURL(address string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.probeURLs) < maxProbeURLs && !slices.Contains(a.probeURLs, address) {
		a.probeURLs = append(a.probeURLs, address)
	}
}

// probe reads an object, which needs credentials, rights and etcd. One success is enough, because a single kind can fail
// for reasons of its own.
func (a *apiServerMonitor) probe(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeoutSeconds*a.timeUnit)
	defer cancel()
	a.mu.Lock()
	probeURLs := a.probeURLs
	a.mu.Unlock()
	if probeURLs == nil {
		return a.get(ctx, a.serverURL.JoinPath("readyz").String(), http.StatusForbidden) // A proxy may hide that path.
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

func (a *apiServerMonitor) checkUsable(ctx context.Context) bool {
	err := a.probe(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err == nil && !a.downSince.IsZero():
		backOff := min(2*time.Since(a.downSince), a.maxInformerBackoff)
		a.downSince, a.cachesFreshAt = time.Time{}, time.Now().Add(backOff)
		a.errorLoggedAt = time.Time{}
		close(a.recovered)
		a.log.Info("This pod can use the API server again", "standbyWaits", backOff.Round(time.Second).String())
	case err != nil && a.downSince.IsZero():
		a.downSince, a.recovered = time.Now(), make(chan struct{})
	}
	if err != nil && ctx.Err() == nil && time.Since(a.errorLoggedAt) > errorLogPeriodSeconds*a.timeUnit {
		a.errorLoggedAt = time.Now()
		a.log.Error(err, "This pod cannot use the API server, so it does not campaign; a leader stays until another pod can take over")
	}
	return err == nil
}

// recoverySignal is nil while the API server is usable.
func (a *apiServerMonitor) recoverySignal() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.downSince.IsZero() {
		return nil
	}
	return a.recovered
}

// allowsTerm refuses a pod whose caches may have missed what the last leader has done.
func (a *apiServerMonitor) allowsTerm(ctx context.Context) bool {
	return a.isInResumeWindow() || (a.checkUsable(ctx) && a.hasFreshCaches())
}

func (a *apiServerMonitor) hasFreshCaches() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.downSince.IsZero() && !time.Now().Before(a.cachesFreshAt)
}

func (a *apiServerMonitor) isInResumeWindow() bool { return time.Now().Before(a.resumeUntil) }

// awaitUsable returns when this pod can use the API server, or ctx has ended.
func (a *apiServerMonitor) awaitUsable(ctx context.Context) {
	for !a.checkUsable(ctx) && a.sleepPollPeriod(ctx) {
	}
}

// awaitCampaignAllowed returns when this pod may campaign, or ctx has ended.
func (a *apiServerMonitor) awaitCampaignAllowed(ctx context.Context) {
	a.resumeUntil = time.Time{}
	if a.resignedWithoutStandby {
		a.resignedWithoutStandby, a.resumeUntil = false, time.Now().Add(resumeWindowSeconds*a.timeUnit)
	}
	for !a.hasFreshCaches() && !a.allowsTerm(ctx) && a.sleepPollPeriod(ctx) {
	}
}

// awaitOutage returns when this pod must give way or stop campaigning, or ctx has ended.
func (a *apiServerMonitor) awaitOutage(ctx context.Context, leading <-chan struct{}) {
	// At the end of an outage of all pods, a standby may notice that first. So a probe must fail after a standby was seen.
	sawStandby := false
	for lastSuccess := time.Now(); a.sleepPollPeriod(ctx); {
		if a.checkUsable(ctx) {
			lastSuccess, a.outageTimeout, sawStandby = time.Now(), a.initialOutageTimeout, false
			continue
		}
		if !isClosed(leading) {
			if a.isInResumeWindow() {
				continue
			}
			return
		}
		hasStandby, err := a.client.HasStandby(ctx, a.lock)
		isTimedOut := ctx.Err() == nil && time.Since(lastSuccess) >= a.outageTimeout
		if isTimedOut && errors.Is(err, holdfast.ErrRefused) {
			a.log.Info("Giving way, because this sidecar is too old to tell whether another pod can use the API server")
			a.resignedWithoutStandby, a.outageTimeout = true, min(2*a.outageTimeout, maxOutageTimeoutSeconds*a.timeUnit)
			return
		} else if isTimedOut && sawStandby && hasStandby {
			a.log.Info("Giving way to a pod that can use the API server")
			return
		}
		sawStandby = hasStandby
	}
}

// sleepPollPeriod reports false if ctx has ended.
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
