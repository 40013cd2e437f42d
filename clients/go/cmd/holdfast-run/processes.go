//go:build linux

package main

import (
	"bytes"
	"log"
	"os"
	"strconv"
	"syscall"
)

// becomeSubreaper makes this process the parent of its orphaned descendants (PR_SET_CHILD_SUBREAPER), so that a program
// cannot escape supervision by daemonizing.
func becomeSubreaper() error {
	const setChildSubreaper = 36
	if _, _, err := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); err != 0 {
		return os.NewSyscallError("prctl", err)
	}
	return nil
}

// A program is one run of the command, with all its descendants.
type program struct {
	pid        int // of the main process; 0 after it has exited, because the PID may be reused
	status     syscall.WaitStatus
	stopSignal syscall.Signal
	// stopSignalSentByPID holds the PIDs that have received the stop signal. Many programs skip their graceful shutdown
	// if they get it a second time.
	stopSignalSentByPID map[int]bool
}

func startProgram(path string, command []string, stopSignal syscall.Signal) (*program, error) {
	pid, err := syscall.ForkExec(path, command, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL},
	})
	return &program{pid: pid, stopSignal: stopSignal, stopSignalSentByPID: map[int]bool{}}, err
}

func (p *program) exitCode() int {
	if p.status.Signaled() {
		return exitCodeSignalBase + int(p.status.Signal())
	}
	return p.status.ExitStatus()
}

// reap collects the exit status of terminated children without blocking. areAllGone is only true after ECHILD, which is
// the only proof that no descendant is left.
func (p *program) reap() (hasReaped, areAllGone bool) {
	for range 1000 { // Limit the loop, so that a program that keeps forking cannot delay its SIGKILL.
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WALL, nil)
		if pid <= 0 {
			return hasReaped, err == syscall.ECHILD
		}
		hasReaped = true
		delete(p.stopSignalSentByPID, pid)
		if pid == p.pid {
			p.pid, p.status = 0, status
		}
	}
	return hasReaped, false
}

// signalMainProcess sends a signal to the program's main process. SIGTERM is replaced by the configured stop signal.
func (p *program) signalMainProcess(signal syscall.Signal) {
	if signal == syscall.SIGTERM {
		signal = p.stopSignal
	}
	if p.pid != 0 {
		p.signalProcess(p.pid, signal)
	}
}

// stopOrphans sends the stop signal to the processes that were reparented to the supervisor. It does not signal their
// children: each orphan shuts those down itself, as it would in its own container. A worker pool would drop its tasks
// if its workers got the signal directly.
func (p *program) stopOrphans() {
	for _, pid := range readProcessTree()[os.Getpid()] {
		if !p.stopSignalSentByPID[pid] {
			p.signalProcess(pid, p.stopSignal)
		}
	}
}

// signalProcess sends a signal to one process, or to its children if it is su or runuser and has any. A process that
// does not handle a custom stop signal gets SIGTERM instead.
func (p *program) signalProcess(pid int, signal syscall.Signal) {
	p.stopSignalSentByPID[pid] = p.stopSignalSentByPID[pid] || signal == p.stopSignal
	if isSuOrRunuser(pid) {
		if children := readProcessTree()[pid]; len(children) > 0 {
			for _, child := range children {
				p.signalProcess(child, signal)
			}
			return
		}
	}
	if signal == p.stopSignal && signal != syscall.SIGTERM && !handlesStopSignal(pid, signal) {
		// Fall back on SIGTERM. If the process is an entrypoint script and exits, its children become orphans, and
		// stopOrphans then sends them the stop signal.
		signal = syscall.SIGTERM
	}
	if syscall.Kill(pid, signal) == syscall.EPERM {
		log.Print("the program has changed its user, and refuses signals; add the capability KILL, or set runAsUser instead")
	}
}

// kill sends SIGKILL to all of the program's processes. It first signals the whole container or process group with a
// single system call, because scanning /proc is slow under a CPU limit.
func (p *program) kill() (isPermissionDenied bool) {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // all other processes of the container
	} else if p.pid != 0 {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL)
	}
	return killDescendants()
}

// killDescendants sends SIGKILL to every descendant found in /proc. It can miss a process that is forked during the
// scan, so the caller must repeat it.
func killDescendants() (isPermissionDenied bool) {
	children := readProcessTree()
	for queue := children[os.Getpid()]; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		isPermissionDenied = syscall.Kill(queue[0], syscall.SIGKILL) == syscall.EPERM || isPermissionDenied
	}
	return isPermissionDenied
}

// readProcessTree scans /proc, and returns the PIDs of each process's children, by parent PID.
func readProcessTree() map[int][]int {
	children := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
			// The state and the parent PID follow the command name, which may contain spaces and parentheses.
			if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > 1 {
				parent, _ := strconv.Atoi(string(fields[1]))
				children[parent] = append(children[parent], pid)
			}
		}
	}
	return children
}
