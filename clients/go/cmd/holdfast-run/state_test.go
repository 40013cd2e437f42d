//go:build linux

package main

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

const root, alice, bob = 0, 1001, 1002

func newPodWithUsers(t *testing.T) *pod {
	if os.Geteuid() != root {
		t.Skip("needs root, to change the user")
	}
	p := newPod(t)
	p.validForMs.Store(9000)
	return p
}

// commandAsUser runs holdfast-run with the strictest umask. Only root may enter the test's folders, so the binary is a descriptor.
func (p *pod) commandAsUser(user uint32, arguments string) *exec.Cmd {
	command := p.command(strings.Fields(arguments)...)
	binary, err := os.Open(command.Path)
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { binary.Close() })
	command.Path, command.Dir, command.ExtraFiles = "/bin/sh", "/", []*os.File{binary}
	command.Args = append([]string{"sh", "-c", `umask 077; exec /proc/self/fd/3 "$@"`}, command.Args...)
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	return command
}

// openStateWithMode opens a state file that other users cannot write, as a umask leaves it.
func (p *pod) openStateWithMode(mode os.FileMode) *os.File {
	file, err := os.OpenFile(statePath(p.url, "beat", ""), os.O_RDWR|os.O_CREATE, mode)
	if err != nil || file.Chmod(mode) != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { file.Close() })
	return file
}

func TestUsersRunOneAfterAnotherAndProbesSeeTheLastRun(t *testing.T) {
	for name, users := range map[string][]uint32{"root first": {root, alice, bob, root, alice}, "root later": {alice, bob, root, bob}} {
		t.Run(name, func(t *testing.T) {
			p := newPodWithUsers(t)
			for i, user := range users {
				p.token.Add(1)
				p.expectExit(p.commandAsUser(user, "--once beat -- "+[]string{"true", "false"}[i%2]), i%2)
				for _, prober := range []uint32{root, alice, bob} {
					p.expectExit(p.commandAsUser(prober, "--ready beat"), i%2)
				}
			}
			p.expectStarts(len(users))
		})
	}
}

func TestRunningSupervisorExcludesEachUser(t *testing.T) {
	for name, user := range map[string]uint32{"owner of the file": root, "another user": alice} {
		t.Run(name, func(t *testing.T) {
			p := newPodWithUsers(t)
			existing := p.openStateWithMode(0o644)
			p.start(p.commandAsUser(user, "beat -- sleep 60"), "has started")
			for _, second := range []uint32{root, alice, bob} {
				p.expectExit(p.commandAsUser(second, "--once beat -- true"), exitCodeSupervisorFailure)
			}
			if refusals := strings.Count(p.log(), "another holdfast-run"); refusals != 3 {
				t.Errorf("want 3 refusals:\n%s", p.log())
			}
			if err := syscall.Flock(int(existing.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != syscall.EWOULDBLOCK {
				t.Errorf("a supervisor that locks only the existing file would run too: %v", err)
			}
		})
	}
}

func TestAnotherUserFollowsTheOwnerOfAReadOnlyStateButNotUnderItsToken(t *testing.T) {
	p := newPodWithUsers(t)
	existing := p.openStateWithMode(0o644)
	_, _ = existing.WriteString(`{"Token":7,"StartedAt":0,"IsStarting":true,"HasFailed":false,"WasKilled":false}`)
	_ = syscall.Flock(int(existing.Fd()), syscall.LOCK_EX)
	p.expectExit(p.commandAsUser(alice, "--once beat -- true"), exitCodeSupervisorFailure)
	p.awaitLog("another holdfast-run")

	_ = syscall.Flock(int(existing.Fd()), syscall.LOCK_UN)
	run := p.start(p.commandAsUser(alice, "--once beat -- true"), "waiting")
	p.expectRelease(inOrder)
	p.expectStarts(0)
	p.token.Store(8)
	p.expectExit(run, 0)
}

func TestUnreadableStateIsBlamedOnItsOwner(t *testing.T) {
	p := newPodWithUsers(t)
	p.openStateWithMode(0o600)
	p.expectExit(p.commandAsUser(alice, "--once beat -- true"), exitCodeSupervisorFailure)
	p.expectExit(p.commandAsUser(alice, "--ready beat"), 1)
	if strings.Count(p.log(), "belongs to user 0 and has the mode 0600, and this is user 1001") != 2 {
		t.Errorf("want the cause twice:\n%s", p.log())
	}
}

func TestJobRemovesOnlyOldStatesThatNothingUses(t *testing.T) {
	const job = "--key k --keep-for 1h beat -- true"
	for name, c := range map[string]struct {
		commands  []string
		isRunning bool
		age       time.Duration
		isRemoved bool
	}{
		"old job":         {commands: []string{job}, age: 26 * time.Hour, isRemoved: true},
		"yesterday's job": {commands: []string{job}, age: 24 * time.Hour},
		"running job":     {isRunning: true, age: 26 * time.Hour},
		"no job":          {commands: []string{"--key k beat -- true"}, age: 26 * time.Hour},
		"readiness probe": {commands: []string{job, "--key k --ready beat"}, age: 26 * time.Hour},
		"liveness probe":  {commands: []string{job, "--key k --live-after 1s beat -- true"}, age: 26 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPod(t)
			p.validForMs.Store(9000)
			p.hasOneHolder.Store(true)
			for _, command := range c.commands {
				p.expectExit(p.command(strings.Fields(command)...), 0)
			}
			if c.isRunning {
				p.start(p.scriptCommand("work", "--key", "k", "--keep-for", "1h"), "working")
			}
			path, savedAt := statePath(p.url, "beat", "k"), time.Now().Add(-c.age)
			if err := os.Chtimes(path, savedAt, savedAt); err != nil {
				t.Fatal(err)
			}

			next := newPod(struct{ testing.TB }{t}) // The wrapper avoids a second t.Parallel.
			next.hasOneHolder.Store(true)
			next.expectExit(next.command(strings.Fields("--grace 0s "+job)...), 0)

			if _, err := os.Stat(path); os.IsNotExist(err) != c.isRemoved {
				t.Errorf("the state file: %v, want removed: %t", err, c.isRemoved)
			}
		})
	}
}
