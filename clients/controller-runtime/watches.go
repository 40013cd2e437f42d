package holdfastctrl

import (
	"net/http"
	"net/url"
	"strings"
)

// watches is the transport of a manager whose standbys keep their caches filled. Each watch shows a kind that the
// controller may read. A watch that fails in an outage waits for its end, because an informer would back off for up to a
// minute, and the standby could not lead meanwhile.
type watches struct {
	next http.RoundTripper
	api  *apiServer
}

func (w watches) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(request)
	if request.URL.Query().Get("watch") != "true" {
		return response, err
	}
	if err == nil && response.StatusCode == http.StatusOK {
		w.api.addProbe(firstObject(*request.URL))
	} else if end := w.api.outageEnd(); end != nil {
		if err == nil {
			_ = response.Body.Close()
		}
		select {
		case <-end:
			return w.next.RoundTrip(request)
		case <-request.Context().Done():
			return nil, request.Context().Err()
		}
	}
	return response, err
}

// WrappedRoundTripper lets client-go close idle connections.
func (w watches) WrappedRoundTripper() http.RoundTripper { return w.next }

// firstObject drops the selectors, for which the API server would search. Only a name stays, because a role may need it.
func firstObject(watch url.URL) string {
	query := url.Values{"limit": {"1"}}
	if fields := watch.Query().Get("fieldSelector"); strings.Contains(fields, "metadata.name=") {
		query.Set("fieldSelector", fields)
	}
	watch.RawQuery = query.Encode()
	return watch.String()
}
