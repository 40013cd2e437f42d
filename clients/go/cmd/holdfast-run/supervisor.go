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
	startupPeriod = 10 * time.Second // A program that ends sooner has failed to start.
	renewalWait   = 5 * time.Second  // for a lease that is too short to start under
	tick          = 100 * time.Millisecond
	killTimeout   = 10 * time.Second
)

var (
	endingSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT}
	otherSignals  = []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
	errNotDone    = errors.New("the program has not finished its work")
)

// A supervisor waits for the lock, runs the program, and waits again. The client releases the lock after each run.
type supervisor struct {
	options
	path    string
	state   *state
	report  supervision.Report
	abort   func(int, error)
	endings chan os.Signal
	others  chan os.Signal
	running sync.Mutex // Its holder reaps children and receives the other signals.
}

func supervise(o options, path string, abort func(int, error)) (int, error) {
	s := &supervisor{options: o, path: path, abort: abort, endings: make(chan os.Signal, 4), others: make(chan os.Signal, 16)}
	s.report.RunsOnce = o.once
	endings := append(slices.Clone(endingSignals), o.stopSignal)
	others := slices.DeleteFunc(slices.Clone(otherSignals), func(other os.Signal) bool { return other == o.stopSignal })
	signal.Notify(s.endings, endings...)
	ctx, _ := signal.NotifyContext(supervision.With(context.Background(), &s.report), endings...)
	signal.Notify(s.others, others...)
	// Ctrl-Z would freeze only the supervisor. With signal.Ignore, the program would inherit that these are ignored.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGTSTP)
	var err error
	if s.state, err = claimState(o); err == nil {
		err = adoptOrphans()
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
	time.AfterFunc(time.Minute, func() { warnUnlessProbed(o) })
	go s.reapInStandby()
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, others...)
	go s.reportInStandby(ignored)
	for len(s.endings) == 0 {
		if !o.noWait {
			log.Printf("waiting for the lock %s", o.lock)
		}
		result, err := s.holdOnce(ctx)
		switch {
		case result != nil && !result.isInterrupted:
			return result.code, nil
		case result != nil && (o.once || result.isPodEnding):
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
	return exitSignal + int((<-s.endings).(syscall.Signal)), nil // Never 0, because a Job has not done its work.
}

// Process 1 inherits what kubectl exec and probes leave behind.
func (s *supervisor) reapInStandby() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	for range ended {
		s.running.Lock()
		new(program).reap()
		s.running.Unlock()
	}
}

// A container cannot read the stop signal of its image.
func (s *supervisor) reportInStandby(ignored <-chan os.Signal) {
	for other := range ignored {
		if s.running.TryLock() {
			s.running.Unlock()
			log.Printf("a standby ignores %s; if that is the image's STOPSIGNAL, name it with --stop-signal", nameOf(other.(syscall.Signal)))
		}
	}
}

type result struct {
	code          int
	isInterrupted bool // because of the lock
	isPodEnding   bool
	wasKilled     bool
}

// holdOnce returns no result if the program has not started, unless another pod has done its work.
func (s *supervisor) holdOnce(ctx context.Context) (r *result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work := func(ctx context.Context, lease holdfast.Lease) error {
		defer cancel()
		// The resignation of a used token may still be on its way, and would release the lock under the program.
		if lease.FencingToken() != s.state.Token {
			s.state.WasKilled = false
			r = s.runUnder(ctx, lease)
		}
		s.updateReport()
		if s.keepFor != nil && (r == nil || r.code != 0 || r.isInterrupted || r.isPodEnding) {
			return errNotDone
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
			r = &result{}
		}
	}
	return r, err
}

func (s *supervisor) updateReport() {
	s.report.WasKilled.Store(s.state.WasKilled)
	s.report.HasFailed.Store(s.state.HasFailed)
}

func (s *supervisor) save() {
	if err := s.state.save(); err != nil {
		s.abort(exitOwnFailure, err)
	}
}

func (s *supervisor) runUnder(ctx context.Context, lease holdfast.Lease) *result {
	s.running.Lock()
	defer s.running.Unlock()
	defer s.save()
	s.state.Token = lease.FencingToken()
	if !s.awaitValidity(ctx, lease) {
		return nil
	}
	s.state.StartedAt, s.state.IsStarting = clock.Now(), true
	s.save()
	_ = os.Setenv("HOLDFAST_FENCING_TOKEN", strconv.FormatInt(lease.FencingToken(), 10))
	_ = os.Setenv("HOLDFAST_SLOT", strconv.Itoa(lease.Slot()))
	for len(s.others) > 0 { // These were meant for an earlier run.
		<-s.others
	}
	r := result{code: exitCannotStart}
	if p, err := startProgram(s.path, s.command, s.stopSignal); err != nil {
		log.Printf("%s cannot start: %v", s.path, err)
	} else {
		log.Printf("the program has started with fencing token %d", lease.FencingToken())
		r = s.watch(ctx, lease, p)
		log.Printf("the program has ended with exit code %d", r.code)
	}
	if s.state.IsStarting && !r.isInterrupted && !r.isPodEnding {
		s.state.HasFailed = r.code != 0 || (!s.once && s.keepFor == nil)
	} else if s.state.IsStarting && s.report.IsUnhealthy.Load() {
		s.state.HasFailed = true
	}
	s.state.StartedAt, s.state.IsLate, s.state.WasKilled = 0, false, r.wasKilled
	return &r
}

func (s *supervisor) awaitValidity(ctx context.Context, lease holdfast.Lease) bool {
	for begun := time.Now(); ctx.Err() == nil && len(s.endings) == 0; time.Sleep(tick / 4) {
		if lease.ValidFor() >= neededToStart(s.grace) {
			return true
		}
		if time.Since(begun) > renewalWait {
			log.Printf("the program does not start, because the lease is too short for --grace %v; raise leaseDuration, or lower --grace", s.grace)
			s.state.HasFailed = true
			break
		}
	}
	return false
}

// watch returns when the program and all its descendants are gone. It never waits for the network or for the log.
func (s *supervisor) watch(ctx context.Context, lease holdfast.Lease, p *program) (r result) {
	children := make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	defer signal.Stop(children)
	plan, changed := newSchedule(s.grace), ctx.Done()
	for {
		wasRunning := p.pid != 0
		hasReaped, areAllGone := p.reap()
		if wasRunning && p.pid == 0 {
			if !areAllGone && !plan.isStopping && p.exitCode() == 0 {
				log.Print("the program has ended, so the processes that it has left must end too; if it turns into a daemon, keep it in the foreground, as with nginx -g 'daemon off;'")
			}
			// After a pause of the machine, the program may have finished beside another one.
			r.isInterrupted = r.isInterrupted || (lease.ValidFor() == 0 && !r.isPodEnding)
			plan.onProgramEnd(clock.Now())
		}
		if areAllGone {
			break
		}
		terminate, kill, wait := plan.next(clock.Now(), lease.ValidFor(), lease.Check() != nil)
		if terminate {
			r.isInterrupted = true
			p.signal(syscall.SIGTERM)
		}
		if kill {
			r.wasKilled = true
			s.killAll(p)
			log.Printf("sent SIGKILL; %s", reason(lease))
			break
		}
		if terminate {
			log.Printf("sent %s, %.1f s before SIGKILL; %s", nameOf(s.stopSignal), wait.Seconds(), reason(lease))
		}
		if hasReaped && p.pid == 0 {
			p.stopOrphans()
			continue
		}
		if s.state.IsStarting && !plan.isStopping && clock.Now()-s.state.StartedAt >= startupPeriod {
			s.afterStartupPeriod()
		}
		select {
		case <-time.After(min(wait, tick)): // Timers stand still while the machine is suspended.
		case <-children:
		case <-changed:
			changed = nil
		case other := <-s.others:
			p.signal(other.(syscall.Signal))
		case ending := <-s.endings:
			r.isPodEnding = true
			plan.onPodEnd()
			if !r.isInterrupted {
				p.signal(ending.(syscall.Signal))
			}
		}
	}
	r.code = p.exitCode()
	r.wasKilled = r.wasKilled || r.code == exitSignal+int(syscall.SIGKILL)
	return r
}

// afterStartupPeriod lets the readiness probe fail until appHealth passes, so that a release that hangs stops its rollout.
func (s *supervisor) afterStartupPeriod() {
	if !s.report.AwaitsHealth.Load() {
		s.state.IsStarting, s.state.IsLate, s.state.HasFailed = false, false, false
		s.updateReport()
		s.save()
	} else if !s.state.IsLate {
		s.state.IsLate = true
		s.save()
	}
}

func reason(lease holdfast.Lease) string {
	if lost := lease.Check(); lost != nil {
		return lost.Error()
	}
	return fmt.Sprintf("the lease has %.1f s left", lease.ValidFor().Seconds())
}

// killAll never returns while a descendant lives, so the lock is not released under it.
func (s *supervisor) killAll(p *program) {
	begun, pause := time.Now(), time.Millisecond
	for areAllGone := false; !areAllGone; _, areAllGone = p.reap() {
		if isRefused := p.kill(); isRefused || time.Since(begun) > killTimeout {
			if os.Getpid() == 1 { // The kernel kills the whole container when its process 1 ends.
				s.abort(exitOwnFailure, errors.New("a process is left after SIGKILL, so the container ends"))
			}
			log.Print("a process is left after SIGKILL; run the program as the same user, or holdfast-run as process 1")
			pause = time.Second
		}
		time.Sleep(pause)
	}
}
