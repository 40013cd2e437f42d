package ui

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// fakeAPIServer serves canned lists. Its watches deliver no events, and stay open until their timeout.
type fakeAPIServer struct {
	// lists has the items of each kind as JSON. Other lists are empty.
	lists map[string]string

	mutex   sync.Mutex
	targets []string
	// failureStatuses has a status for each kind and verb that fails, as in "watch pods". With 0, the server does not respond.
	failureStatuses map[string]int
	// hangsAfter is the time from the first request after which the server hangs. With 0, it never does.
	hangsAfter time.Duration
	began      time.Time
}

func (r *fakeAPIServer) get(ctx context.Context, target string) (*http.Response, error) {
	address, _ := url.Parse(target)
	kind, verb := path.Base(address.Path), "list "
	if address.Query().Has("watch") {
		verb = "watch "
	}
	target, _ = url.QueryUnescape(target)
	r.mutex.Lock()
	r.targets, r.began = append(r.targets, target), cmp.Or(r.began, time.Now())
	r.mutex.Unlock()
	if r.hangs() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	respond := func(code int, body string) (*http.Response, error) {
		return &http.Response{StatusCode: code, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
	if code, fails := r.failureStatuses[verb+kind]; fails && code == 0 {
		return nil, errors.New("connection refused")
	} else if fails {
		return respond(code, "a proxy says no\n")
	} else if verb == "list " {
		return respond(http.StatusOK, `{"metadata":{"resourceVersion":"7"},"items":[`+r.lists[kind]+`]}`)
	}
	body, end := io.Pipe()
	time.AfterFunc(watchServerTimeout, func() {
		if !r.hangs() {
			end.Close()
		}
	})
	context.AfterFunc(ctx, func() { end.CloseWithError(ctx.Err()) })
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func (r *fakeAPIServer) hangs() bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.hangsAfter != 0 && time.Since(r.began) >= r.hangsAfter
}

// requestPage sends a request to the page server, with ~/ replaced by the secret prefix, and disconnects after a minute.
// Request a stream only under synctest's fake clock.
func (r *fakeAPIServer) requestPage(line string, headers ...string) *http.Response {
	ctx, closeTab := context.WithTimeout(context.Background(), time.Minute)
	defer closeTab()
	method, target, _ := strings.Cut(strings.Replace(line, "~/", "/secret/", 1), " ")
	request, response := httptest.NewRequestWithContext(ctx, method, target, nil), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	request.Host = cmp.Or(request.Header.Get("Host"), "localhost")
	pageServer{secretPrefix: "/secret/", get: r.get, selector: "team=a"}.ServeHTTP(response, request)
	return response.Result()
}

func TestServesTheFilesOfThePage(t *testing.T) {
	files, _ := filepath.Glob("page/*")
	for _, file := range append(files, "page/") {
		name := file[len("page/"):]
		want, _ := os.ReadFile("page/" + cmp.Or(name, "index.html"))
		answer := new(fakeAPIServer).requestPage("GET ~/" + name)
		got, _ := io.ReadAll(answer.Body)
		if kind := answer.Header.Get("Content-Type"); len(got) == 0 || bytes.Equal(got, want) == (name == "connection.js") || !strings.Contains(kind, "/") {
			t.Errorf("%s: %s, of type %s", file, answer.Status, kind)
		}
	}
}

// collectSnapshots returns the snapshots of one minute of fake time. synctest fails if a list or a watch outlives the tab.
func (r *fakeAPIServer) collectSnapshots(t *testing.T, query string) (all []snapshot) {
	synctest.Test(t, func(t *testing.T) {
		for lines := json.NewDecoder(r.requestPage("GET ~/pictures" + query).Body); lines.More(); {
			var next snapshot
			if err := lines.Decode(&next); err != nil {
				t.Fatal(err)
			}
			all = append(all, next)
		}
	})
	return all
}

// recentLockList has a lock that was created 30 s before the start of fake time.
var recentLockList = map[string]string{"distributedlocks": `{"metadata":{"namespace":"shop","name":"pay","uid":"1","creationTimestamp":"1999-12-31T23:59:30Z"}}`}

func TestListsHaveTheServersSelectorsAndEndWithTheirTab(t *testing.T) {
	api := &fakeAPIServer{lists: recentLockList}
	api.collectSnapshots(t, "?namespace=exec&labelSelector=&fieldSelector=x&resourceVersion=1")
	const watch = "&resourceVersion=7&timeoutSeconds=6&watch=true"
	want := []string{
		"/api/v1/namespaces/exec/events?allowWatchBookmarks=true&fieldSelector=" + cluster.SidecarWarningFields + watch,
		"/api/v1/namespaces/exec/events?fieldSelector=" + cluster.SidecarWarningFields,
		"/api/v1/namespaces/exec/pods?allowWatchBookmarks=true&labelSelector=holdfast.dev/inject=true" + watch,
		"/api/v1/namespaces/exec/pods?labelSelector=holdfast.dev/inject=true",
		"/apis/coordination.k8s.io/v1/leases?fieldSelector=metadata.name=holdfast-operator",
		holdfastAPIPath + "/namespaces/exec/distributedlocks?allowWatchBookmarks=true&labelSelector=team=a" + watch,
		holdfastAPIPath + "/namespaces/exec/distributedlocks?labelSelector=team=a",
		holdfastAPIPath + "/redisnodesets?",
	}
	if got := slices.Compact(slices.Sorted(slices.Values(api.targets))); !slices.Equal(got, want) {
		t.Errorf("the API server got\n%s", strings.Join(got, "\n"))
	}
}

func TestAVerdictChangesWithTimeAloneAndIsSentOnce(t *testing.T) {
	all := (&fakeAPIServer{lists: recentLockList}).collectSnapshots(t, "")
	var reasons []string
	for i, each := range all[1:] {
		if each.Now.Sub(all[i].Now) > maxSnapshotInterval+snapshotDebounceDelay {
			t.Errorf("no picture came between %v and %v", all[i].Now, each.Now)
		}
	}
	for _, each := range all {
		if lock := each.Locks["shop/pay"]; lock != nil {
			reasons = append(reasons, lock.Why)
		}
	}
	last := slices.Collect(maps.Keys(all[len(all)-1].Locks))
	if !slices.Equal(reasons, []string{"the operator has not seen it yet", "the operator has not seen it"}) || !slices.Equal(last, []string{"shop/pay"}) {
		t.Errorf("the reasons are %q, and the last locks are %q", reasons, last)
	}
}

func TestAPictureSaysWhatIsMissingAndAnOldOneKeepsItsTime(t *testing.T) {
	for note, refusals := range map[string]map[string]int{
		"You may not list the locks of namespace shop. Enter":                        {"list distributedlocks": 403, "list pods": 403},
		"You may not watch locks here":                                               {"watch distributedlocks": 403},
		"You may not watch pods here":                                                {"watch pods": 403},
		"You may not list pods here":                                                 {"list pods": 403, "list leases": 403, "list redisnodesets": 403},
		"This picture is old: your login has expired":                                {"watch distributedlocks": 401, "watch pods": 401},
		"This picture is old, and the page tries again: a proxy says no":             {"watch pods": 503},
		"This picture is old, and the page tries again: the API server does not res": {"list distributedlocks": 0},
	} {
		all := (&fakeAPIServer{lists: recentLockList, failureStatuses: refusals}).collectSnapshots(t, "?namespace=shop")
		last, isOld := all[len(all)-1], strings.Contains(note, "is old")
		if len(last.Warnings) != 1 || !strings.HasPrefix(last.Warnings[0], note) || last.IsStale != isOld || last.Now.Sub(all[0].Now) < time.Second != isOld {
			t.Errorf("%v gives %+v", refusals, last)
		}
	}
}

func TestAPictureIsOldWithin15SecondsAfterTheAPIServerBeginsToHang(t *testing.T) {
	for after := -time.Millisecond; after < 20*time.Second; after += 500 * time.Millisecond {
		api := &fakeAPIServer{lists: recentLockList, hangsAfter: after}
		all := api.collectSnapshots(t, "")
		first := slices.IndexFunc(all, func(each snapshot) bool { return each.IsStale })
		if first < 0 || slices.ContainsFunc(all[first:], func(each snapshot) bool { return !each.IsStale }) {
			t.Fatalf("with a hang after %v, the pictures do not stay old", after)
		}
		if live := all[first].Now.Sub(api.began) - after; live < 0 || live > 15*time.Second-maxSnapshotInterval {
			t.Errorf("with a hang after %v, the pictures are live for %v more", after, live)
		}
	}
}

func TestAPollAsksOnlyOnceForAForbiddenList(t *testing.T) {
	api := &fakeAPIServer{failureStatuses: map[string]int{"list leases": 403}}
	api.collectSnapshots(t, "")
	if all := strings.Join(api.targets, " "); strings.Count(all, "/leases") != 1 || strings.Count(all, "/redisnodesets") < 4 {
		t.Errorf("the API server got %s", all)
	}
}

func TestRefusesAllElse(t *testing.T) {
	api := &fakeAPIServer{}
	for _, request := range []string{
		"GET ~/api/v1/pods", "GET ~/pictures/../api/v1/pods", "GET ~/%70ictures", "GET ~/api/v1/secrets", "GET ~/api/v1/namespaces/shop/secrets", "GET ~/api/v1/namespaces/shop/pods/a",
		"GET ~/api/v1/namespaces/shop/pods/a/log", "GET ~/api/v1/namespaces/shop/pods/a/exec", "GET ~/api/v1/pods/../secrets",
		"GET ~/api/v1/namespaces/../pods", "GET ~/api/v1/namespaces/shop%2Fsecrets%2Fa/pods", "GET ~/api/v1/%70ods",
		"GET ~//api/v1/pods", "GET ~/../server.go", "GET ~/./main.js", "DELETE ~/api/v1/namespaces/shop/pods",
		"POST ~/api/v1/namespaces/shop/pods", "PATCH ~/pictures", "PUT ~/", "OPTIONS ~/pictures",
		"GET ~/pictures|Host: localhost.example", "GET ~/|Host: example:80",
		"GET ~/pictures|Connection: Upgrade|Upgrade: websocket",
	} {
		parts := strings.Split(request, "|")
		if answer := api.requestPage(parts[0], parts[1:]...); answer.StatusCode != 403 {
			t.Errorf("%s gives %s", request, answer.Status)
		}
	}
	for _, request := range []string{"GET /", "GET /pictures", "GET /" + strings.Repeat("0", 32) + "/pictures"} {
		if answer := api.requestPage(request); answer.StatusCode != 404 {
			t.Errorf("%s gives %s without the secret", request, answer.Status)
		}
	}
	if len(api.targets) > 0 {
		t.Errorf("the API server got %s", api.targets)
	}
}

func TestNoNamespaceLeadsToAnythingButAList(t *testing.T) {
	words := []string{"pods", "shop", "shop", "secrets", "-", "/", "..", ".", "%2e%2e", "%2F", "%252F", "%3F", "%23", "%0A", "%20"}
	accepted := 0
	for seed := range int64(1000) {
		random, namespace := rand.New(rand.NewSource(seed)), ""
		for range 1 + random.Intn(3) {
			namespace += words[random.Intn(len(words))]
		}
		api, code := &fakeAPIServer{}, 0
		synctest.Test(t, func(*testing.T) { code = api.requestPage("GET ~/pictures?namespace=" + namespace).StatusCode })
		isName := strings.Trim(namespace, "abcdefghijklmnopqrstuvwxyz-") == "" && strings.Trim(namespace, "-") == namespace
		if isName && code == http.StatusOK {
			accepted++
		} else if isName || code != http.StatusBadRequest || len(api.targets) > 0 {
			t.Errorf("%s gives %d, and the API server got %s", namespace, code, api.targets)
		}
	}
	if accepted < 100 {
		t.Errorf("only %d namespaces get through", accepted)
	}
}
