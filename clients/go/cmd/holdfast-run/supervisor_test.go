//go:build linux

package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	stubborn = "trap '' TERM; work"
	inOrder  = ""
	killed   = `killed{"fencingToken":7}`
)

// https://github.com/hashicorp/consul/issues/9788
func TestProgramIsGoneBeforeTheLeaseEnds(t *testing.T) {
	for name, fault := range map[string]http.HandlerFunc{
		"missing": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"cut": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"fencingToken":7,"validForMs":9000}`)
			w.(http.Flusher).Flush()
		},
		"no quorum": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
			w.(http.Flusher).Flush()
		},
	} {
		for key, release := range map[string]string{"": killed, "k": "killed"} {
			t.Run(name+key, func(t *testing.T) {
				p := newPod(t)
				run := p.start(p.scriptCommand("trap 'echo terminated' TERM; work", "--once", "--key", key), "working 7/1")
				p.injectSidecarFault(func(w http.ResponseWriter, r *http.Request) {
					fault(w, r)
					panic(http.ErrAbortHandler)
				})
				p.await("the end", func() bool { return !p.isProgramAlive() })
				if late := time.Now().UnixMilli() - p.validUntilMs.Load(); late >= 0 {
					t.Errorf("the program outlived its lease by %d ms", late)
				}
				p.awaitLog("terminated")
				p.expectExit(run, exitCodeInterrupted)
				p.expectRelease(release)
			})
		}
	}
}

func TestSlowResponsesCountFromTheirRequests(t *testing.T) {
	for delay, code := range map[time.Duration]int{1100 * time.Millisecond: 0, 2500 * time.Millisecond: exitCodeInterrupted} {
		t.Run(delay.String(), func(t *testing.T) {
			p := newPod(t)
			p.validForMs.Store(5000)
			run := p.start(p.scriptCommand("sleep 7", "--once"), "has started")
			p.injectSidecarFault(func(http.ResponseWriter, *http.Request) { time.Sleep(delay) })
			p.expectExit(run, code)
		})
	}
}

func TestChangedTokenKillsAtOnceAndStartsAgain(t *testing.T) {
	p := newPod(t)
	p.validForMs.Store(60_000)
	p.start(p.scriptCommand(stubborn), "working 7")
	p.token.Store(8)
	p.expectRelease(killed)
	p.awaitLog("working 8")
}

// The sidecar goes on showing the token, as if the resignation were delayed.
func TestResignedTokenStartsNothingEvenAfterARestart(t *testing.T) {
	p := newPod(t)
	run := p.start(p.scriptCommand("work"), "working 7")
	p.isHandingOver.Store(true)
	p.expectRelease(inOrder)
	p.isHandingOver.Store(false)
	for range 2 {
		seen := p.requests.Load()
		p.await("polls", func() bool { return p.requests.Load() > seen+3 })
		_ = run.Process.Signal(syscall.SIGTERM)
		p.expectExit(run, 143)
		run = p.start(p.scriptCommand("work"), "")
	}
	p.expectStarts(1)
	p.token.Store(8)
	p.awaitLog("working 8")
}

// https://github.com/hashicorp/consul/issues/2022
func TestDaemonsEndBeforeTheRelease(t *testing.T) {
	for daemon, release := range map[string]string{"work": inOrder, stubborn: killed} {
		t.Run(daemon, func(t *testing.T) {
			p := newPod(t)
			run := p.start(p.scriptCommand(`trap 'exit 0' TERM; (setsid bash -c "`+daemon+`" &); work >/dev/null`, "--once"), "working")
			p.isHandingOver.Store(true)
			p.expectExit(run, exitCodeInterrupted)
			p.expectRelease(release)
		})
	}
}

func TestDaemonOfAFinishedProgramGetsOnlyTheGracePeriod(t *testing.T) {
	p := newPod(t)
	p.expectExit(p.scriptCommand("trap '' TERM; setsid bash -c work &", "--once"), 0)
	p.expectRelease(killed)
}

func TestConstantForkingWithAFullLogPipe(t *testing.T) {
	p := newPod(t)
	unread, pipe, _ := os.Pipe()
	defer unread.Close()
	defer pipe.Close()
	run := p.scriptCommand("trap '' TERM; yes >&2 & echo working; while [ -e alive ]; do (setsid sleep 2 &); sleep 0.005; done", "--once")
	run.Stderr = pipe
	p.start(run, "working")
	p.isHandingOver.Store(true)
	p.expectExit(run, exitCodeInterrupted)
	p.expectRelease(killed)
}

// https://github.com/hashicorp/consul/issues/2489
func TestSignalsReachTheProgramAndLeaveNoOrphan(t *testing.T) {
	p := newPod(t)
	run := p.start(p.scriptCommand(`for s in 1 2 3 10 12 28; do trap "echo got $s." $s; done; trap 'sleep 5; exit 3' TERM; work`), "working")
	_ = run.Process.Signal(syscall.SIGTSTP)
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGINT, syscall.SIGQUIT} {
		_ = run.Process.Signal(signal)
		p.awaitLog(fmt.Sprintf("got %d.", signal))
	}
	_ = run.Process.Signal(syscall.SIGTERM) // Its shutdown takes longer than the lease.
	p.expectExit(run, 3)
	p.expectRelease(inOrder)
}

// https://github.com/hashicorp/consul/issues/1155 and https://github.com/hashicorp/consul/issues/4439
func TestStandbyEndsOnASignalAndStartsNothing(t *testing.T) {
	for _, signal := range terminationSignals {
		for _, key := range []string{"", "k"} {
			t.Run(signal.String()+key, func(t *testing.T) {
				p := newPod(t)
				granted := make(chan struct{})
				p.injectSidecarFault(func(http.ResponseWriter, *http.Request) { <-granted })
				run := p.start(p.scriptCommand("work", "--key", key), "waiting")
				p.await("a request", func() bool { return p.requests.Load() > 0 })
				_ = run.Process.Signal(syscall.SIGHUP)
				_ = run.Process.Signal(signal)
				time.AfterFunc(time.Second, func() { close(granted) })
				p.expectExit(run, exitCodeSignalBase+int(signal.(syscall.Signal)))
				p.expectStarts(0)
			})
		}
	}
}

func TestShortLeaseStartsNothingAndSaysWhy(t *testing.T) {
	p := newPod(t)
	p.validForMs.Store(2700)
	p.start(p.command("beat", "--", "true"), "raise leaseDuration")
	p.expectRelease(`true{"fencingToken":7,"standDown":"10s"}`)
	p.expectExit(p.command("--ready", "beat"), 1)
	p.expectStarts(0)
}

func TestProgramThatDoesNotPassAppHealthIsNotReady(t *testing.T) {
	for name, passes := range map[string]bool{"slow": true, "hung": false} {
		t.Run(name, func(t *testing.T) {
			p := newPod(t)
			p.validForMs.Store(9000)
			p.isUnhealthy.Store(true)
			isReady := func() bool { return p.command("--ready", "beat").Run() == nil }
			p.start(p.scriptCommand("work"), "working")
			p.await("an unready pod", func() bool { return !isReady() })
			if passes {
				p.isUnhealthy.Store(false)
				p.await("a ready pod", isReady)
				return
			}
			p.isHandingOver.Store(true)
			p.expectRelease(`true{"fencingToken":7,"standDown":"10s"}`)
			p.expectExit(p.command("--ready", "beat"), 1)
		})
	}
}

func TestExitCodes(t *testing.T) {
	p := newPod(t)
	p.validForMs.Store(9000)
	_ = os.WriteFile(filepath.Join(p.dir, "text"), []byte("no program"), 0o755)
	for arguments, code := range map[string]int{
		"beat -- true": 0, "beat -- false": 1, "beat -- perl -e kill(9,$$)": 137, "beat -- ./text": 126, "beat -- ./log": 126,
		"beat -- missing": 127, "": 125, "beat true": 125, "beat --once -- true": 125, "--grace 7s beat -- true": 125,
		"unknown -- true": 125, "--ready other": 1, "--help": 0, "--version": 0, "--install copy": 0, "--install no/copy": 125,
		"--stop-signal KILL beat -- true": 125, "--stop-signal sigquit beat -- true": 0, "--stop-signal 28 beat -- true": 0,
		"--keep-for 1h beat -- true": 125, "--key k --keep-for 25h beat -- true": 125,
		"--no-wait beat -- true": 125, "--key k --no-wait --keep-for 1h beat -- true": 125, "--key k --no-wait beat -- true": 0,
	} {
		p.token.Add(1)
		p.expectExit(p.command(strings.Fields(arguments)...), code)
	}
	os.Remove(statePath(p.url, "unknown", ""))
}

func TestKeepForRefusesALockWithSeveralHolders(t *testing.T) {
	p := newPod(t)
	p.expectExit(p.scriptCommand("true", "--key", "k", "--keep-for", "1h"), exitCodeSupervisorFailure)
	p.expectStarts(0)
	p.expectRelease("true")
	if log := p.log(); !strings.Contains(log, "--keep-for needs a lock with holders: 1") || strings.Contains(log, "mode Leader") {
		t.Errorf("the log does not name the cause:\n%s", log)
	}
}

func TestSidecarThatIgnoresWorkersIsRefused(t *testing.T) {
	p := newPod(t)
	p.isTooOld.Store(true)
	p.expectExit(p.scriptCommand("true"), exitCodeSupervisorFailure)
	p.expectStarts(0)
	if log := p.log(); !strings.Contains(log, "too old to tell processes apart") || strings.Contains(log, "mode Leader") {
		t.Errorf("the log does not name the cause:\n%s", log)
	}
}

func TestNoWaitNeverWaitsForTheKeyAgain(t *testing.T) {
	t.Run("interrupted", func(t *testing.T) {
		p := newPod(t)
		run := p.start(p.scriptCommand("work", "--key", "k", "--no-wait"), "working")
		p.isHandingOver.Store(true)
		p.expectExit(run, exitCodeInterrupted)
	})
	t.Run("unavailable", func(t *testing.T) {
		p := newPod(t)
		p.injectSidecarFault(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		p.expectExit(p.scriptCommand("work", "--key", "k", "--no-wait"), exitCodeSupervisorFailure)
		p.awaitLog("the sidecar is unavailable")
	})
}

func TestSecondSupervisorIsRefused(t *testing.T) {
	p := newPod(t)
	p.start(p.scriptCommand("work"), "working")
	p.expectExit(p.scriptCommand("work"), exitCodeSupervisorFailure)
	p.awaitLog("its own lock or key")
}

func TestProbes(t *testing.T) {
	p := newPod(t)
	probe := func(ready, live int) {
		t.Helper()
		p.expectExit(p.command("--ready", "beat"), ready)
		p.expectExit(p.command("--live-after", "0s", "beat", "--", "sh", "-c", "exit 4"), live)
		p.expectExit(p.command("--live-after", "1h", "beat", "--", "false"), 0)
	}
	p.token.Store(0)
	run := p.start(p.scriptCommand("exit 3"), "waiting")
	probe(0, 0)
	p.token.Store(7)
	p.expectExit(run, 3)
	p.expectRelease(`true{"fencingToken":7,"standDown":"10s"}`)
	p.token.Store(8)
	p.start(p.scriptCommand("work"), "working 8")
	probe(1, 4)
	time.Sleep(startupPeriod)
	p.await("readiness", func() bool { return p.command("--ready", "beat").Run() == nil })
}

func TestKilledSupervisorTakesItsProgramAndItsTokenAlong(t *testing.T) {
	p := newPod(t)
	run := p.start(p.scriptCommand(stubborn), "working")
	_ = run.Process.Kill()
	p.expectExit(run, -1)
	p.await("the end", func() bool { return !p.isProgramAlive() })
	p.start(p.scriptCommand("work"), "")
	p.expectRelease(`killed{"fencingToken":7,"standDown":"10s"}`)
	p.expectExit(p.command("--ready", "beat"), 1)
}

func TestChildThatCannotBeSignalledEndsTheContainer(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to create a PID namespace and to change the user")
	}
	p := newPod(t)
	run := p.scriptCommand("setpriv --reuid=65534 sh -c 'echo working; exec sleep 60' & wait")
	run.Args = append(strings.Fields("unshare --pid --kill-child --mount-proc setpriv --bounding-set=-kill --inh-caps=-kill"), run.Args...)
	run.Path, run.Err = exec.LookPath("unshare")
	p.start(run, "working")
	p.token.Store(8)
	p.expectExit(run, exitCodeSupervisorFailure)
	if p.isProgramAlive() || len(p.releases) > 0 {
		t.Errorf("the child lives, or the lock was released:\n%s", p.log())
	}
}

func TestLogSaysWhatEndedTheLease(t *testing.T) {
	for ending, cause := range map[string]string{"max-hold": "maxHold", "revoked": "revoked"} {
		t.Run(ending, func(t *testing.T) {
			p := newPod(t)
			run := p.start(p.scriptCommand("work", "--once", "--key", "k"), "working")
			p.ending.Store(&ending)
			p.expectExit(run, exitCodeInterrupted)
			if !regexp.MustCompile(`sent SIGTERM; .*` + cause + `.*lock "beat", key "k"`).MatchString(p.log()) {
				t.Errorf("the log does not name the cause:\n%s", p.log())
			}
		})
	}
}

func TestLogShowsAKeyAsText(t *testing.T) {
	const key = "a\nforged \x1b[31m\u202e"
	p := newPod(t)
	defer os.Remove(statePath(p.url, "beat", key))
	holder := p.start(p.scriptCommand("work", "--key", key), "working")
	p.expectExit(p.command("--key", key, "--no-wait", "beat", "--", "true"), exitCodeKeyHeld)
	_ = holder.Process.Signal(syscall.SIGTERM)
	p.expectExit(holder, 143)
	p.injectSidecarFault(func(w http.ResponseWriter, _ *http.Request) {
		const body = `{"holder":null,"keptForMs":1000}`
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, body)
	})
	p.expectExit(p.command("--key", key, "--no-wait", "beat", "--", "true"), exitCodeKeyHeld)
	p.expectExit(p.command("--key", key, "--keep-for", "1h", "beat", "--", "true"), 0)
	if strings.Count(p.log(), `"a\nforged \x1b[31m\u202e"`) != 3 || strings.Contains(p.log(), "\x1b") {
		t.Errorf("the log is %q", p.log())
	}
}
