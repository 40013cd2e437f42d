//go:build linux

// Command holdfast-run runs a program only while its pod holds a lock. See docs/run.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

const usage = `usage: holdfast-run [--key KEY [--keep-for 1h | --no-wait]] [--once] [--grace 2s] [--stop-signal TERM] LOCK -- PROGRAM [ARGUMENT]...
       holdfast-run [--key KEY] --ready LOCK
       holdfast-run [--key KEY] --live-after 30s LOCK -- CHECK [ARGUMENT]...
       holdfast-run --install FILE

Runs PROGRAM only while this pod holds LOCK, with HOLDFAST_FENCING_TOKEN and HOLDFAST_SLOT.

  --key          the key, for a lock of mode Mutex
  --keep-for     after PROGRAM has succeeded in one pod, the others exit with 0 for this long, from 1s to 24h
  --no-wait      exit with 73 if another caller holds the key, instead of waiting for it; implies --once
  --once         exit with 75 if PROGRAM had to stop, instead of waiting for the lock again
  --grace        the time from SIGTERM to SIGKILL when the lease runs out, from 0s to 6s
  --stop-signal  the image's STOPSIGNAL, which then replaces SIGTERM
  --ready        a readiness probe, which fails after PROGRAM has failed to start
  --live-after   a liveness probe, which runs CHECK only when PROGRAM has run for this long
  --install      copy this binary to FILE
  --version      print the version`

// The exit codes follow sysexits.h and timeout(1).
const (
	exitCodeKeyHeld           = 73
	exitCodeInterrupted       = 75
	exitCodeSupervisorFailure = 125
	exitCodeCannotStart       = 126
	exitCodeCommandNotFound   = 127
	exitCodeSignalBase        = 128
)

// version is set by the linker in release builds.
var version = "0.1.0-SNAPSHOT"

type options struct {
	lock, key, installPath string
	once, ready, version   bool
	noWait                 bool
	grace                  time.Duration
	liveAfter, keepFor     *time.Duration
	stopSignal             syscall.Signal
	command                []string
}

// init pins the main goroutine to the main thread. The kernel sends Pdeathsig to the program when the thread that
// started it exits, so the program must be started from a thread that lives as long as the process.
func init() { runtime.LockOSThread() }

func main() {
	output := startAsyncLog()
	exit := func(code int, err error) {
		if err != nil {
			log.Print(err)
		}
		output.flush()
		os.Exit(code)
	}
	exit(run(os.Args[1:], exit))
}

// run executes the command line and returns the exit code. abort exits the process immediately, and is the only way to
// exit without releasing the lock.
func run(arguments []string, abort func(int, error)) (int, error) {
	o, err := parseOptions(arguments)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Println(usage)
		return 0, nil
	case err != nil:
		return exitCodeSupervisorFailure, fmt.Errorf("%w\n%s", err, usage)
	case o.version:
		fmt.Println("holdfast-run", version)
		return 0, nil
	case o.installPath != "":
		return installBinary(o.installPath)
	case o.ready:
		return probeReadiness(o)
	}
	// Resolve the command before waiting for the lock, so that a standby pod reports a missing executable immediately.
	path, err := exec.LookPath(o.command[0])
	switch {
	case errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist):
		return exitCodeCommandNotFound, err
	case err != nil:
		return exitCodeCannotStart, err
	case o.liveAfter != nil:
		return probeLiveness(o, path)
	}
	return supervise(o, path, abort)
}

func parseOptions(arguments []string) (o options, err error) {
	flags := flag.NewFlagSet("holdfast-run", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.key, "key", "", "")
	flags.StringVar(&o.installPath, "install", "", "")
	flags.BoolVar(&o.once, "once", false, "")
	flags.BoolVar(&o.noWait, "no-wait", false, "")
	flags.BoolVar(&o.ready, "ready", false, "")
	flags.BoolVar(&o.version, "version", false, "")
	flags.DurationVar(&o.grace, "grace", 2*time.Second, "")
	flags.Func("live-after", "", func(text string) error {
		after, err := time.ParseDuration(text)
		o.liveAfter = &after
		return err
	})
	flags.Func("keep-for", "", func(text string) error {
		kept, err := time.ParseDuration(text)
		if o.keepFor = &kept; err != nil || kept < time.Second || kept > 24*time.Hour {
			return errors.New("write a duration from 1s to 24h")
		}
		return nil
	})
	o.stopSignal = syscall.SIGTERM
	flags.Func("stop-signal", "", func(text string) (err error) {
		o.stopSignal, err = parseSignal(text)
		return err
	})
	if err := flags.Parse(arguments); err != nil || o.version || o.installPath != "" {
		return o, err
	}
	switch o.lock = flags.Arg(0); {
	case o.lock == "":
		return o, errors.New("name a lock")
	case o.ready && flags.NArg() > 1:
		return o, errors.New("write nothing after the lock of --ready")
	case o.ready:
		return o, nil
	case flags.NArg() < 3 || flags.Arg(1) != "--":
		return o, errors.New("write the options first, then the lock, then -- and the program")
	case o.keepFor != nil && o.key == "":
		return o, errors.New("--keep-for needs --key, and a lock of mode Mutex")
	case o.noWait && o.key == "":
		return o, errors.New("--no-wait needs --key, and a lock of mode Mutex")
	case o.noWait && o.keepFor != nil:
		return o, errors.New("--keep-for waits until the work is done, so it excludes --no-wait; remove one of them")
	case o.grace < 0 || o.grace > maxGracePeriod:
		return o, errors.New("--grace must be from 0s to 6s, because a sidecar gives a validity of 10s at most")
	}
	// --no-wait implies --once. Otherwise the supervisor would try to acquire the key again after an interrupted run,
	// and could exit with exitCodeKeyHeld. That code would wrongly tell the caller that the program never started.
	o.once = o.once || o.noWait
	o.command = flags.Args()[2:]
	return o, nil
}

// installBinary implements --install: it copies this executable to file.
func installBinary(file string) (int, error) {
	self, err := os.ReadFile("/proc/self/exe")
	if err == nil {
		err = os.WriteFile(file, self, 0o755)
	}
	if err != nil {
		return exitCodeSupervisorFailure, fmt.Errorf("%w; name a file in a writable volume", err)
	}
	return 0, nil
}
