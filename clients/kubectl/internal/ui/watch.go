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
	watchTimeout = 30 * time.Second
	// With HTTP/2, client-go has dropped such a connection after 45 s.
	watchDeadline = 50 * time.Second
	// smallestSkew allows for the header Date, which has whole seconds, and for the time that a response needs.
	smallestSkew = 3 * time.Second
	firstPause   = 250 * time.Millisecond
	longestPause = 15 * time.Second
)

// getter is cluster.API.Get.
type getter func(ctx context.Context, target string) (*http.Response, error)

// apiServer lists and watches objects, and learns the API server's time from the responses.
type apiServer struct {
	get  getter
	skew atomic.Int64
}

// resource is a list of the API server. Its selectors may be empty.
type resource struct{ path, labels, fields string }

// failure says why a list or a watch has failed. It has the fields of a Status of Kubernetes.
type failure struct {
	Code    int
	Message string
}

func (f *failure) isForbidden() bool { return f != nil && f.Code == http.StatusForbidden }

// now is the time by the API server's clock, which wrote the times that the page shows.
func (a *apiServer) now() time.Time { return time.Now().Add(time.Duration(a.skew.Load())) }

func (a *apiServer) open(ctx context.Context, of resource, query url.Values) (io.ReadCloser, *failure) {
	for name, selector := range map[string]string{"labelSelector": of.labels, "fieldSelector": of.fields} {
		if selector != "" {
			query.Set(name, selector)
		}
	}
	response, err := a.get(ctx, of.path+"?"+query.Encode())
	if err != nil {
		return nil, unanswered(err)
	} else if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		return nil, refusal(response)
	}
	date, err := http.ParseTime(response.Header.Get("Date"))
	if skew := time.Until(date); err == nil && skew.Abs() > smallestSkew {
		a.skew.Store(int64(skew))
	} else {
		a.skew.Store(0)
	}
	return response.Body, nil
}

func unanswered(err error) *failure {
	if errors.Is(err, context.DeadlineExceeded) {
		return &failure{http.StatusGatewayTimeout, "the API server does not answer"}
	}
	return &failure{http.StatusBadGateway, "the API server does not respond: " + err.Error()}
}

func unreadable(err error) *failure {
	return &failure{http.StatusBadGateway, "the response cannot be read: " + err.Error()}
}

// refusal reads a Status of Kubernetes, or the sentence of a proxy.
func refusal(response *http.Response) *failure {
	body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	var status struct{ Message string }
	if json.Unmarshal(body, &status) != nil {
		status.Message = fmt.Sprintf("%.300s", strings.TrimSpace(string(body)))
	}
	return &failure{response.StatusCode, cmp.Or(status.Message, "status "+strconv.Itoa(response.StatusCode))}
}

func list[T any](ctx context.Context, api *apiServer, of resource) (items []T, version string, _ *failure) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	body, failed := api.open(ctx, of, url.Values{})
	if failed != nil {
		return nil, "", failed
	}
	defer body.Close()
	var all struct {
		Metadata cluster.Metadata
		Items    []T
	}
	if content, err := io.ReadAll(body); err != nil {
		return nil, "", unanswered(err)
	} else if err := json.Unmarshal(content, &all); err != nil {
		return nil, "", unreadable(err)
	}
	return all.Items, all.Metadata.ResourceVersion, nil
}

// A watcher keeps a copy of the objects of one list up to date.
type watcher[T any] struct {
	api      *apiServer
	of       resource
	metadata func(T) cluster.Metadata
	mirror   *mirror[T]
	// update runs a change of the mirror while nobody reads the mirror.
	update func(change func())
	// changed gets a signal after each change of the objects. It may be nil.
	changed chan struct{}
	// version is empty if the next attempt must begin with a list.
	version string
}

// A mirror is the copy that a watcher keeps.
type mirror[T any] struct {
	// byUID is nil until the first list has succeeded.
	byUID  map[string]T
	failed *failure
}

// run tries again after each failure, until ctx ends.
func (w watcher[T]) run(ctx context.Context) {
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, longestPause) {
		began := time.Now()
		if failed := w.attempt(ctx); failed != nil {
			// A list would only add to the load of an API server that is busy or slow.
			if failed.Code != http.StatusTooManyRequests && (time.Since(began) < watchTimeout || failed.Code == http.StatusGone) {
				w.version = ""
			}
			// With Gone, the API server has forgotten the version. That is normal, and a new list repairs it.
			if failed.Code != http.StatusGone {
				w.update(func() { w.mirror.failed = failed })
			}
		}
		// Only attempts that end quickly lengthen the pause.
		if time.Since(began) > 5*time.Second {
			pause = firstPause
		}
		survey.SystemClock{}.Sleep(ctx, pause-rand.N(pause/2))
	}
}

func (w *watcher[T]) attempt(ctx context.Context) *failure {
	if w.version == "" {
		items, version, failed := list[T](ctx, w.api, w.of)
		if failed != nil {
			return failed
		}
		byUID := map[string]T{}
		for _, item := range items {
			byUID[w.metadata(item).UID] = item
		}
		w.version = version
		w.update(func() { w.mirror.byUID = byUID })
		signal(w.changed)
	}
	ctx, cancel := context.WithTimeout(ctx, watchDeadline)
	defer cancel()
	body, failed := w.api.open(ctx, w.of, url.Values{"watch": {"true"}, "allowWatchBookmarks": {"true"},
		"timeoutSeconds": {fmt.Sprint(watchTimeout.Seconds())}, "resourceVersion": {w.version}})
	if failed != nil {
		return failed
	}
	defer body.Close()
	w.update(func() { w.mirror.failed = nil })
	for lines := bufio.NewReader(body); ; {
		line, err := lines.ReadBytes('\n')
		if ctx.Err() != nil {
			return unanswered(ctx.Err())
		} else if err != nil {
			return nil // The next watch resumes after the last whole line, and fails if the API server is gone.
		} else if failed := w.apply(line); failed != nil {
			return failed
		}
	}
}

func (w *watcher[T]) apply(line []byte) *failure {
	var event struct {
		Type   string
		Object json.RawMessage
	}
	if err := json.Unmarshal(line, &event); err != nil {
		return unreadable(err)
	}
	if event.Type == "ERROR" {
		failed := &failure{}
		if err := json.Unmarshal(event.Object, failed); err != nil {
			return unreadable(err)
		}
		return failed
	}
	var object T
	if err := json.Unmarshal(event.Object, &object); err != nil {
		return unreadable(err)
	}
	metadata := w.metadata(object)
	w.version = metadata.ResourceVersion
	switch event.Type {
	case "ADDED", "MODIFIED":
		w.update(func() { w.mirror.byUID[metadata.UID] = object })
	case "DELETED":
		w.update(func() { delete(w.mirror.byUID, metadata.UID) })
	default: // A bookmark has only a version.
		return nil
	}
	signal(w.changed)
	return nil
}
