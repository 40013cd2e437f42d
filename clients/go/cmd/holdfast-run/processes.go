//go:build linux

package main

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
)

// adoptOrphans keeps daemons among this process's descendants.
func adoptOrphans() error {
	const setChildSubreaper = 36
	if _, _, err := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); err != 0 {
		return os.NewSyscallError("prctl", err)
	}
	return nil
}

// A program is one run of the command, with all its descendants.
type program struct {
	pid    int // 0 when the main process has ended, because another process may get its id
	status syscall.WaitStatus
}

func startProgram(path string, command []string) (*program, error) {
	pid, err := syscall.ForkExec(path, command, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL},
	})
	return &program{pid: pid}, err
}

func (p *program) exitCode() int {
	if p.status.Signaled() {
		return exitSignal + int(p.status.Signal())
	}
	return p.status.ExitStatus()
}

// reap collects the children that have ended. Only ECHILD proves that no descendant is left.
func (p *program) reap() (hasJustEnded, areAllGone bool) {
	for range 1000 { // A program that forks without end must not delay its SIGKILL.
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WALL, nil)
		if pid <= 0 {
			return hasJustEnded, err == syscall.ECHILD
		}
		if pid == p.pid {
			p.pid, p.status, hasJustEnded = 0, status, true
		}
	}
	return hasJustEnded, false
}

func (p *program) signal(signal syscall.Signal) {
	if p.pid != 0 {
		_ = syscall.Kill(p.pid, signal) // If this fails, so does kill, which reports it.
	}
}

// kill begins with one call for many processes, because reading /proc takes long under a CPU limit.
func (p *program) kill() (isRefused bool) {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // all other processes of the container
	} else if p.pid != 0 {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL)
	}
	return signalDescendants(syscall.SIGKILL)
}

// signalDescendants may miss a process that starts meanwhile, so SIGKILL must be repeated.
func signalDescendants(signal syscall.Signal) (isRefused bool) {
	children := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
			// The state and the parent follow the name, which may contain any character.
			if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > 1 {
				parent, _ := strconv.Atoi(string(fields[1]))
				children[parent] = append(children[parent], pid)
			}
		}
	}
	for queue := children[os.Getpid()]; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		isRefused = syscall.Kill(queue[0], signal) == syscall.EPERM || isRefused
	}
	return isRefused
}
