//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

// The tests start their own binary as holdfast-run.
func TestMain(m *testing.M) {
	if os.Getenv("BE_HOLDFAST_RUN") != "" {
		main()
	}
	os.Exit(m.Run())
}

// A pod has a fake sidecar, whose state only the test changes, and real processes.
type pod struct {
	testing.TB
	url, dir      string
	token         atomic.Int64
	validForMs    atomic.Int64
	isHandingOver atomic.Bool            // The validity is no longer extended, as at the timeout of a hand-over.
	ending        atomic.Pointer[string] // Nor is it extended for a key whose lease ends for this reason.
	isUnhealthy   atomic.Bool
	hasOneHolder  atomic.Bool                      // Otherwise each response has slot 1.
	isTooOld      atomic.Bool                      // The responses lack pollAfterMs.
	fault         atomic.Pointer[http.HandlerFunc] // runs before the body of a response
	requests      atomic.Int64
	validUntilMs  atomic.Int64 // in milliseconds of the wall clock
	releases      chan string
}

func newPod(t testing.TB) *pod {
	if test, ok := t.(*testing.T); ok {
		test.Parallel()
	}
	p := &pod{TB: t, dir: t.TempDir(), releases: make(chan string, 1000)}
	p.token.Store(7)
	p.validForMs.Store(4000)
	server := httptest.NewServer(p)
	p.url = server.URL
	t.Cleanup(func() {
		for _, key := range []string{"", "k"} {
			for _, suffix := range []string{"", worldWritableFileSuffix, probeMarkerSuffix} {
				os.Remove(statePath(p.url, "beat", key) + suffix)
			}
		}
		server.Close()
	})
	return p
}

func (p *pod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch {
	case strings.Contains(r.URL.Path, "unknown"):
		http.Error(w, `{"detail":"no such lock"}`, http.StatusNotFound)
	case strings.HasSuffix(r.URL.Path, "/events"):
		<-r.Context().Done()
	case r.Method == http.MethodDelete || strings.HasSuffix(r.URL.Path, "/resign"):
		if p.isProgramAlive() {
			p.Error("the lock was released while a process of the program lived")
		}
		p.releases <- r.Header.Get(supervision.Header) + string(body)
	default:
		p.requests.Add(1)
		validForMs := p.validForMs.Load()
		ending := cmp.Or(p.ending.Load(), new(""))
		if p.isHandingOver.Load() || *ending != "" {
			validForMs = max(1, p.validUntilMs.Load()-time.Now().UnixMilli())
		}
		until := time.Now().UnixMilli() + validForMs
		if fault := p.fault.Load(); fault != nil {
			(*fault)(w, r)
		}
		p.validUntilMs.Store(until)
		slot := `"slot":1,`
		if p.hasOneHolder.Load() {
			slot = ""
		}
		pollAfter := `"pollAfterMs":1000,`
		if p.isTooOld.Load() {
			pollAfter = ""
		}
		fmt.Fprintf(w, `{"mode":"Leader","leaseId":"a","ending":%q,%s%s"fencingToken":%d,"validForMs":%d,"handingOver":%t,"unhealthy":%q}`,
			*ending, slot, pollAfter, p.token.Load(), validForMs, p.isHandingOver.Load(), map[bool]string{true: "its check fails"}[p.isUnhealthy.Load()])
	}
}

func (p *pod) injectSidecarFault(fault http.HandlerFunc) { p.fault.Store(&fault) }

var aliveCheckMutex sync.Mutex

// isProgramAlive reports whether any process of the program is running, by testing a flock that all of them inherit.
func (p *pod) isProgramAlive() bool {
	aliveCheckMutex.Lock()
	defer aliveCheckMutex.Unlock()
	file, err := os.Open(filepath.Join(p.dir, "alive"))
	if err != nil {
		return false
	}
	defer file.Close()
	defer syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // A process that another test forks may have the descriptor too.
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
}

func (p *pod) command(arguments ...string) *exec.Cmd {
	self, _ := os.Executable()
	command := exec.Command(self, arguments...)
	command.Dir, command.Env = p.dir, append(os.Environ(), "BE_HOLDFAST_RUN=1", "HOLDFAST_URL="+p.url)
	log, _ := os.OpenFile(filepath.Join(p.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	command.Stdout, command.Stderr = log, log
	p.Cleanup(func() {
		log.Close()
		if command.Process != nil && command.ProcessState == nil {
			_ = command.Process.Kill()
			_ = command.Wait()
		}
	})
	return command
}

// The function work of a script runs until the test's folder is gone.
func (p *pod) scriptCommand(script string, flags ...string) *exec.Cmd {
	const prelude = `exec 9>alive; flock -s 9; work() { echo "working $HOLDFAST_FENCING_TOKEN/$HOLDFAST_SLOT"; while [ -e alive ]; do sleep 0.1; done; }; export -f work; `
	return p.command(append(flags, "--grace", "500ms", "beat", "--", "bash", "-c", prelude+script)...)
}

func (p *pod) start(command *exec.Cmd, logged string) *exec.Cmd {
	p.Helper()
	if err := command.Start(); err != nil {
		p.Fatal(err)
	}
	p.awaitLog(logged)
	return command
}

func (p *pod) log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log"))
	return string(text)
}

func (p *pod) await(what string, isMet func() bool) {
	p.Helper()
	for begun := time.Now(); !isMet(); time.Sleep(10 * time.Millisecond) {
		if time.Since(begun) > 30*time.Second {
			p.Fatalf("timeout for %q:\n%s", what, p.log())
		}
	}
}

func (p *pod) awaitLog(text string) {
	p.Helper()
	p.await(text, func() bool { return strings.Contains(p.log(), text) })
}

func (p *pod) expectExit(command *exec.Cmd, code int) {
	p.Helper()
	if command.Process == nil {
		p.start(command, "")
	}
	defer time.AfterFunc(30*time.Second, func() { _ = command.Process.Kill() }).Stop()
	if _ = command.Wait(); command.ProcessState.ExitCode() != code {
		p.Fatalf("%q: %v, want %d:\n%s", command.Args[1:], command.ProcessState, code, p.log())
	}
}

func (p *pod) expectRelease(want string) {
	p.Helper()
	p.await("a release", func() bool { return len(p.releases) > 0 })
	if got := <-p.releases; got != cmp.Or(want, `true{"fencingToken":7}`) {
		p.Errorf("the release is %s, want %s", got, want)
	}
}

func (p *pod) expectStarts(want int) {
	p.Helper()
	if strings.Count(p.log(), "has started") != want {
		p.Errorf("want %d starts:\n%s", want, p.log())
	}
}
