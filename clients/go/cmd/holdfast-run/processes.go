//go:build linux

package main

import (
	"bytes"
	"log"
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
	pid        int // 0 when the main process has ended, because another process may get its id
	status     syscall.WaitStatus
	stopSignal syscall.Signal
	isTold     map[int]bool // A second signal makes many programs drop their work.
}

func startProgram(path string, command []string, stopSignal syscall.Signal) (*program, error) {
	pid, err := syscall.ForkExec(path, command, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL},
	})
	return &program{pid: pid, stopSignal: stopSignal, isTold: map[int]bool{}}, err
}

func (p *program) exitCode() int {
	if p.status.Signaled() {
		return exitSignal + int(p.status.Signal())
	}
	return p.status.ExitStatus()
}

// reap collects the children that have ended. Only ECHILD proves that no descendant is left.
func (p *program) reap() (hasReaped, areAllGone bool) {
	for range 1000 { // A program that forks without end must not delay its SIGKILL.
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WALL, nil)
		if pid <= 0 {
			return hasReaped, err == syscall.ECHILD
		}
		hasReaped = true
		delete(p.isTold, pid)
		if pid == p.pid {
			p.pid, p.status = 0, status
		}
	}
	return hasReaped, false
}

// signal passes a signal on to the main process. Each SIGTERM counts as the stop signal.
func (p *program) signal(signal syscall.Signal) {
	if signal == syscall.SIGTERM {
		signal = p.stopSignal
	}
	if p.pid != 0 {
		p.send(p.pid, signal)
	}
}

// stopOrphans tells the processes that have lost their parent to stop. Each stops its own children, as it would in a
// container of its own. A pool whose processes got the signal too would drop its tasks.
func (p *program) stopOrphans() {
	for _, pid := range readChildren()[os.Getpid()] {
		if !p.isTold[pid] {
			p.send(pid, p.stopSignal)
		}
	}
}

func (p *program) send(pid int, signal syscall.Signal) {
	p.isTold[pid] = p.isTold[pid] || signal == p.stopSignal
	if isSu(pid) {
		if children := readChildren()[pid]; len(children) > 0 {
			for _, child := range children {
				p.send(child, signal)
			}
			return
		}
	}
	if signal == p.stopSignal && signal != syscall.SIGTERM && !stopsOn(pid, signal) {
		signal = syscall.SIGTERM // If it is an entry script, its children are orphans next.
	}
	if syscall.Kill(pid, signal) == syscall.EPERM {
		log.Print("the program has changed its user, and refuses signals; add the capability KILL, or set runAsUser instead")
	}
}

// kill begins with one call for many processes, because reading /proc takes long under a CPU limit.
func (p *program) kill() (isRefused bool) {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // all other processes of the container
	} else if p.pid != 0 {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL)
	}
	return killDescendants()
}

// killDescendants may miss a process that starts meanwhile, so it must be repeated.
func killDescendants() (isRefused bool) {
	children := readChildren()
	for queue := children[os.Getpid()]; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		isRefused = syscall.Kill(queue[0], syscall.SIGKILL) == syscall.EPERM || isRefused
	}
	return isRefused
}

// readChildren returns the children of each process.
func readChildren() map[int][]int {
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
	return children
}
