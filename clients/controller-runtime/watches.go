package holdfastctrl

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// watchRetryTransport is the transport of a manager that outlives an outage of the API server. A watch that fails in the outage waits
// for its end. An informer would otherwise back off for up to a minute, and as long again before it lists, so a leader
// would miss changes and a standby could not lead.
type watchRetryTransport struct {
	next          http.RoundTripper
	api           *apiServerMonitor
	onWatchOpened func(watch url.URL)
}

func installWatchRetryTransport(client *http.Client, api *apiServerMonitor, onWatchOpened func(watch url.URL)) {
	client.Transport = watchRetryTransport{cmp.Or(client.Transport, http.DefaultTransport), api, onWatchOpened}
}

func (w watchRetryTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(request)
	if request.URL.Query().Get("watch") != "true" {
		return response, err
	}
	if err == nil && response.StatusCode == http.StatusOK {
		w.onWatchOpened(*request.URL)
	} else if recovered := w.api.recoverySignal(); recovered != nil {
		if err == nil {
			_ = response.Body.Close()
		}
		select {
		case <-recovered:
			return w.next.RoundTrip(request)
		case <-request.Context().Done():
			return nil, request.Context().Err()
		}
	}
	return response, err
}

// WrappedRoundTripper lets client-go close idle connections.
func (w watchRetryTransport) WrappedRoundTripper() http.RoundTripper { return w.next }

// probeURLForWatch drops the selectors, for which the API server would search. Only a name stays, because a role may need it.
func probeURLForWatch(watch url.URL) string {
	query := url.Values{"limit": {"1"}}
	if fields := watch.Query().Get("fieldSelector"); strings.Contains(fields, "metadata.name=") {
		query.Set("fieldSelector", fields)
	}
	watch.RawQuery = query.Encode()
	return watch.String()
}
