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
	// HTTP/1.1 has no ping, so a watch that the API server has not ended in time shows a dead connection.
	watchServerTimeout = 30 * time.Second
	// With HTTP/2, client-go has dropped such a connection after 45 s.
	watchClientTimeout = 50 * time.Second
	// minClockSkew allows for the header Date, which has whole seconds, and for the time that a response needs.
	minClockSkew  = 3 * time.Second
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = 15 * time.Second
)

// getStreamFunc is cluster.API.Get.
type getStreamFunc func(ctx context.Context, target string) (*http.Response, error)

// apiClient lists and watches objects, and learns the API server's time from the responses.
type apiClient struct {
	get            getStreamFunc
	clockSkewNanos atomic.Int64
}

// listTarget is a list of the API server. Its selectors may be empty.
type listTarget struct{ path, labels, fields string }

// apiFailure says why a list or a watch has failed. It has the fields of a Status of Kubernetes.
type apiFailure struct {
	Code    int
	Message string
}

func (f *apiFailure) isForbidden() bool { return f != nil && f.Code == http.StatusForbidden }

// serverTime is the time by the API server's clock, which wrote the times that the page shows.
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
	if skew := time.Until(date); err == nil && skew.Abs() > minClockSkew {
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

// failureFromResponse reads a Status of Kubernetes, or the sentence of a proxy.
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

// A watcher keeps a copy of the objects of one list up to date.
type watcher[T any] struct {
	api      *apiClient
	target   listTarget
	metadata func(T) cluster.Metadata
	cache    *objectCache[T]
	// update runs a change of the mirror while nobody reads the mirror.
	update func(change func())
	// changed gets a signal after each change of the objects. It may be nil.
	changed chan struct{}
	// resourceVersion is empty if the next attempt must begin with a list.
	resourceVersion string
}

// A objectCache is the copy that a watcher keeps.
type objectCache[T any] struct {
	// byUID is nil until the first list has succeeded.
	byUID       map[string]T
	lastFailure *apiFailure
}

// run tries again after each failure, until ctx ends.
func (w watcher[T]) run(ctx context.Context) {
	for delay := minRetryDelay; ctx.Err() == nil; delay = min(2*delay, maxRetryDelay) {
		began := time.Now()
		if failed := w.listAndWatch(ctx); failed != nil {
			// A list would only add to the load of an API server that is busy or slow.
			if failed.Code != http.StatusTooManyRequests && (time.Since(began) < watchServerTimeout || failed.Code == http.StatusGone) {
				w.resourceVersion = ""
			}
			// With Gone, the API server has forgotten the version. That is normal, and a new list repairs it.
			if failed.Code != http.StatusGone {
				w.update(func() { w.cache.lastFailure = failed })
			}
		}
		// Only attempts that end quickly lengthen the pause.
		if time.Since(began) > 5*time.Second {
			delay = minRetryDelay
		}
		survey.SystemClock{}.Sleep(ctx, delay-rand.N(delay/2))
	}
}

func (w *watcher[T]) listAndWatch(ctx context.Context) *apiFailure {
	if w.resourceVersion == "" {
		items, version, failed := list[T](ctx, w.api, w.target)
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
			return nil // The next watch resumes after the last whole line, and fails if the API server is gone.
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
	default: // A bookmark has only a version.
		return nil
	}
	trySignal(w.changed)
	return nil
}
