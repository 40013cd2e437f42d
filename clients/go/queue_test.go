package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

// TestQueueCases runs the cases that all clients share. clients/conformance/README.md describes their syntax.
func TestQueueCases(t *testing.T) {
	text, err := os.ReadFile("../conformance/queue-cases.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range strings.Split(string(text), "\n== ")[1:] {
		lines := strings.Split(each, "\n")
		t.Run(lines[0], func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runQueueCase(t, lines[1:]) })
		})
	}
}

var (
	stepPattern  = regexp.MustCompile(`^(?:\[(.*)\])? *([a-z].*?) *(?:-> (.*))?$`)
	rangePattern = regexp.MustCompile(`^(.*?)(\d+)\.\.(\d+)$`)
)

func runQueueCase(t *testing.T, steps []string) {
	s := newQueueScenario(t)
	defer s.end()
	for _, line := range steps {
		step := stepPattern.FindStringSubmatch(line)
		if step == nil || (step[1] != "" && !strings.Contains(step[1], "go")) {
			continue
		}
		var want []string
		for event := range strings.SplitSeq(step[3], "; ") {
			if calls, what, ok := strings.Cut(event, " "); ok {
				for _, call := range expandRanges(calls) {
					want = append(want, call+" "+what)
				}
			}
		}
		words := strings.Fields(step[2])
		for _, target := range expandRanges(words[1]) {
			s.perform(words[0], target, words[2:])
			synctest.Wait()
		}
		slices.Sort(want)
		if got := s.takeEvents(); !slices.Equal(got, want) {
			t.Fatalf("%s\ngot %q", line, got)
		}
	}
}

func expandRanges(list string) (names []string) {
	for item := range strings.SplitSeq(list, ",") {
		match := rangePattern.FindStringSubmatch(item)
		if match == nil {
			names = append(names, item)
			continue
		}
		from, _ := strconv.Atoi(match[2])
		to, _ := strconv.Atoi(match[3])
		for i := from; i <= to; i++ {
			names = append(names, match[1]+strconv.Itoa(i))
		}
	}
	return names
}

// A queueScenario performs the actions of one case, and is the fake sidecar of its client.
type queueScenario struct {
	t      *testing.T
	client *Client
	calls  map[string]*scenarioCall
	ended  chan struct{}

	mu               sync.Mutex
	events           []string
	callsByRequestID map[string]*scenarioCall
}

type scenarioCall struct {
	name      string
	cancel    context.CancelFunc
	responses chan *http.Response
	nested    chan func(context.Context) // The work runs these, and returns when the channel is closed.
}

type scenarioCallKey struct{}

func newQueueScenario(t *testing.T) *queueScenario {
	s := &queueScenario{
		t:                t,
		client:           NewAt("http://sidecar.invalid"),
		calls:            map[string]*scenarioCall{},
		ended:            make(chan struct{}),
		callsByRequestID: map[string]*scenarioCall{},
	}
	useFakeClockAndSidecar(t, s)
	return s
}

// useFakeClockAndSidecar must be called inside synctest.Test.
func useFakeClockAndSidecar(t *testing.T, sidecar http.RoundTripper) {
	realNow, realTransport := clock.Now, transport
	t.Cleanup(func() { clock.Now, transport = realNow, realTransport })
	origin := time.Now().Add(-time.Hour)
	clock.Now = func() time.Duration { return time.Since(origin) }
	transport = &http.Transport{}
	transport.RegisterProtocol("http", sidecar)
}

func (s *queueScenario) perform(action, target string, args []string) {
	switch action {
	case "advance":
		time.Sleep(milliseconds(target))
	case "acquire", "acquire-all", "try":
		s.start(action, target, args)
	case "release":
		close(s.calls[target].nested)
	case "cancel":
		s.calls[target].cancel()
	default:
		select {
		case s.calls[target].responses <- scenarioResponse(action, target):
		default:
			s.t.Fatalf("%s has no request in flight", target)
		}
	}
}

func milliseconds(digits string) time.Duration {
	count, _ := strconv.Atoi(digits)
	return time.Duration(count) * time.Millisecond
}

func scenarioResponse(action, leaseID string) *http.Response {
	r := map[string]struct {
		status int
		body   string
	}{
		"grant":          {http.StatusOK, fmt.Sprintf(`{"leaseId": %q, "validForMs": 3600000}`, leaseID)},
		"refuse":         {http.StatusConflict, `{"holder": {"pod": "other"}}`},
		"fail":           {http.StatusServiceUnavailable, `{}`},
		"confirm-cancel": {http.StatusNoContent, ``},
	}[action]
	return &http.Response{StatusCode: r.status, Body: io.NopCloser(strings.NewReader(r.body))}
}

func (s *queueScenario) start(action, name string, args []string) {
	cancelled, cancel := context.WithCancel(s.t.Context())
	call := &scenarioCall{name, cancel, make(chan *http.Response), make(chan func(context.Context))}
	s.calls[name] = call
	keys := expandRanges(strings.ReplaceAll(args[0], "$", name))
	work := func(ctx context.Context, _ Lease) error {
		s.record(name, "acquired")
		for {
			select {
			case nested, isOpen := <-call.nested:
				if !isOpen {
					return nil
				}
				nested(ctx)
			case <-s.ended:
				return nil
			}
		}
	}
	run := func(ctx context.Context) {
		ctx, cancel := context.WithCancelCause(context.WithValue(ctx, scenarioCallKey{}, call))
		// As in an errgroup, the cause is the error of another call.
		context.AfterFunc(cancelled, func() { cancel(errors.Join(context.Canceled, ErrUnavailable)) })
		var err error
		switch action {
		case "try":
			err = s.client.TryWithKey(ctx, "lock", keys[0], work)
		case "acquire":
			err = s.client.WithKey(ctx, "lock", keys[0], work, Wait(milliseconds(args[1])))
		default:
			workForAll := func(ctx context.Context, _ map[string]Lease) error { return work(ctx, Lease{}) }
			err = s.client.WithKeys(ctx, "lock", keys, workForAll, Wait(milliseconds(args[1])))
		}
		switch {
		case errors.Is(err, context.Canceled):
			s.record(name, "cancelled")
		case errors.Is(err, ErrHeld):
			s.record(name, "refused")
		case errors.Is(err, ErrUnavailable):
			s.record(name, "unavailable")
		case err != nil:
			s.record(name, err.Error())
		}
	}
	if len(args) == 4 {
		s.calls[args[3]].nested <- run
	} else {
		go run(context.Background())
	}
}

// RoundTrip answers pings and releases at once, and other requests when a step says so.
func (s *queueScenario) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodDelete {
		s.record(path.Base(r.URL.Path), "send release")
	}
	if r.Method != http.MethodPost {
		return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
	}
	var body keyRequest
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}
	s.mu.Lock()
	call, isFromCaller := r.Context().Value(scenarioCallKey{}).(*scenarioCall)
	if isFromCaller {
		s.callsByRequestID[body.RequestID] = call
	} else {
		call = s.callsByRequestID[body.RequestID]
	}
	s.mu.Unlock()
	if isFromCaller && r.Header.Get("Holdfast-Pid") != strconv.Itoa(os.Getpid()) {
		s.record(call.name, "omits Holdfast-Pid")
	}
	switch {
	case r.Header.Get("Holdfast-Cancel") == "true":
		s.record(call.name, "send cancel")
	case body.WaitFor != "":
		s.record(call.name, "send "+map[string]string{"vanished": "watch", "overdue": "try"}[body.WaitFor])
	default:
		s.record(call.name, "send wait="+strings.TrimSuffix(body.Wait, "ms"))
	}
	select {
	case response := <-call.responses:
		return response, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func (s *queueScenario) record(call, event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, call+" "+event)
}

func (s *queueScenario) takeEvents() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	events := s.events
	s.events = nil
	slices.Sort(events)
	return events
}

// end stops all calls, and lets their cancellations time out, because no goroutine may outlive synctest.Test.
func (s *queueScenario) end() {
	close(s.ended)
	for _, call := range s.calls {
		call.cancel()
	}
	time.Sleep(time.Minute)
	synctest.Wait()
	limitersByURL.Delete(s.client.url)
}
