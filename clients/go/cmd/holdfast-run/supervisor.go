//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
	"github.com/holdfast-dev/holdfast/clients/go/internal/supervision"
)

const (
	startupPeriod      = 10 * time.Second // A program that ends sooner has failed to start.
	minValidityTimeout = 5 * time.Second  // for a lease that is too short to start under
	watchInterval      = 100 * time.Millisecond
	killTimeout        = 10 * time.Second
)

var (
	terminationSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT}
	forwardedSignals   = []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
	errJobIncomplete   = errors.New("the program has not finished its work")
)

// A supervisor waits for the lock, runs the program, and waits again. The client releases the lock after each run.
type supervisor struct {
	options
	programPath  string
	state        *supervisorState
	report       supervision.Report
	abort        func(int, error)
	terminations chan os.Signal
	forwarded    chan os.Signal
	programMutex sync.Mutex // Its holder reaps children and receives the other signals.
}

func supervise(o options, programPath string, abort func(int, error)) (int, error) {
	s := &supervisor{options: o, programPath: programPath, abort: abort, terminations: make(chan os.Signal, 4), forwarded: make(chan os.Signal, 16)}
	s.report.RunsOnce = o.once
	terminations := append(slices.Clone(terminationSignals), o.stopSignal)
	forwarded := slices.DeleteFunc(slices.Clone(forwardedSignals), func(other os.Signal) bool { return other == o.stopSignal })
	signal.Notify(s.terminations, terminations...)
	ctx, _ := signal.NotifyContext(supervision.NewContext(context.Background(), &s.report), terminations...)
	signal.Notify(s.forwarded, forwarded...)
	// Ctrl-Z would freeze only the supervisor. With signal.Ignore, the program would inherit that these are ignored.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGTSTP)
	var err error
	if s.state, err = lockAndLoadState(o); err == nil {
		err = becomeSubreaper()
	}
	if o.noWait && errors.Is(err, errSecondSupervisor) {
		return exitHeld, fmt.Errorf("the program does not start, because %w uses the key %s of %s", errSecondSupervisor, o.key, o.lock)
	} else if err != nil {
		return exitOwnFailure, err
	}
	if o.keepFor != nil {
		removeOldJobStates()
	}
	if os.Getpid() != 1 {
		log.Print("this is not process 1; if it is killed, the program's children may go on")
	}
	time.AfterFunc(time.Minute, func() { warnIfNoReadinessProbe(o) })
	go s.reapInStandby()
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, forwarded...)
	go s.logIgnoredSignals(ignored)
	for len(s.terminations) == 0 {
		if !o.noWait {
			log.Printf("waiting for the lock %s", o.lock)
		}
		result, err := s.acquireAndRun(ctx)
		switch {
		case result != nil && !result.isInterrupted:
			return result.code, nil
		case result != nil && (o.once || result.isPodTerminating):
			return exitInterrupted, nil
		case errors.Is(err, supervision.ErrSeveralHolders):
			return exitOwnFailure, fmt.Errorf("--keep-for needs a lock with holders: 1, but %s allows several holders, so the program could run in several pods; give the program a separate lock", o.lock)
		case errors.Is(err, holdfast.ErrRefused):
			return exitOwnFailure, fmt.Errorf("%w (mode Leader takes no --key, and mode Mutex needs one)", err)
		case o.noWait && errors.Is(err, holdfast.ErrHeld):
			return exitHeld, fmt.Errorf("the program does not start, because another caller holds the key %s of %s", o.key, o.lock)
		case o.noWait && ctx.Err() == nil:
			return exitOwnFailure, err // Without an error, the log already says why the program has not started.
		case errors.Is(err, holdfast.ErrUnavailable):
			log.Print(err)
		}
	}
	return exitSignal + int((<-s.terminations).(syscall.Signal)), nil // Never 0, because a Job has not done its work.
}

// Process 1 inherits what kubectl exec and probes leave behind.
func (s *supervisor) reapInStandby() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	for range ended {
		s.programMutex.Lock()
		new(program).reap()
		s.programMutex.Unlock()
	}
}

// A container cannot read the stop signal of its image.
func (s *supervisor) logIgnoredSignals(ignored <-chan os.Signal) {
	for other := range ignored {
		if s.programMutex.TryLock() {
			s.programMutex.Unlock()
			log.Printf("a standby ignores %s; if that is the image's STOPSIGNAL, name it with --stop-signal", signalName(other.(syscall.Signal)))
		}
	}
}

type runResult struct {
	code             int
	isInterrupted    bool // because of the lock
	isPodTerminating bool
	wasKilled        bool
}

// acquireAndRun returns no result if the program has not started, unless another pod has done its work.
func (s *supervisor) acquireAndRun(ctx context.Context) (r *runResult, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work := func(ctx context.Context, lease holdfast.Lease) error {
		defer cancel()
		// The resignation of a used token may still be on its way, and would release the lock under the program.
		if lease.FencingToken() != s.state.Token {
			s.state.WasKilled = false
			r = s.runProgram(ctx, lease)
		}
		s.updateReport()
		if s.keepFor != nil && (r == nil || r.code != 0 || r.isInterrupted || r.isPodTerminating) {
			return errJobIncomplete
		}
		return nil
	}
	s.updateReport()
	switch {
	case s.key == "":
		err = holdfast.New().Lead(ctx, s.lock, work)
	case s.noWait:
		err = holdfast.New().TryWithKey(ctx, s.lock, s.key, work)
	case s.keepFor == nil:
		err = holdfast.New().WithKey(ctx, s.lock, s.key, work, holdfast.Wait(5*time.Minute))
	default:
		var hasRun bool
		if hasRun, err = holdfast.New().Once(ctx, s.lock, s.key, *s.keepFor, work); !hasRun && err == nil {
			log.Printf("the program does not start, because %s is done", s.key)
			r = &runResult{}
		}
	}
	return r, err
}

func (s *supervisor) updateReport() {
	s.report.WasKilled.Store(s.state.WasKilled)
	s.report.HasFailed.Store(s.state.HasFailed)
}

func (s *supervisor) saveStateOrAbort() {
	if err := s.state.save(); err != nil {
		s.abort(exitOwnFailure, err)
	}
}

func (s *supervisor) runProgram(ctx context.Context, lease holdfast.Lease) *runResult {
	s.programMutex.Lock()
	defer s.programMutex.Unlock()
	defer s.saveStateOrAbort()
	s.state.Token = lease.FencingToken()
	if !s.awaitMinValidity(ctx, lease) {
		return nil
	}
	s.state.StartedAt, s.state.IsStarting = clock.Now(), true
	s.saveStateOrAbort()
	_ = os.Setenv("HOLDFAST_FENCING_TOKEN", strconv.FormatInt(lease.FencingToken(), 10))
	_ = os.Setenv("HOLDFAST_SLOT", strconv.Itoa(lease.Slot()))
	for len(s.forwarded) > 0 { // These were meant for an earlier run.
		<-s.forwarded
	}
	r := runResult{code: exitCannotStart}
	if p, err := startProgram(s.programPath, s.command, s.stopSignal); err != nil {
		log.Printf("%s cannot start: %v", s.programPath, err)
	} else {
		log.Printf("the program has started with fencing token %d", lease.FencingToken())
		r = s.watchProgram(ctx, lease, p)
		log.Printf("the program has ended with exit code %d", r.code)
	}
	if s.state.IsStarting && !r.isInterrupted && !r.isPodTerminating {
		s.state.HasFailed = r.code != 0 || (!s.once && s.keepFor == nil)
	} else if s.state.IsStarting && s.report.IsUnhealthy.Load() {
		s.state.HasFailed = true
	}
	s.state.StartedAt, s.state.IsLate, s.state.WasKilled = 0, false, r.wasKilled
	return &r
}

func (s *supervisor) awaitMinValidity(ctx context.Context, lease holdfast.Lease) bool {
	for startedAt := time.Now(); ctx.Err() == nil && len(s.terminations) == 0; time.Sleep(watchInterval / 4) {
		if lease.ValidFor() >= minValidityToStart(s.grace) {
			return true
		}
		if time.Since(startedAt) > minValidityTimeout {
			log.Printf("the program does not start, because the lease is too short for --grace %v; raise leaseDuration, or lower --grace", s.grace)
			s.state.HasFailed = true
			break
		}
	}
	return false
}

// watchProgram returns when the program and all its descendants are gone. It never waits for the network or for the log.
func (s *supervisor) watchProgram(ctx context.Context, lease holdfast.Lease, p *program) (r runResult) {
	children := make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	defer signal.Stop(children)
	schedule, termEnded := newStopSchedule(s.grace), ctx.Done()
	for {
		wasRunning := p.pid != 0
		hasReaped, areAllGone := p.reap()
		if wasRunning && p.pid == 0 {
			if !areAllGone && !schedule.isStopping && p.exitCode() == 0 {
				log.Print("the program has ended, so the processes that it has left must end too; if it turns into a daemon, keep it in the foreground, as with nginx -g 'daemon off;'")
			}
			// After a pause of the machine, the program may have finished beside another one.
			r.isInterrupted = r.isInterrupted || (lease.ValidFor() == 0 && !r.isPodTerminating)
			schedule.onProgramExit(clock.Now())
		}
		if areAllGone {
			break
		}
		terminate, kill, wait := schedule.dueSignals(clock.Now(), lease.ValidFor(), lease.Check() != nil)
		if terminate {
			r.isInterrupted = true
			p.signalMainProcess(syscall.SIGTERM)
		}
		if kill {
			r.wasKilled = true
			s.killAll(p)
			log.Printf("sent SIGKILL; %s", stopReason(lease))
			break
		}
		if terminate {
			log.Printf("sent %s, %.1f s before SIGKILL; %s", signalName(s.stopSignal), wait.Seconds(), stopReason(lease))
		}
		if hasReaped && p.pid == 0 {
			p.stopOrphans()
			continue
		}
		if s.state.IsStarting && !schedule.isStopping && clock.Now()-s.state.StartedAt >= startupPeriod {
			s.updateStartupState()
		}
		select {
		case <-time.After(min(wait, watchInterval)): // Timers stand still while the machine is suspended.
		case <-children:
		case <-termEnded:
			termEnded = nil
		case other := <-s.forwarded:
			p.signalMainProcess(other.(syscall.Signal))
		case termination := <-s.terminations:
			r.isPodTerminating = true
			schedule.onPodTermination()
			if !r.isInterrupted {
				p.signalMainProcess(termination.(syscall.Signal))
			}
		}
	}
	r.code = p.exitCode()
	r.wasKilled = r.wasKilled || r.code == exitSignal+int(syscall.SIGKILL)
	return r
}

// updateStartupState lets the readiness probe fail until appHealth passes, so that a release that hangs stops its rollout.
func (s *supervisor) updateStartupState() {
	if !s.report.AwaitsHealth.Load() {
		s.state.IsStarting, s.state.IsLate, s.state.HasFailed = false, false, false
		s.updateReport()
		s.saveStateOrAbort()
	} else if !s.state.IsLate {
		s.state.IsLate = true
		s.saveStateOrAbort()
	}
}

func stopReason(lease holdfast.Lease) string {
	if lost := lease.Check(); lost != nil {
		return lost.Error()
	}
	return fmt.Sprintf("the lease has %.1f s left", lease.ValidFor().Seconds())
}

// killAll never returns while a descendant lives, so the lock is not released under it.
func (s *supervisor) killAll(p *program) {
	startedAt, retryDelay := time.Now(), time.Millisecond
	for areAllGone := false; !areAllGone; _, areAllGone = p.reap() {
		if isRefused := p.kill(); isRefused || time.Since(startedAt) > killTimeout {
			if os.Getpid() == 1 { // The kernel kills the whole container when its process 1 ends.
				s.abort(exitOwnFailure, errors.New("a process is left after SIGKILL, so the container ends"))
			}
			log.Print("a process is left after SIGKILL; run the program as the same user, or holdfast-run as process 1")
			retryDelay = time.Second
		}
		time.Sleep(retryDelay)
	}
}
