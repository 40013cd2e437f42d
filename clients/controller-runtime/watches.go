package holdfastctrl

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// A watchRetryTransport is an http.RoundTripper that holds back a watch request that fails during an API server outage,
// and retries it when the outage ends. Otherwise the informer would back off for up to a minute, and then wait up to
// another minute before it lists the objects again. Meanwhile a leader would miss changes, and a standby could not
// lead.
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
	} else if recovered := w.api.outageEndedChannel(); recovered != nil {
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

// probeURLForWatch converts a watch URL to a cheap list request for one object. It drops the selectors, which would
// make the API server scan objects. A selector on metadata.name is kept, because an RBAC role may only allow that name.
func probeURLForWatch(watch url.URL) string {
	query := url.Values{"limit": {"1"}}
	if fields := watch.Query().Get("fieldSelector"); strings.Contains(fields, "metadata.name=") {
		query.Set("fieldSelector", fields)
	}
	watch.RawQuery = query.Encode()
	return watch.String()
}
