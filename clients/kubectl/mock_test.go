package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

type object = map[string]any

// fakeClock advances only when a command sleeps.
type fakeClock struct{ now time.Time }

func (c *fakeClock) Now() time.Time                           { return c.now }
func (c *fakeClock) Sleep(_ context.Context, d time.Duration) { c.now = c.now.Add(d) }

// mockAPIServer is an HTTP server with canned responses. It provides what a real API server cannot on demand: objects
// of a chosen age, and failures in a chosen order. It matches and records each request as a line such as "patch pods
// shop/pay-a {...}".
type mockAPIServer struct {
	*testing.T
	mutex  sync.Mutex
	routes []*route
	calls  []string
}

type route struct {
	pattern   *regexp.Regexp
	responses []any
}

func badRequest(message string) *apierrors.StatusError { return apierrors.NewBadRequest(message) }

func notFound(resource, name string) *apierrors.StatusError {
	return apierrors.NewNotFound(schema.GroupResource{Resource: resource}, name)
}

var (
	forbidden = apierrors.NewForbidden(schema.GroupResource{Resource: "x"}, "", badRequest(`User "ann" cannot list resource "x"`))
	// proxyNotFound responds with a proxy's plain 404, which does not mean that an object is missing.
	proxyNotFound = http.NotFoundHandler()
)

// newMock starts a mock API server, and makes it the current kubeconfig context. It serves a healthy installation with
// the objects of a case from testdata/examples.json, and forbids all changes.
func newMock(t *testing.T, name string) *mockAPIServer {
	f := &mockAPIServer{T: t}
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	t.Setenv("KUBECONFIG", writeFile(t, t.TempDir(), "config", `
current-context: here
contexts: [{name: here, context: {cluster: here, namespace: shop}}, {name: "it's prod", context: {cluster: here, namespace: shop}}]
clusters: [{name: here, cluster: {server: "`+server.URL+`"}}]`))
	lock, pods := loadExample(t, name)
	_, sound := loadExample(t, healthyExample)
	return f.on("*", forbidden).on("list distributedlocks*", listOf(lock)).on(rereadLock, lock).on("list pods*", listOf(pods...)).
		on("list events*", listOf()).on("list leases*", operatorLeaseList("11:59:59")).on("create*dry-run", sound[0]).
		on("list deployments*", operatorDeploymentList(2)).on("list mutating*", webhookList("YWJj")).on("list redisnodesets*", nodeSetList()).
		on("list nodes /", nodeListWithKubelet("v1.34.3"))
}

// on sets the responses to the requests that match a pattern, in which * is a wildcard. Later patterns take precedence.
// The responses are used in order, and the last one repeats.
func (f *mockAPIServer) on(pattern string, responses ...any) *mockAPIServer {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.routes = slices.Insert(f.routes, 0, &route{regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$"), responses})
	return f
}

var resourcePath = regexp.MustCompile(`^/(?:api|apis/[^/]+)/[^/]+/(?:namespaces/([^/]+)/)?([^/]+)/?([^/]*)(/portforward|/proxy/.*)?$`)

func describeRequest(request *http.Request) string {
	parts, query := resourcePath.FindStringSubmatch(request.URL.Path), request.URL.Query()
	verb := strings.Replace(strings.ToLower(request.Method), "post", "create", 1)
	body, _ := io.ReadAll(request.Body)
	switch {
	case parts == nil:
		return request.URL.Path
	case strings.HasPrefix(parts[4], "/proxy"):
		return "proxy " + parts[3]
	case parts[4] != "":
		return "forward " + parts[3]
	case verb == "get" && parts[3] == "":
		verb = "list"
	case query.Has("dryRun"):
		body = []byte("dry-run")
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s %s/%s %s%s%s", verb, parts[2], parts[1], parts[3], query.Get("labelSelector"), query.Get("fieldSelector"), body))
}

func (f *mockAPIServer) ServeHTTP(out http.ResponseWriter, request *http.Request) {
	call := describeRequest(request)
	f.mutex.Lock()
	f.calls = append(f.calls, call)
	found := f.routes[slices.IndexFunc(f.routes, func(r *route) bool { return r.pattern.MatchString(call) })]
	response := found.responses[0]
	found.responses = found.responses[min(1, len(found.responses)-1):]
	f.mutex.Unlock()
	if strings.HasSuffix(call, "inject!=true") {
		response = listOf()
	}
	respond(out, request, response)
}

func respond(out http.ResponseWriter, request *http.Request, response any) {
	out.Header().Set("Content-Type", "application/json")
	switch response := response.(type) {
	case http.Handler:
		response.ServeHTTP(out, request)
	case *apierrors.StatusError:
		status := response.Status()
		status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
		out.WriteHeader(int(status.Code))
		json.NewEncoder(out).Encode(status)
	default:
		json.NewEncoder(out).Encode(response)
	}
}

// fakeSidecar returns a handler that accepts a port forward, and responds to one HTTP request as a sidecar would. The
// target is the expected port followed by the path.
func fakeSidecar(t *testing.T, target string, status int, body string) http.HandlerFunc {
	return fakeSidecarFunc(t, func(got, _ string) (int, string) {
		if got != target {
			t.Errorf("the request is for %s, want %s", got, target)
		}
		return status, body
	})
}

// fakeSidecarFunc is like fakeSidecar, but computes the response from the request's target and body. It supports only
// SPDY, like a proxy without WebSockets.
func fakeSidecarFunc(t *testing.T, answer func(target, body string) (int, string)) http.HandlerFunc {
	return func(out http.ResponseWriter, request *http.Request) {
		streams := make(chan func() httpstream.Stream, 2)
		connection := spdy.NewResponseUpgrader().UpgradeResponse(out, request, func(stream httpstream.Stream, replied <-chan struct{}) error {
			streams <- func() httpstream.Stream { <-replied; return stream }
			return nil
		})
		if connection == nil {
			return
		}
		defer connection.Close()
		<-streams
		data := (<-streams)()
		inner, err := http.ReadRequest(bufio.NewReader(data))
		if err != nil {
			t.Errorf("the request cannot be read: %v", err)
			return
		}
		status, body := answer(data.Headers().Get("port")+inner.RequestURI, string(must(io.ReadAll(inner.Body))))
		fmt.Fprintf(data, "HTTP/1.1 %d X\r\nLocation: /elsewhere\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
		<-connection.CloseChan()
	}
}

// runPlugin runs the plugin in this process with the clock at exampleTime, and returns its exit code and output.
func runPlugin(ctx context.Context, words ...string) (int, string) {
	var out strings.Builder
	code := run(ctx, &fakeClock{exampleTime}, words, &out, &out)
	return code, out.String()
}

func assertRun(t *testing.T, line string, wantCode int, parts ...string) {
	t.Helper()
	code, out := runPlugin(context.Background(), strings.Fields(line)...)
	assertOutput(t, line, code, out, wantCode, parts...)
}

func assertOutput(t testing.TB, line string, code int, out string, wantCode int, parts ...string) {
	t.Helper()
	if code != wantCode || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
		t.Errorf("%s gives %d and:\n%s\nwant %d and %q", line, code, out, wantCode, parts)
	}
}

func (f *mockAPIServer) expectContains(line string, wantCode int, parts ...string) {
	f.Helper()
	assertRun(f.T, line, wantCode, parts...)
}

// expectExactOutput runs a command line, and compares its exit code and whole output. want must start with an extra
// newline.
func (f *mockAPIServer) expectExactOutput(line string, wantCode int, want string) {
	f.Helper()
	if code, out := runPlugin(context.Background(), strings.Fields(line)...); code != wantCode || "\n"+out != want {
		f.Errorf("%s gives %d and:\n%s\nwant %d and:%s", line, code, out, wantCode, want)
	}
}

// expectCalls asserts that the recorded requests with this prefix are exactly the wanted ones.
func (f *mockAPIServer) expectCalls(beginning string, want ...string) {
	f.Helper()
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if got := slices.DeleteFunc(slices.Clone(f.calls), func(call string) bool { return !strings.HasPrefix(call, beginning) }); !slices.Equal(got, want) {
		f.Errorf("calls:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
