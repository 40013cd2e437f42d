package holdfast

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

const (
	requestTimeout = 10 * time.Second
	retryDelay     = 100 * time.Millisecond
)

// transport is shared by all clients, so that creating a Client for each call does not leak connections.
var transport = &http.Transport{MaxIdleConnsPerHost: maxKeysPerPod, IdleConnTimeout: time.Minute, DisableCompression: true}

type request struct {
	method, path string
	body         any
	header       http.Header
}

// A grant is the part of a sidecar response that describes one held key, leadership or shard.
type grant struct {
	FencingToken int64 `json:"fencingToken"`
	ValidForMs   int64 `json:"validForMs"`
	// WaitedMs is how long the request waited in the sidecar. ValidForMs counts from the end of that wait.
	WaitedMs int64 `json:"waitedMs"`
	// HandingOver means that the lock is moving to another pod, so the work must stop.
	HandingOver bool `json:"handingOver"`
	// Ending says why this validity is the last one of a key's lease. It is empty while the lease can be renewed.
	Ending          string `json:"ending"`
	UnhealthyReason string `json:"unhealthy"`
	Slot            int    `json:"slot"`
	Shard           int    `json:"shard"`
	ShardSelector   string `json:"shardSelector"`
}

// noSlot is the value of grant.Slot if the response has no slot, which means that the lock allows only one holder.
const noSlot = -1

// A response is the union of the fields of all sidecar responses that this client reads.
type response struct {
	grant
	LeaseID       string           `json:"leaseId"`
	FencingTokens map[string]int64 `json:"fencingTokens"`
	Mode          string           `json:"mode"`
	PollAfterMs   *int64           `json:"pollAfterMs"`
	ShardCount    int              `json:"of"`
	Shards        []grant          `json:"shards"`
	// LeavingShards are being handed over. They are still renewed while their work stops.
	LeavingShards []grant            `json:"leaving"`
	KeptForMs     int64              `json:"keptForMs"`
	Holder        json.RawMessage    `json:"holder"`
	HasStandby    bool               `json:"hasStandby"`
	Detail        string             `json:"detail"`
	Code          string             `json:"code"`
	Reason        string             `json:"reason"` // in a 410 response, why the lease has ended
	Polls         []*json.RawMessage `json:"polls"`

	HandOverTimeoutMs int64 `json:"handOverTimeoutMs"`
	// IsInMemory is set only by the fake sidecars of holdfasttest.
	IsInMemory bool `json:"inMemory"`

	status int // the HTTP status, or 0 if no response arrived
	// sentAt is the clock.Now value just before the request was sent. Validity is counted from this time.
	sentAt time.Duration
}

// pollAfter returns the delay that the sidecar requests before the next poll or renewal, or 0 if it requests none.
func (r response) pollAfter() time.Duration {
	if r.PollAfterMs == nil {
		return 0
	}
	return time.Duration(*r.PollAfterMs) * time.Millisecond
}

func lockPath(lock string) string {
	return "/v1/locks/" + url.PathEscape(lock)
}

// startRequest sends a request and returns when the response headers have arrived. The caller must close the body.
func (c *Client) startRequest(ctx context.Context, r request) (*http.Response, error) {
	var body []byte
	if r.body != nil {
		body, _ = json.Marshal(r.body) // Strings and numbers cannot fail.
	}
	httpRequest, err := http.NewRequestWithContext(ctx, r.method, c.url+r.path, bytes.NewReader(body))
	if err != nil || httpRequest.URL.Scheme != "http" {
		return nil, fmt.Errorf("%w: the sidecar's URL is %q; write it as http://127.0.0.1:4040", ErrRefused, c.url)
	}
	maps.Copy(httpRequest.Header, r.header)
	if report := supervision.FromContext(ctx); report != nil {
		httpRequest.Header.Set(supervision.Header, report.HeaderValue())
		if report.RunsOnce {
			httpRequest.Header.Set(supervision.OnceHeader, "true")
		}
		if report.LastStartFailed.Load() {
			httpRequest.Header.Set(supervision.StartFailedHeader, "true")
		}
	}
	httpResponse, err := transport.RoundTrip(httpRequest)
	if err != nil && ctx.Err() != nil && !errors.Is(context.Cause(ctx), context.Canceled) {
		return nil, fmt.Errorf("%w at %s; it may lack CPU, see kubectl holdfast why: %v", ErrUnavailable, c.url, err)
	} else if err != nil {
		return nil, fmt.Errorf("%w at %s; does this pod have the label holdfast.dev/inject? %v", ErrUnavailable, c.url, err)
	}
	return httpResponse, nil
}

// send sends a request and parses the response. Retryable failures wrap ErrUnavailable, and permanent ones ErrRefused.
// The statuses 409 and 410 are not errors here, because their meaning depends on the request.
func (c *Client) send(ctx context.Context, r request) (response, error) {
	result := response{sentAt: clock.Now(), Slot: noSlot}
	httpResponse, err := c.startRequest(ctx, r)
	if err != nil {
		return result, err
	}
	defer httpResponse.Body.Close()
	body, err := io.ReadAll(httpResponse.Body)
	if err != nil {
		return result, fmt.Errorf("%w: its response is incomplete: %v", ErrUnavailable, err)
	}
	result.status = httpResponse.StatusCode
	isJSON := len(body) == 0 || json.Unmarshal(body, &result) == nil
	switch status := result.status; {
	case status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout:
		return result, fmt.Errorf("%w: %s", ErrUnavailable, result.Detail)
	case !isJSON:
		return result, fmt.Errorf("%w: the response of %s is not that of a sidecar; check the URL and the lock's name", ErrRefused, c.url)
	case status < 300 || status == http.StatusConflict || status == http.StatusGone:
		return result, nil
	case result.Code == "NoSuchPath":
		return result, fmt.Errorf("%w: the sidecar is too old for this call; upgrade Holdfast, and restart the pod", ErrRefused)
	}
	return result, fmt.Errorf("%w: %s", ErrRefused, result.Detail)
}

func (c *Client) sendWithTimeout(ctx context.Context, timeout time.Duration, r request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.send(ctx, r)
}

// readLockState calls send until the sidecar responds or ctx is cancelled, and checks that the lock has the given mode.
func readLockState(ctx context.Context, lock, mode string, send func() (response, error)) (response, error) {
	for loggedAt := time.Now(); ctx.Err() == nil; sleep(ctx, retryDelay, nil) {
		r, err := send()
		if r.status == http.StatusBadRequest || (err == nil && r.Mode != mode) {
			return r, fmt.Errorf("%w: %s must be a DistributedLock with mode: %s", ErrRefused, lock, mode)
		}
		if !errors.Is(err, ErrUnavailable) {
			return r, err
		}
		if ctx.Err() == nil && time.Since(loggedAt) > requestTimeout {
			loggedAt = time.Now()
			slog.Warn("waiting for the sidecar", "lock", lock, "error", err)
		}
	}
	return response{}, context.Cause(ctx)
}

// streamEvents reads a server-sent event stream until ctx is cancelled, and reconnects after a disconnect as long as
// isWanted returns true. It calls onEvent with the data of each event, and with "" when a connection closes. An open
// stream stays open when isWanted turns false.
func (c *Client) streamEvents(ctx context.Context, events request, isWanted func() bool, onEvent func(data string)) {
	for ; ctx.Err() == nil; sleep(ctx, time.Second, nil) {
		if !isWanted() {
			continue
		}
		if stream, err := c.startRequest(ctx, events); err == nil {
			for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
				if data, isData := strings.CutPrefix(lines.Text(), "data:"); isData {
					onEvent(data)
				}
			}
			stream.Body.Close()
			onEvent("")
		}
	}
}

// sleep waits until the duration has passed, wake is signaled or ctx is cancelled. wake may be nil.
func sleep(ctx context.Context, duration time.Duration, wake wakeSignal) {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}
