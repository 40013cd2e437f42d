package ui

import (
	"bufio"
	"context"
	"io"
	"math/rand"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestServesThePageAndItsListsAndNothingElse(t *testing.T) {
	api := newCluster(t)
	ui := start(t, "--no-browser --as ann")
	if ui.address.Fragment != "ns=shop" {
		t.Errorf("%s lacks the namespace of the context", ui.address)
	}

	t.Run("files", func(t *testing.T) {
		files, _ := filepath.Glob("page/*")
		for _, file := range append(files, "page/") {
			want, _ := os.ReadFile(indexed(file))
			answer := ui.ask(t, "GET ~/"+file[len("page/"):])
			got, _ := io.ReadAll(answer.Body)
			if kind := answer.Header.Get("Content-Type"); len(got) == 0 || string(got) != string(want) || !strings.Contains(kind, "/") {
				t.Errorf("%s: %s, of type %s", file, answer.Status, kind)
			}
		}
	})

	t.Run("lists have the server's selectors, and the person's login", func(t *testing.T) {
		api.take()
		for asked, want := range map[string]string{
			"api/v1/pods?labelSelector=":                                    "api/v1/pods?labelSelector=holdfast.dev/inject=true",
			"api/v1/namespaces/exec/events?x=1":                             "api/v1/namespaces/exec/events?fieldSelector=involvedObject.kind=DistributedLock",
			"apis/coordination.k8s.io/v1/leases":                            "apis/coordination.k8s.io/v1/leases?fieldSelector=metadata.name=holdfast-operator",
			holdfastAPI + "/redisnodesets?resourceVersion=7":                holdfastAPI + "/redisnodesets?resourceVersion=7",
			holdfastAPI + "/namespaces/a/distributedlocks?timeoutSeconds=5": holdfastAPI + "/namespaces/a/distributedlocks?timeoutSeconds=5",
		} {
			answer := ui.ask(t, "GET ~/"+asked, "Impersonate-User: bob")
			if got := api.take(); got != "GET /"+want+" ann" || answer.StatusCode != 200 || answer.Header.Get("Date") != serverDate {
				t.Errorf("%s becomes %q, and gives %s %v", asked, got, answer.Status, answer.Header)
			}
		}
		answer := ui.ask(t, "GET ~/api/v1/namespaces/other/pods")
		if body, _ := io.ReadAll(answer.Body); answer.StatusCode != 403 || !strings.Contains(string(body), "not yours") {
			t.Errorf("a refusal of the API server becomes %s %s", answer.Status, body)
		}
	})

	t.Run("a watch streams, and ends with its tab", func(t *testing.T) {
		answer, connection := send(t, "tcp", ui.address.Host, "GET "+ui.address.Path+"api/v1/pods?watch=true")
		api.events <- "first"
		if line, err := bufio.NewReader(answer.Body).ReadString('\n'); line != "first\n" {
			t.Errorf("got %q, %v", line, err)
		}
		connection.Close()
		<-api.watchEnded
	})

	t.Run("refusals", func(t *testing.T) {
		api.take()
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
			if answer := ui.ask(t, parts[0], parts[1:]...); answer.StatusCode != 403 {
				t.Errorf("%s gives %s", request, answer.Status)
			}
		}
		for _, request := range []string{"GET /", "GET /api/v1/pods", "GET /" + strings.Repeat("0", 32) + "/api/v1/pods"} {
			if answer := ui.ask(t, request); answer.StatusCode != 404 {
				t.Errorf("%s gives %s without the secret", request, answer.Status)
			}
		}
		for _, request := range []string{"GET /api/v1/secrets", "DELETE /api/v1/pods", "GETS /api/v1/pods"} {
			if answer, _ := send(t, "unix", ui.socket, request); answer.StatusCode != 403 {
				t.Errorf("the proxy itself answers %s with %s", request, answer.Status)
			}
		}
		if got := api.take(); got != "" {
			t.Errorf("the API server got %s", got)
		}
		if folder, err := os.Stat(filepath.Dir(ui.socket)); err != nil || folder.Mode().Perm() != 0o700 {
			t.Errorf("the folder of the socket is not private: %v", err)
		}
	})

	check(t, ui.Process.Signal(os.Interrupt))
	check(t, ui.Wait())
	if _, err := os.Stat(filepath.Dir(ui.socket)); err == nil {
		t.Error("the folder of the socket stays")
	}
}

func indexed(file string) string {
	if file == "page/" {
		return "page/index.html"
	}
	return file
}

func TestOpensTheBrowserAndTakesTheProxyAlongWhenItIsKilled(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux")
	}
	newCluster(t)
	opener := filepath.Join(os.TempDir(), "xdg-open")
	check(t, os.WriteFile(opener, []byte("#!/bin/sh\nprintf %s \"$1\" >\"$0.opened\"\n"), 0o700))
	t.Setenv("PATH", os.TempDir()+":"+os.Getenv("PATH"))
	ui := start(t, "-A")
	eventually(t, "the browser opens all namespaces", func() bool {
		opened, _ := os.ReadFile(opener + ".opened")
		return string(opened) == "http://"+ui.address.Host+ui.address.Path
	})
	if !ui.proxyRuns() {
		t.Fatal("the proxy does not run")
	}

	check(t, ui.Process.Kill())

	eventually(t, "the proxy ends", func() bool { return !ui.proxyRuns() })
}

func TestMistakesSayWhatToDo(t *testing.T) {
	newCluster(t)
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	check(t, err)
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	for line, want := range map[string]string{
		"payments":          "select locks with -n and -A",
		"--port 70000":      "from 1 to 65535",
		"-n Shop":           "lower-case letters",
		"-A --port " + port: "choose another --port",
		"--context bare":    "install Holdfast, or choose another --context",
		"--cluster down":    "503 Service Unavailable); run kubectl get dlock",
		"--context typo":    "typo",
	} {
		if err := run(context.Background(), "--no-browser "+line, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want %q", line, err, want)
		}
	}
}

func TestEndsWithItsProxy(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("PATH", folder)
	for _, first := range []string{":", "echo Starting to serve"} {
		script := "#!/bin/sh\n[ $1 = proxy ] || exit 0\n" + first + "\necho no login >&2\nexit 3\n"
		check(t, os.WriteFile(filepath.Join(folder, "kubectl"), []byte(script), 0o700))
		err := run(context.Background(), "-A --no-browser", io.Discard)
		if err == nil || err.Error() != "kubectl proxy has ended: no login\nexit status 3" {
			t.Errorf("after %q: %v", first, err)
		}
	}
}

type recorder struct{ paths []string }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.paths = append(r.paths, request.URL.Path)
	return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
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
		request := httptest.NewRequest("GET", target, nil)
		request.Host = "localhost"
		server{"/secret/", proxy}.ServeHTTP(httptest.NewRecorder(), request)
	}
	for _, path := range proxy.paths {
		parts := strings.Split(strings.TrimPrefix(path, "/api/v1/"), "/")
		if len(parts) == 3 && parts[0] == "namespaces" && parts[1] != "" && !strings.ContainsAny(parts[1], ".?;") {
			parts = parts[2:]
		}
		if len(parts) != 1 || parts[0] != "pods" && parts[0] != "events" {
			t.Errorf("%s gets through", path)
		}
	}
	if len(proxy.paths) < 100 {
		t.Errorf("only %d paths get through", len(proxy.paths))
	}
}
