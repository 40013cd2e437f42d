package ui

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/kubectl"
)

const serverDate = "Fri, 01 Jan 2027 12:00:00 GMT"

// TestMain lets the tests run the command as a process, which they can interrupt and kill.
func TestMain(m *testing.M) {
	line, isChild := os.LookupEnv("HOLDFAST_TEST_UI")
	if !isChild {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, line, os.Stdout); err != nil {
		fmt.Println("error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, line string, out io.Writer) error {
	client, command, options := &kubectl.Client{}, &Command{}, flag.NewFlagSet("", flag.ContinueOnError)
	client.Declare(options)
	command.Declare(options)
	if err := options.Parse(strings.Fields(line)); err != nil {
		return err
	}
	return command.Run(ctx, client, options.Args(), out)
}

// fakeAPI is an API server behind a path, as some platforms have it.
type fakeAPI struct {
	// events has the lines of a watch.
	events     chan string
	watchEnded chan struct{}

	mutex    sync.Mutex
	requests []string
}

// newCluster gives the real kubectl a fake API server. Only the context "here" has Holdfast.
func newCluster(t *testing.T) *fakeAPI {
	if _, err := exec.LookPath("kubectl"); err != nil && os.Getenv("CI") == "" {
		t.Skip("install kubectl")
	}
	api := &fakeAPI{events: make(chan string, 1), watchEnded: make(chan struct{}, 1)}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	// Has a shorter path than t.TempDir, for the socket.
	folder, err := os.MkdirTemp("", "ui")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(folder) })
	check(t, os.WriteFile(filepath.Join(folder, "config"), []byte(strings.ReplaceAll(`
apiVersion: v1
kind: Config
current-context: here
clusters: [{name: here, cluster: {server: "URL/here"}}, {name: bare, cluster: {server: "URL/bare"}},
  {name: down, cluster: {server: "URL/down"}}]
contexts: [{name: here, context: {cluster: here, namespace: shop}}, {name: bare, context: {cluster: bare}}]
`, "URL", server.URL)), 0o600))
	t.Setenv("KUBECONFIG", filepath.Join(folder, "config"))
	t.Setenv("TMPDIR", folder)
	t.Setenv("HOME", folder)
	return api
}

func (f *fakeAPI) ServeHTTP(out http.ResponseWriter, request *http.Request) {
	target, isHere := strings.CutPrefix(request.RequestURI, "/here")
	target, _ = url.QueryUnescape(target)
	f.mutex.Lock()
	f.requests = append(f.requests, strings.TrimSpace(request.Method+" "+target+" "+request.Header.Get("Impersonate-User")))
	f.mutex.Unlock()
	out.Header().Set("Date", serverDate)
	switch {
	case strings.HasPrefix(target, "/down"):
		out.WriteHeader(http.StatusServiceUnavailable)
	case !isHere:
		http.NotFound(out, request)
	case strings.Contains(target, "/namespaces/other/"):
		refuse(out, http.StatusForbidden, "not yours")
	case request.URL.Query().Has("watch"):
		for {
			out.(http.Flusher).Flush()
			select {
			case event := <-f.events:
				fmt.Fprintln(out, event)
			case <-request.Context().Done():
				f.watchEnded <- struct{}{}
				return
			}
		}
	default:
		fmt.Fprint(out, `{"items":[]}`)
	}
}

// take returns the requests since the last call.
func (f *fakeAPI) take() string {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	all := strings.Join(f.requests, "\n")
	f.requests = nil
	return all
}

// plugin is the command as a process.
type plugin struct {
	*exec.Cmd
	address *url.URL
	socket  string
}

func start(t *testing.T, line string) plugin {
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), "HOLDFAST_TEST_UI="+line)
	pipe, err := command.StdoutPipe()
	check(t, err)
	check(t, command.Start())
	t.Cleanup(func() {
		command.Process.Signal(os.Interrupt)
		command.Wait()
	})
	first, _ := bufio.NewReader(pipe).ReadString('\n')
	address, err := url.Parse(strings.TrimSpace(first))
	sockets, _ := filepath.Glob(filepath.Join(os.TempDir(), "holdfast-*", "proxy"))
	if err != nil || address.Hostname() != "127.0.0.1" || len(sockets) != 1 {
		t.Fatalf("the command prints %q, and has the sockets %v", first, sockets)
	}
	return plugin{command, address, sockets[0]}
}

// send writes a request as it is, because a client would clean its path.
func send(t *testing.T, network, address, request string, headers ...string) (*http.Response, net.Conn) {
	t.Helper()
	connection, err := net.Dial(network, address)
	check(t, err)
	t.Cleanup(func() { connection.Close() })
	connection.SetDeadline(time.Now().Add(time.Minute))
	if len(headers) == 0 || !strings.HasPrefix(headers[0], "Host:") {
		headers = append(headers, "Host: localhost")
	}
	fmt.Fprintf(connection, "%s HTTP/1.1\r\n%s\r\n\r\n", request, strings.Join(headers, "\r\n"))
	answer, err := http.ReadResponse(bufio.NewReader(connection), nil)
	check(t, err)
	return answer, connection
}

// ask puts the secret in the place of ~/.
func (p plugin) ask(t *testing.T, request string, headers ...string) *http.Response {
	t.Helper()
	answer, _ := send(t, "tcp", p.address.Host, strings.Replace(request, "~/", p.address.Path, 1), headers...)
	return answer
}

func (p plugin) proxyRuns() bool {
	connection, err := net.Dial("unix", p.socket)
	if err == nil {
		connection.Close()
	}
	return err == nil
}

func eventually(t *testing.T, what string, isSo func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !isSo(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it never happened that " + what)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
