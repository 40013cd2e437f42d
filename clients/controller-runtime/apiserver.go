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
	pollPeriod     = 2
	requestTimeout = 5
	renewDeadline  = 10

	// A leader of Lead resigns after the first timeout. With an older sidecar it may lead again, and the timeout doubles.
	firstTimeout   = 15
	longestTimeout = 120

	// If another pod can work, it takes the lock well within this time.
	resumeWithin = 10

	// After an outage, an informer waits up to twice as long as that has lasted. The watches of Lead limit it to this time.
	longestBackOff = 10

	logPeriod = 30
)

const mostProbes = 3

// An apiServer keeps the lock with a pod that can use the API server, which a Lease does by its nature. A standby that
// cannot use it does not campaign. So a leader that cannot use it gives way if a standby waits. An older sidecar cannot
// tell that, and its leader always gives way.
type apiServer struct {
	http   *http.Client
	server *url.URL
	client *holdfast.Client
	lock   string
	log    logr.Logger
	second time.Duration

	firstTimeout, longestBackOff time.Duration

	// Only one of awaitUsable, awaitReturn and awaitOutage runs at a time.
	timeout     time.Duration // until a leader without the API server gives way
	hasResigned bool          // without knowing of a standby
	resumeUntil time.Time

	mu        sync.Mutex
	probes    []string      // URLs that the controller has the right to read
	downSince time.Time     // zero while it is usable
	returned  chan struct{} // closed at the end of the present or the last outage
	loggedAt  time.Time
	currentAt time.Time // when the informers have connected again
}

func (a *apiServer) addProbe(address string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.probes) < mostProbes && !slices.Contains(a.probes, address) {
		a.probes = append(a.probes, address)
	}
}

// probe reads an object, which needs credentials, rights and etcd. One success is enough, because a single kind can fail
// for reasons of its own.
func (a *apiServer) probe(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout*a.second)
	defer cancel()
	a.mu.Lock()
	probes := a.probes
	a.mu.Unlock()
	if probes == nil {
		return a.get(ctx, a.server.JoinPath("readyz").String(), http.StatusForbidden) // A proxy may hide that path.
	}
	for _, address := range probes {
		if err = a.get(ctx, address, http.StatusOK); err == nil {
			break
		}
	}
	return err
}

func (a *apiServer) get(ctx context.Context, address string, acceptedStatus int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	if request.URL.Query().Has("limit") {
		request.Header.Set("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1, application/json")
	}
	response, err := a.http.Do(request)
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

func (a *apiServer) isUsable(ctx context.Context) bool {
	err := a.probe(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err == nil && !a.downSince.IsZero():
		backOff := min(2*time.Since(a.downSince), a.longestBackOff)
		a.downSince, a.currentAt = time.Time{}, time.Now().Add(backOff)
		a.loggedAt = time.Time{}
		close(a.returned)
		a.log.Info("This pod can use the API server again", "standbyWaits", backOff.Round(time.Second).String())
	case err != nil && a.downSince.IsZero():
		a.downSince, a.returned = time.Now(), make(chan struct{})
	}
	if err != nil && ctx.Err() == nil && time.Since(a.loggedAt) > logPeriod*a.second {
		a.loggedAt = time.Now()
		a.log.Error(err, "This pod cannot use the API server, so it does not campaign; a leader stays until another pod can take over")
	}
	return err == nil
}

// outageEnd is nil while the API server is usable.
func (a *apiServer) outageEnd() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.downSince.IsZero() {
		return nil
	}
	return a.returned
}

// allowsTerm refuses a pod whose caches may have missed what the last leader has done.
func (a *apiServer) allowsTerm(ctx context.Context) bool {
	return a.mayResume() || (a.isUsable(ctx) && a.hasCurrentCaches())
}

func (a *apiServer) hasCurrentCaches() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.downSince.IsZero() && !time.Now().Before(a.currentAt)
}

func (a *apiServer) mayResume() bool { return time.Now().Before(a.resumeUntil) }

// awaitUsable returns when this pod can use the API server, or ctx has ended.
func (a *apiServer) awaitUsable(ctx context.Context) {
	for !a.isUsable(ctx) && a.sleep(ctx) {
	}
}

// awaitReturn returns when this pod may campaign, or ctx has ended.
func (a *apiServer) awaitReturn(ctx context.Context) {
	a.resumeUntil = time.Time{}
	if a.hasResigned {
		a.hasResigned, a.resumeUntil = false, time.Now().Add(resumeWithin*a.second)
	}
	for !a.hasCurrentCaches() && !a.allowsTerm(ctx) && a.sleep(ctx) {
	}
}

// awaitOutage returns when this pod must give way or stop campaigning, or ctx has ended.
func (a *apiServer) awaitOutage(ctx context.Context, leading <-chan struct{}) {
	// At the end of an outage of all pods, a standby may notice that first. So a probe must fail after a standby was seen.
	sawStandby := false
	for lastUse := time.Now(); a.sleep(ctx); {
		if a.isUsable(ctx) {
			lastUse, a.timeout, sawStandby = time.Now(), a.firstTimeout, false
			continue
		}
		if !isClosed(leading) {
			if a.mayResume() {
				continue
			}
			return
		}
		hasStandby, err := a.client.HasStandby(ctx, a.lock)
		isDue := ctx.Err() == nil && time.Since(lastUse) >= a.timeout
		if isDue && errors.Is(err, holdfast.ErrRefused) {
			a.log.Info("Giving way, because this sidecar is too old to tell whether another pod can use the API server")
			a.hasResigned, a.timeout = true, min(2*a.timeout, longestTimeout*a.second)
			return
		} else if isDue && sawStandby && hasStandby {
			a.log.Info("Giving way to a pod that can use the API server")
			return
		}
		sawStandby = hasStandby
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

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
