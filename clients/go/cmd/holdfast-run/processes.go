//go:build linux

package main

import (
	"bytes"
	"log"
	"os"
	"strconv"
	"syscall"
)

// becomeSubreaper keeps daemons among this process's descendants.
func becomeSubreaper() error {
	const setChildSubreaper = 36
	if _, _, err := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); err != 0 {
		return os.NewSyscallError("prctl", err)
	}
	return nil
}

// A program is one run of the command, with all its descendants.
type program struct {
	pid            int // 0 when the main process has ended, because another process may get its id
	status         syscall.WaitStatus
	stopSignal     syscall.Signal
	stopSignalSent map[int]bool // A second signal makes many programs drop their work.
}

func startProgram(path string, command []string, stopSignal syscall.Signal) (*program, error) {
	pid, err := syscall.ForkExec(path, command, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL},
	})
	return &program{pid: pid, stopSignal: stopSignal, stopSignalSent: map[int]bool{}}, err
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
		delete(p.stopSignalSent, pid)
		if pid == p.pid {
			p.pid, p.status = 0, status
		}
	}
	return hasReaped, false
}

// signalMainProcess passes a signal on to the main process. Each SIGTERM counts as the stop signal.
func (p *program) signalMainProcess(signal syscall.Signal) {
	if signal == syscall.SIGTERM {
		signal = p.stopSignal
	}
	if p.pid != 0 {
		p.signalProcess(p.pid, signal)
	}
}

// stopOrphans tells the processes that have lost their parent to stop. Each stops its own children, as it would in a
// container of its own. A pool whose processes got the signal too would drop its tasks.
func (p *program) stopOrphans() {
	for _, pid := range readProcessTree()[os.Getpid()] {
		if !p.stopSignalSent[pid] {
			p.signalProcess(pid, p.stopSignal)
		}
	}
}

func (p *program) signalProcess(pid int, signal syscall.Signal) {
	p.stopSignalSent[pid] = p.stopSignalSent[pid] || signal == p.stopSignal
	if isSuOrRunuser(pid) {
		if children := readProcessTree()[pid]; len(children) > 0 {
			for _, child := range children {
				p.signalProcess(child, signal)
			}
			return
		}
	}
	if signal == p.stopSignal && signal != syscall.SIGTERM && !handlesStopSignal(pid, signal) {
		signal = syscall.SIGTERM // If it is an entry script, its children are orphans next.
	}
	if syscall.Kill(pid, signal) == syscall.EPERM {
		log.Print("the program has changed its user, and refuses signals; add the capability KILL, or set runAsUser instead")
	}
}

// kill begins with one call for many processes, because reading /proc takes long under a CPU limit.
func (p *program) kill() (isPermissionDenied bool) {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // all other processes of the container
	} else if p.pid != 0 {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL)
	}
	return killDescendants()
}

// killDescendants may miss a process that starts meanwhile, so it must be repeated.
func killDescendants() (isPermissionDenied bool) {
	children := readProcessTree()
	for queue := children[os.Getpid()]; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		isPermissionDenied = syscall.Kill(queue[0], syscall.SIGKILL) == syscall.EPERM || isPermissionDenied
	}
	return isPermissionDenied
}

// readProcessTree returns the children of each process.
func readProcessTree() map[int][]int {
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
