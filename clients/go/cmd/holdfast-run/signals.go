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

// The C libraries keep the first two real-time signals for themselves.
const sigRTMin = 34

var stopSignals = map[string]syscall.Signal{
	"HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT, "USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2,
	"TERM": syscall.SIGTERM, "WINCH": syscall.SIGWINCH, "PWR": syscall.SIGPWR, "RTMIN+3": sigRTMin + 3,
}

// parseSignal takes what STOPSIGNAL takes in a Dockerfile.
func parseSignal(text string) (syscall.Signal, error) {
	for name, signal := range stopSignals {
		if strings.TrimPrefix(strings.ToUpper(text), "SIG") == name || text == strconv.Itoa(int(signal)) {
			return signal, nil
		}
	}
	return 0, errors.New("write the image's STOPSIGNAL: TERM, INT, QUIT, WINCH, HUP, USR1, USR2, PWR or RTMIN+3")
}

func signalName(signal syscall.Signal) string {
	for name, known := range stopSignals {
		if known == signal {
			return "SIG" + name
		}
	}
	return signal.String()
}

// procStatusField returns a field of a process's status, or nothing if the process has ended.
func procStatusField(pid int, field string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// isSuOrRunuser reports whether a process only changes the user. It passes no signal on, but kills its child two seconds later.
func isSuOrRunuser(pid int) bool {
	return slices.Contains([]string{"su", "runuser"}, procStatusField(pid, "Name"))
}

// handlesStopSignal reports whether a process acts on an image's stop signal. The shell of an entry script does not: it ignores
// WINCH and QUIT, and after INT it waits for its child.
func handlesStopSignal(pid int, signal syscall.Signal) bool {
	if signal == syscall.SIGINT {
		binary, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		if slices.Contains([]string{"ash", "bash", "busybox", "dash", "sh", "zsh"}, filepath.Base(binary)) {
			return false
		}
	}
	caught, _ := strconv.ParseUint(procStatusField(pid, "SigCgt"), 16, 64)
	blocked, _ := strconv.ParseUint(procStatusField(pid, "SigBlk"), 16, 64) // It may wait for the signal with sigwait or signalfd.
	return (caught|blocked)&(1<<(signal-1)) != 0
}
