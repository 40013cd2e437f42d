package ui

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const serverDate = "Fri, 01 Jan 2027 12:00:00 GMT"

// recorder stands for the API server.
type recorder struct {
	targets []string
	last    context.Context
}

func (r *recorder) get(ctx context.Context, target string) (*http.Response, error) {
	target, _ = url.QueryUnescape(target)
	r.targets, r.last = append(r.targets, target), ctx
	return &http.Response{StatusCode: http.StatusGone, Header: http.Header{"Date": {serverDate}}, Body: io.NopCloser(strings.NewReader("too old"))}, nil
}

// ask puts the secret in the place of ~/.
func (r *recorder) ask(line string, headers ...string) *http.Response {
	ctx, closeTab := context.WithCancel(context.Background())
	defer closeTab()
	method, target, _ := strings.Cut(strings.Replace(line, "~/", "/secret/", 1), " ")
	request, response := httptest.NewRequestWithContext(ctx, method, target, nil), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	request.Host = cmp.Or(request.Header.Get("Host"), "localhost")
	server{prefix: "/secret/", get: r.get}.ServeHTTP(response, request)
	return response.Result()
}

func TestServesTheFilesOfThePage(t *testing.T) {
	files, _ := filepath.Glob("page/*")
	for _, file := range append(files, "page/") {
		name := file[len("page/"):]
		want, _ := os.ReadFile("page/" + cmp.Or(name, "index.html"))
		answer := new(recorder).ask("GET ~/" + name)
		got, _ := io.ReadAll(answer.Body)
		if kind := answer.Header.Get("Content-Type"); len(got) == 0 || bytes.Equal(got, want) == (name == "connection.js") || !strings.Contains(kind, "/") {
			t.Errorf("%s: %s, of type %s", file, answer.Status, kind)
		}
	}
}

func TestListsHaveTheServersSelectorsAndEndWithTheirTab(t *testing.T) {
	for asked, want := range map[string]string{
		"api/v1/pods?labelSelector=":                                    "api/v1/pods?labelSelector=holdfast.dev/inject=true",
		"api/v1/namespaces/exec/events?x=1":                             "api/v1/namespaces/exec/events?fieldSelector=involvedObject.kind=DistributedLock",
		"apis/coordination.k8s.io/v1/leases":                            "apis/coordination.k8s.io/v1/leases?fieldSelector=metadata.name=holdfast-operator",
		holdfastAPI + "/redisnodesets?resourceVersion=7":                holdfastAPI + "/redisnodesets?resourceVersion=7",
		holdfastAPI + "/namespaces/a/distributedlocks?timeoutSeconds=5": holdfastAPI + "/namespaces/a/distributedlocks?timeoutSeconds=5",
	} {
		api := &recorder{}
		answer := api.ask("GET ~/" + asked)
		body, _ := io.ReadAll(answer.Body)
		if !slices.Equal(api.targets, []string{"/" + want}) || api.last.Err() == nil || answer.StatusCode != http.StatusGone || string(body) != "too old" || answer.Header.Get("Date") != serverDate {
			t.Errorf("%s becomes %q, and gives %s %v", asked, api.targets, answer.Status, answer.Header)
		}
	}
}

func TestRefusesAllElse(t *testing.T) {
	api := &recorder{}
	for _, request := range []string{
		"GET ~/api/v1/secrets", "GET ~/api/v1/namespaces/shop/secrets", "GET ~/api/v1/namespaces/shop/pods/a",
		"GET ~/api/v1/namespaces/shop/pods/a/log", "GET ~/api/v1/namespaces/shop/pods/a/exec", "GET ~/api/v1/pods/../secrets",
		"GET ~/api/v1/namespaces/../pods", "GET ~/api/v1/namespaces/shop%2Fsecrets%2Fa/pods", "GET ~/api/v1/%70ods",
		"GET ~//api/v1/pods", "GET ~/../server.go", "GET ~/./main.js", "DELETE ~/api/v1/namespaces/shop/pods",
		"POST ~/api/v1/namespaces/shop/pods", "PATCH ~/api/v1/pods", "PUT ~/", "OPTIONS ~/api/v1/pods",
		"GET ~/api/v1/pods|Host: localhost.example", "GET ~/|Host: example:80",
		"GET ~/api/v1/pods|Connection: Upgrade|Upgrade: websocket",
	} {
		parts := strings.Split(request, "|")
		if answer := api.ask(parts[0], parts[1:]...); answer.StatusCode != 403 {
			t.Errorf("%s gives %s", request, answer.Status)
		}
	}
	for _, request := range []string{"GET /", "GET /api/v1/pods", "GET /" + strings.Repeat("0", 32) + "/api/v1/pods"} {
		if answer := api.ask(request); answer.StatusCode != 404 {
			t.Errorf("%s gives %s without the secret", request, answer.Status)
		}
	}
	if len(api.targets) > 0 {
		t.Errorf("the API server got %s", api.targets)
	}
}

func TestNoPathLeadsToAnythingButAList(t *testing.T) {
	words := []string{"pods", "pods", "events", "namespaces", "namespaces", "shop", "secrets", "log", "..", ".", "", "%2e%2e", "a%2Fb", "pods%3F", "pods;"}
	proxy := &recorder{}
	for seed := range int64(5000) {
		random := rand.New(rand.NewSource(seed))
		target := "/secret/api/v1"
		for range 1 + random.Intn(5) {
			target += "/" + words[random.Intn(len(words))]
		}
		proxy.ask("GET " + target)
	}
	for _, path := range proxy.targets {
		parts := strings.Split(strings.TrimPrefix(path[:strings.LastIndex(path, "?")], "/api/v1/"), "/")
		if len(parts) == 3 && parts[0] == "namespaces" && parts[1] != "" && !strings.ContainsAny(parts[1], ".?;") {
			parts = parts[2:]
		}
		if len(parts) != 1 || parts[0] != "pods" && parts[0] != "events" {
			t.Errorf("%s gets through", path)
		}
	}
	if len(proxy.targets) < 100 {
		t.Errorf("only %d paths get through", len(proxy.targets))
	}
}
