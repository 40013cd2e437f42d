//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// The server reports each signal. After the first one, it ends when its child has finished, as a pool does.
const serverScript = `$| = 1;
for my $name (qw(TERM INT QUIT WINCH)) { $SIG{$name} = sub { print "$who got $name.\n"; $stops = 1 } }
$who = "server";
pipe(my $out, my $in);
if (!fork) { $who = "child"; close $in; print "working\n"; <$out>; select(undef, undef, undef, 0.3); print "finished\n"; exit }
select(undef, undef, undef, 0.02) until $stops;
close $in;
wait;`

func TestOnlyTheServerGetsTheStopSignal(t *testing.T) {
	entries := map[string][]string{
		"alone":   {"perl", "-e", serverScript},
		"sh":      {"sh", "-c", `perl -e "$SERVER"; exit`},
		"scripts": {"bash", "-c", `sh -c 'perl -e "$SERVER"; exit'; exit`},
		"sh su":   {"sh", "-c", `perl -e '$SIG{TERM} = sub { select(undef, undef, undef, 0.1); exit }; sleep 60' & su -m -s /bin/sh nobody -c 'exec perl -e "$SERVER"'; exit`},
		"su":      {"su", "-m", "-s", "/bin/sh", "nobody", "-c", `exec perl -e "$SERVER"`},
		"su sh":   {"su", "-m", "-s", "/bin/sh", "nobody", "-c", `perl -e "$SERVER"; exit`},
	}
	for entry, command := range entries {
		for _, name := range []string{"TERM", "INT", "QUIT", "WINCH"} {
			for _, event := range []string{"end", "hand-over"} {
				t.Run(entry+" "+name+" "+event, func(t *testing.T) {
					if strings.Contains(entry, "su") && os.Geteuid() != 0 {
						t.Skip("needs root, to change the user")
					}
					p := newPod(t)
					p.validForMs.Store(9000)
					run := p.command(append([]string{"--once", "--stop-signal", name, "beat", "--"}, command...)...)
					run.Env = append(run.Env, "SERVER="+serverScript)
					p.start(run, "working")
					if event == "end" {
						_ = run.Process.Signal(stopSignalsByName[name])
					} else {
						p.isHandingOver.Store(true)
					}
					p.expectRelease(inOrder)
					if log := p.log(); strings.Count(log, " got ") != 1 || !strings.Contains(log, "server got "+name+".\n") ||
						!strings.Contains(log, "finished\n") || strings.Contains(log, "killing shell") {
						t.Errorf("want one %s, for the server:\n%s", name, log)
					}
				})
			}
		}
	}
}

func TestStandbyEndsOnTheStopSignalOrNamesTheOption(t *testing.T) {
	p := newPod(t)
	p.token.Store(0)
	run := p.start(p.scriptCommand("work"), "waiting")
	_ = run.Process.Signal(syscall.SIGWINCH)
	p.awaitLog("ignores SIGWINCH; if that is the image's STOPSIGNAL, name it with --stop-signal")
	_ = run.Process.Signal(syscall.SIGTERM)
	p.expectExit(run, 143)

	_ = os.Truncate(filepath.Join(p.dir, "log"), 0)
	run = p.start(p.scriptCommand("work", "--stop-signal=SIGWINCH"), "waiting")
	_ = run.Process.Signal(syscall.SIGWINCH)
	p.expectExit(run, exitCodeSignalBase+int(syscall.SIGWINCH))
	p.expectStarts(0)
}

func TestProgramThatTurnsIntoADaemonGetsAdvice(t *testing.T) {
	for script, isDaemon := range map[string]bool{"setsid bash -c work &": true, "true": false} {
		t.Run(script, func(t *testing.T) {
			p := newPod(t)
			p.expectExit(p.scriptCommand(script), 0)
			if strings.Contains(p.log(), "keep it in the foreground") != isDaemon {
				t.Errorf("want advice only for a daemon:\n%s", p.log())
			}
		})
	}
}
