package ui

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	listTimeout = 30 * time.Second
	// watchServerTimeout is the time after which the API server should close a watch. It is short, because that end is
	// the only sign of life of a quiet watch. The next watch resumes without a list.
	watchServerTimeout = 6 * time.Second
	// watchClientTimeout is when the client gives up on a watch. It limits how long the page says "live" while the API
	// server hangs, or the connection is dead.
	watchClientTimeout = 12 * time.Second
	// minCorrectedClockSkew is the smallest clock difference to the API server that is corrected. Less may be due to
	// the response's latency, or to the Date header's resolution of one second.
	minCorrectedClockSkew = 3 * time.Second
	minRetryDelay         = 250 * time.Millisecond
	maxRetryDelay         = 15 * time.Second
)

// A getStreamFunc sends a GET request for an API server path with an optional query, and returns the streaming
// response. cluster.API.GetStream implements it.
type getStreamFunc func(ctx context.Context, target string) (*http.Response, error)

// apiClient sends list and watch requests, and estimates the API server's clock from the responses' Date header.
type apiClient struct {
	get            getStreamFunc
	clockSkewNanos atomic.Int64
}

// listTarget is the API path to list or watch, with optional label and field selectors.
type listTarget struct{ path, labels, fields string }

// apiFailure says why a list or a watch has failed. Its fields are those of a Kubernetes Status.
type apiFailure struct {
	Code    int
	Message string
}

func (f *apiFailure) isForbidden() bool { return f != nil && f.Code == http.StatusForbidden }

// serverTime returns the current time by the API server's clock, which wrote the timestamps that the page shows.
func (a *apiClient) serverTime() time.Time {
	return time.Now().Add(time.Duration(a.clockSkewNanos.Load()))
}

func (a *apiClient) open(ctx context.Context, target listTarget, query url.Values) (io.ReadCloser, *apiFailure) {
	for name, selector := range map[string]string{"labelSelector": target.labels, "fieldSelector": target.fields} {
		if selector != "" {
			query.Set(name, selector)
		}
	}
	response, err := a.get(ctx, target.path+"?"+query.Encode())
	if err != nil {
		return nil, transportFailure(err)
	} else if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		return nil, failureFromResponse(response)
	}
	date, err := http.ParseTime(response.Header.Get("Date"))
	if skew := time.Until(date); err == nil && skew.Abs() > minCorrectedClockSkew {
		a.clockSkewNanos.Store(int64(skew))
	} else {
		a.clockSkewNanos.Store(0)
	}
	return response.Body, nil
}

func transportFailure(err error) *apiFailure {
	if errors.Is(err, context.DeadlineExceeded) {
		return &apiFailure{http.StatusGatewayTimeout, "the API server does not answer"}
	}
	return &apiFailure{http.StatusBadGateway, "the API server does not respond: " + err.Error()}
}

func decodeFailure(err error) *apiFailure {
	return &apiFailure{http.StatusBadGateway, "the response cannot be read: " + err.Error()}
}

// failureFromResponse parses an error response, which is a Kubernetes Status or a proxy's plain text.
func failureFromResponse(response *http.Response) *apiFailure {
	body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	var status struct{ Message string }
	if json.Unmarshal(body, &status) != nil {
		status.Message = fmt.Sprintf("%.300s", strings.TrimSpace(string(body)))
	}
	return &apiFailure{response.StatusCode, cmp.Or(status.Message, "status "+strconv.Itoa(response.StatusCode))}
}

func list[T any](ctx context.Context, api *apiClient, target listTarget) (items []T, version string, _ *apiFailure) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	body, failed := api.open(ctx, target, url.Values{})
	if failed != nil {
		return nil, "", failed
	}
	defer body.Close()
	var all struct {
		Metadata cluster.Metadata
		Items    []T
	}
	if content, err := io.ReadAll(body); err != nil {
		return nil, "", transportFailure(err)
	} else if err := json.Unmarshal(content, &all); err != nil {
		return nil, "", decodeFailure(err)
	}
	return all.Items, all.Metadata.ResourceVersion, nil
}

// A watcher keeps an objectCache up to date by listing and watching one resource, like an informer.
type watcher[T any] struct {
	api      *apiClient
	target   listTarget
	metadata func(T) cluster.Metadata
	cache    *objectCache[T]
	// update applies a change to the cache under the mutex of its readers.
	update func(change func())
	// changed is signaled after each change of the objects. It may be nil.
	changed chan struct{}
	// resourceVersion is where the next watch resumes. It is empty if the next attempt must list first.
	resourceVersion string
}

// An objectCache is a watcher's local copy of the objects, with its last failure.
type objectCache[T any] struct {
	// byUID is nil until the first list has succeeded.
	byUID       map[string]T
	lastFailure *apiFailure
}

// run lists and watches until ctx is done, and retries failures with exponential backoff.
func (w watcher[T]) run(ctx context.Context) {
	for delay := minRetryDelay; ctx.Err() == nil; delay = min(2*delay, maxRetryDelay) {
		began := time.Now()
		if failed := w.listAndWatch(ctx); failed != nil {
			// Make the next attempt start with a full list. Skip that if the API server is throttling or slow, because
			// a list would only add to its load.
			if failed.Code != http.StatusTooManyRequests && (time.Since(began) < watchServerTimeout || failed.Code == http.StatusGone) {
				w.resourceVersion = ""
			}
			// 410 Gone means that the resource version has expired. That is normal, and the next list repairs it.
			if failed.Code != http.StatusGone {
				w.update(func() { w.cache.lastFailure = failed })
			}
		}
		// Reset the backoff after an attempt that lasted for a while.
		if time.Since(began) > 5*time.Second {
			delay = minRetryDelay
		}
		survey.SystemClock{}.Sleep(ctx, delay-rand.N(delay/2))
	}
}

func (w *watcher[T]) listAndWatch(ctx context.Context) *apiFailure {
	if w.resourceVersion == "" {
		// A list may take longer than a watch, but the page must not say "live" meanwhile.
		overdue := time.AfterFunc(watchClientTimeout, func() {
			w.update(func() { w.cache.lastFailure = transportFailure(context.DeadlineExceeded) })
		})
		items, version, failed := list[T](ctx, w.api, w.target)
		overdue.Stop()
		if failed != nil {
			return failed
		}
		byUID := map[string]T{}
		for _, item := range items {
			byUID[w.metadata(item).UID] = item
		}
		w.resourceVersion = version
		w.update(func() { w.cache.byUID = byUID })
		trySignal(w.changed)
	}
	ctx, cancel := context.WithTimeout(ctx, watchClientTimeout)
	defer cancel()
	body, failed := w.api.open(ctx, w.target, url.Values{"watch": {"true"}, "allowWatchBookmarks": {"true"},
		"timeoutSeconds": {fmt.Sprint(watchServerTimeout.Seconds())}, "resourceVersion": {w.resourceVersion}})
	if failed != nil {
		return failed
	}
	defer body.Close()
	w.update(func() { w.cache.lastFailure = nil })
	for lines := bufio.NewReader(body); ; {
		line, err := lines.ReadBytes('\n')
		if ctx.Err() != nil {
			return transportFailure(ctx.Err())
		} else if err != nil {
			return nil // The next watch resumes after the last complete line, and fails if the API server is down.
		} else if failed := w.applyEvent(line); failed != nil {
			return failed
		}
	}
}

func (w *watcher[T]) applyEvent(line []byte) *apiFailure {
	var event struct {
		Type   string
		Object json.RawMessage
	}
	if err := json.Unmarshal(line, &event); err != nil {
		return decodeFailure(err)
	}
	if event.Type == "ERROR" {
		failed := &apiFailure{}
		if err := json.Unmarshal(event.Object, failed); err != nil {
			return decodeFailure(err)
		}
		return failed
	}
	var object T
	if err := json.Unmarshal(event.Object, &object); err != nil {
		return decodeFailure(err)
	}
	metadata := w.metadata(object)
	w.resourceVersion = metadata.ResourceVersion
	switch event.Type {
	case "ADDED", "MODIFIED":
		w.update(func() { w.cache.byUID[metadata.UID] = object })
	case "DELETED":
		w.update(func() { delete(w.cache.byUID, metadata.UID) })
	default: // A bookmark only advances the resource version.
		return nil
	}
	trySignal(w.changed)
	return nil
}
