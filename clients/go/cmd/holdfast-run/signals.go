//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// sigRTMin is SIGRTMIN as programs see it. The C library reserves the kernel's first two real-time signals, 32 and 33.
const sigRTMin = 34

var stopSignalsByName = map[string]syscall.Signal{
	"HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT, "USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2,
	"TERM": syscall.SIGTERM, "WINCH": syscall.SIGWINCH, "PWR": syscall.SIGPWR, "RTMIN+3": sigRTMin + 3,
}

// parseSignal parses a signal name or number in the syntax of a Dockerfile's STOPSIGNAL.
func parseSignal(text string) (syscall.Signal, error) {
	for name, signal := range stopSignalsByName {
		if strings.TrimPrefix(strings.ToUpper(text), "SIG") == name || text == strconv.Itoa(int(signal)) {
			return signal, nil
		}
	}
	return 0, errors.New("write the image's STOPSIGNAL: TERM, INT, QUIT, WINCH, HUP, USR1, USR2, PWR or RTMIN+3")
}

func signalName(signal syscall.Signal) string {
	for name, known := range stopSignalsByName {
		if known == signal {
			return "SIG" + name
		}
	}
	return signal.String()
}

// procStatusField returns a field of /proc/PID/status, or "" if the process has exited.
func procStatusField(pid int, field string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// isSuOrRunuser reports whether a process is su or runuser. These wrappers do not forward a stop signal, but kill their
// child two seconds after receiving one.
func isSuOrRunuser(pid int) bool {
	return slices.Contains([]string{"su", "runuser"}, procStatusField(pid, "Name"))
}

// handlesStopSignal reports whether a process reacts to a stop signal other than SIGTERM, as set by a Dockerfile's
// STOPSIGNAL. The shell of an entrypoint script does not: it ignores SIGWINCH and SIGQUIT, and after SIGINT it keeps
// waiting for its child.
func handlesStopSignal(pid int, signal syscall.Signal) bool {
	if signal == syscall.SIGINT {
		binary, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		if slices.Contains([]string{"ash", "bash", "busybox", "dash", "sh", "zsh"}, filepath.Base(binary)) {
			return false
		}
	}
	caught, _ := strconv.ParseUint(procStatusField(pid, "SigCgt"), 16, 64)
	// Count a blocked signal as handled, because the process may read it with sigwait or signalfd.
	blocked, _ := strconv.ParseUint(procStatusField(pid, "SigBlk"), 16, 64)
	return (caught|blocked)&(1<<(signal-1)) != 0
}
