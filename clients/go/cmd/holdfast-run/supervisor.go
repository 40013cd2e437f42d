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
	// startupPeriod is how long the program must run before its start counts as successful. If the lock has an
	// appHealth check, that must have passed too.
	startupPeriod = 10 * time.Second
	// validityWaitTimeout is how long to wait for renewals to raise the validity to minValidityToStart.
	validityWaitTimeout = 5 * time.Second
	// leaseCheckInterval is the longest time between two checks of the lease while the program runs.
	leaseCheckInterval = 100 * time.Millisecond
	// exitAfterKillTimeout is how long killAll waits for processes to exit after SIGKILL. After that, the supervisor
	// exits if it is PID 1, which ends the container. Otherwise it logs a message and keeps trying.
	exitAfterKillTimeout = 10 * time.Second
)

var (
	terminationSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT}
	forwardedSignals   = []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
	errJobIncomplete   = errors.New("the program has not finished its work")
)

// A supervisor repeatedly acquires the lock and runs the program while it holds it. The client releases the lock after
// each run.
type supervisor struct {
	options
	programPath string
	state       *supervisorState
	report      supervision.Report
	// abort exits the process without releasing the lock.
	abort                func(int, error)
	receivedTerminations chan os.Signal
	signalsToForward     chan os.Signal
	// programMutex is held while the program runs, so that reapZombiesInStandby does not reap its processes, and
	// logIgnoredSignals does not log its signals.
	programMutex sync.Mutex
}

func supervise(o options, programPath string, abort func(int, error)) (int, error) {
	s := &supervisor{options: o, programPath: programPath, abort: abort, receivedTerminations: make(chan os.Signal, 4), signalsToForward: make(chan os.Signal, 16)}
	s.report.RunsOnce = o.once
	terminations := append(slices.Clone(terminationSignals), o.stopSignal)
	forwarded := slices.DeleteFunc(slices.Clone(forwardedSignals), func(other os.Signal) bool { return other == o.stopSignal })
	signal.Notify(s.receivedTerminations, terminations...)
	ctx, _ := signal.NotifyContext(supervision.NewContext(context.Background(), &s.report), terminations...)
	signal.Notify(s.signalsToForward, forwarded...)
	// Catch and discard these signals. SIGTSTP (Ctrl-Z) would suspend the supervisor but not the program. signal.Ignore
	// is unsuitable, because the program would inherit the ignored disposition.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGTSTP)
	var err error
	if s.state, err = lockAndLoadState(o); err == nil {
		err = becomeSubreaper()
	}
	if o.noWait && errors.Is(err, errSupervisorAlreadyRunning) {
		return exitCodeKeyHeld, fmt.Errorf("the program does not start, because %w uses the key %q of %s", errSupervisorAlreadyRunning, o.key, o.lock)
	} else if err != nil {
		return exitCodeSupervisorFailure, err
	}
	if o.keepFor != nil {
		removeOldJobStates()
	}
	if os.Getpid() != 1 {
		log.Print("this is not process 1; if it is killed, the program's children may go on")
	}
	time.AfterFunc(time.Minute, func() { warnIfNoReadinessProbe(o) })
	go s.reapZombiesInStandby()
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, forwarded...)
	go s.logIgnoredSignals(ignored)
	for len(s.receivedTerminations) == 0 {
		if !o.noWait {
			log.Printf("waiting for the lock %s", o.lock)
		}
		result, err := s.acquireAndRun(ctx)
		switch {
		case result != nil && !result.isInterrupted:
			return result.code, nil
		case result != nil && (o.once || result.isPodTerminating):
			return exitCodeInterrupted, nil
		case errors.Is(err, supervision.ErrSeveralHolders):
			return exitCodeSupervisorFailure, fmt.Errorf("--keep-for needs a lock with holders: 1, but %s allows several holders, so the program could run in several pods; give the program a separate lock", o.lock)
		case errors.Is(err, supervision.ErrSidecarIgnoresWorkers):
			return exitCodeSupervisorFailure, err
		case errors.Is(err, holdfast.ErrRefused):
			return exitCodeSupervisorFailure, fmt.Errorf("%w (mode Leader takes no --key, and mode Mutex needs one)", err)
		case o.noWait && errors.Is(err, holdfast.ErrHeld):
			return exitCodeKeyHeld, fmt.Errorf("the program does not start, because another caller holds the key %q of %s", o.key, o.lock)
		case o.noWait && ctx.Err() == nil:
			return exitCodeSupervisorFailure, err // If err is nil, the reason why the program did not start was logged.
		case errors.Is(err, holdfast.ErrUnavailable):
			log.Print(err)
		}
	}
	// Never exit with 0 here, or a Kubernetes Job would count as complete although the program has not finished.
	return exitCodeSignalBase + int((<-s.receivedTerminations).(syscall.Signal)), nil
}

// reapZombiesInStandby reaps zombie processes while the program is not running. As PID 1, the supervisor inherits the
// orphans of kubectl exec and of exec probes.
func (s *supervisor) reapZombiesInStandby() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	for range ended {
		s.programMutex.Lock()
		new(program).reap()
		s.programMutex.Unlock()
	}
}

// logIgnoredSignals logs signals such as SIGHUP that arrive while there is no program to forward them to. Such a signal
// may be the image's STOPSIGNAL, which holdfast-run cannot look up, so the message suggests --stop-signal.
func (s *supervisor) logIgnoredSignals(ignored <-chan os.Signal) {
	for other := range ignored {
		if s.programMutex.TryLock() {
			s.programMutex.Unlock()
			log.Printf("a standby ignores %s; if that is the image's STOPSIGNAL, name it with --stop-signal", signalName(other.(syscall.Signal)))
		}
	}
}

// A runResult describes how one run of the program ended.
type runResult struct {
	code             int
	isInterrupted    bool // the lock was lost, about to expire, or being handed over
	isPodTerminating bool
	wasKilled        bool
}

// acquireAndRun acquires the lock, runs the program once, and releases the lock. If another pod has already completed
// this --keep-for job, it returns a successful result without running the program. In every other case in which the
// program does not start, the result is nil.
func (s *supervisor) acquireAndRun(ctx context.Context) (r *runResult, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work := func(ctx context.Context, lease holdfast.Lease) error {
		defer cancel()
		// Never run the program twice under the same fencing token. The request that resigned from that term may still
		// be in flight, and would release the lock while the program runs.
		if lease.FencingToken() != s.state.Token {
			s.state.WasKilled = false
			r = s.runProgram(ctx, lease)
		}
		s.copyLastRunOutcomeToSidecarReport()
		if s.keepFor != nil && (r == nil || r.code != 0 || r.isInterrupted || r.isPodTerminating) {
			return errJobIncomplete
		}
		return nil
	}
	s.copyLastRunOutcomeToSidecarReport()
	switch {
	case s.key == "":
		err = holdfast.New().Lead(ctx, s.lock, work)
	case s.noWait:
		err = holdfast.New().TryWithKey(ctx, s.lock, s.key, work)
	case s.keepFor == nil:
		err = holdfast.New().WithKey(ctx, s.lock, s.key, work, holdfast.Wait(noDeadline))
	default:
		var hasRun bool
		if hasRun, err = holdfast.New().Once(ctx, s.lock, s.key, *s.keepFor, work); !hasRun && err == nil {
			log.Printf("the program does not start, because %q is done", s.key)
			r = &runResult{}
		}
	}
	return r, err
}

// copyLastRunOutcomeToSidecarReport copies two flags from the saved state to s.report: whether the program's last run
// was killed, and whether its last start failed. The client sends them to the sidecar as request headers.
func (s *supervisor) copyLastRunOutcomeToSidecarReport() {
	s.report.WasKilled.Store(s.state.WasKilled)
	s.report.LastStartFailed.Store(s.state.HasFailed)
}

func (s *supervisor) saveStateOrAbort() {
	if err := s.state.save(); err != nil {
		s.abort(exitCodeSupervisorFailure, err)
	}
}

// runProgram runs the program under the lease, and records the outcome in the state file. It returns nil if the lease
// did not reach enough validity to start before a timeout, a cancellation or a termination signal.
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
	for len(s.signalsToForward) > 0 { // Discard signals that arrived before this run.
		<-s.signalsToForward
	}
	r := runResult{code: exitCodeCannotStart}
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

// awaitMinValidity waits until the lease has enough validity to start the program, and reports whether it has.
func (s *supervisor) awaitMinValidity(ctx context.Context, lease holdfast.Lease) bool {
	for startedAt := time.Now(); ctx.Err() == nil && len(s.receivedTerminations) == 0; time.Sleep(leaseCheckInterval / 4) {
		if lease.ValidFor() >= minValidityToStart(s.grace) {
			return true
		}
		if time.Since(startedAt) > validityWaitTimeout {
			log.Printf("the program does not start, because the lease is too short for --grace %v; raise leaseDuration, or lower --grace", s.grace)
			s.state.HasFailed = true
			break
		}
	}
	return false
}

// watchProgram forwards signals to the program, and stops it before the lease expires. It returns when the program and
// all its descendants have exited. It never blocks on the network or on logging.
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
			// If the lease has already expired, as after a pause of the host, the program may have overlapped with the
			// next holder's. Count the run as interrupted.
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
			log.Printf("sent SIGKILL; %s", s.stopReason(lease))
			break
		}
		if terminate {
			log.Printf("sent %s; %s", signalName(s.stopSignal), s.stopReason(lease))
		}
		if hasReaped && p.pid == 0 {
			p.stopOrphans()
			continue
		}
		if s.state.IsStarting && !schedule.isStopping && clock.Now()-s.state.StartedAt >= startupPeriod {
			s.markProgramStartedOrUnready()
		}
		select {
		// Wake up regularly, because timers stop while the host is suspended.
		case <-time.After(min(wait, leaseCheckInterval)):
		case <-children:
		case <-termEnded:
			termEnded = nil
		case other := <-s.signalsToForward:
			p.signalMainProcess(other.(syscall.Signal))
		case termination := <-s.receivedTerminations:
			r.isPodTerminating = true
			schedule.onPodTermination()
			if !r.isInterrupted {
				p.signalMainProcess(termination.(syscall.Signal))
			}
		}
	}
	r.code = p.exitCode()
	r.wasKilled = r.wasKilled || r.code == exitCodeSignalBase+int(syscall.SIGKILL)
	return r
}

// markProgramStartedOrUnready is called once the program has run for startupPeriod. It records the start as successful,
// unless the program has not passed the lock's health check (spec.appHealth) yet. In that case it makes the readiness
// probe fail, which stops the rollout of a version that hangs at startup.
func (s *supervisor) markProgramStartedOrUnready() {
	if !s.report.AwaitsFirstHealthPass.Load() {
		s.state.IsStarting, s.state.IsLate, s.state.HasFailed = false, false, false
		s.copyLastRunOutcomeToSidecarReport()
		s.saveStateOrAbort()
	} else if !s.state.IsLate {
		s.state.IsLate = true
		s.saveStateOrAbort()
	}
}

func (s *supervisor) stopReason(lease holdfast.Lease) string {
	if lost := lease.Check(); lost != nil {
		return lost.Error()
	}
	reason := fmt.Sprintf("the lease has %.1f s left", lease.ValidFor().Seconds())
	if cause, _ := s.report.EndingCause.Load().(string); cause != "" {
		return fmt.Sprintf("%s, because %s (lock %q, key %q)", reason, cause, s.lock, s.key)
	}
	return reason
}

// killAll sends SIGKILL until every descendant has exited. It does not return earlier, so that the lock is never
// released while one of them is running.
func (s *supervisor) killAll(p *program) {
	startedAt, retryDelay := time.Now(), time.Millisecond
	for areAllGone := false; !areAllGone; _, areAllGone = p.reap() {
		if isRefused := p.kill(); isRefused || time.Since(startedAt) > exitAfterKillTimeout {
			if os.Getpid() == 1 { // When PID 1 exits, the kernel kills all other processes of the container.
				s.abort(exitCodeSupervisorFailure, errors.New("a process is left after SIGKILL, so the container ends"))
			}
			log.Print("a process is left after SIGKILL; run the program as the same user, or holdfast-run as process 1")
			retryDelay = time.Second
		}
		time.Sleep(retryDelay)
	}
}
