package holdfastctrl

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

var errTermEnded = errors.New("the term of this manager has ended; use the manager of the latest setup")

// A termManager is the manager that Lead passes to the setup function for one term. It runs the added runnables itself:
// some already while this process is a standby, and the others once it leads. All of them stop when the term ends.
type termManager struct {
	manager.Manager
	standbyPhase, leadingPhase phase

	termCtx context.Context
	endTerm context.CancelCauseFunc

	// mustExitAfterTerm makes the process exit when the leadership term ends. It is set once the manager's Elected
	// method has been called, because Elected signals only the start of a term. Only an exit can stop the code that
	// has waited for that signal.
	mustExitAfterTerm atomic.Bool

	mu        sync.Mutex // prevents Add from starting a runnable after stop has begun to wait
	runnables sync.WaitGroup
}

// A phase is a period in which one group of a termManager's runnables runs. The standby phase begins when the process
// starts to wait for the lock, and the leading phase when it becomes the leader. ctx is the context for the phase's
// runnables, and is only valid after started is closed.
type phase struct {
	started chan struct{}
	ctx     context.Context
}

func (p *phase) begin(ctx context.Context) {
	p.ctx = ctx
	close(p.started)
}

func newTermManager(mgr manager.Manager) *termManager {
	t := &termManager{Manager: mgr}
	t.standbyPhase.started, t.leadingPhase.started = make(chan struct{}), make(chan struct{})
	t.termCtx, t.endTerm = context.WithCancelCause(context.Background())
	return t
}

// stop ends the term, and returns a channel that is closed when all runnables have returned.
func (t *termManager) stop() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endTerm(errTermEnded)
	stopped := make(chan struct{})
	go func() {
		t.runnables.Wait()
		close(stopped)
	}()
	return stopped
}

// Add schedules a runnable for this term. It can also be called after setup has returned, for example for a controller
// that waits for its CustomResourceDefinition.
func (t *termManager) Add(runnable manager.Runnable) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.termCtx.Err() != nil {
		return errTermEnded
	}
	t.runnables.Go(func() {
		if err := t.startRunnable(runnable); err != nil {
			t.endTerm(err)
		}
	})
	return nil
}

func (t *termManager) startRunnable(runnable manager.Runnable) error {
	if !needsLeaderElection(runnable) {
		return t.runInPhase(&t.standbyPhase, runnable.Start)
	}
	if it, ok := runnable.(warmable); ok {
		if err := t.runInPhase(&t.standbyPhase, it.Warmup); err != nil {
			return err
		}
	}
	return t.runInPhase(&t.leadingPhase, runnable.Start)
}

// runInPhase waits for the phase to start, and runs step with its context. It ignores an error that step returns after
// that context is cancelled, because a requested stop is not a failure.
func (t *termManager) runInPhase(p *phase, step func(context.Context) error) error {
	select {
	case <-p.started:
		if p.ctx.Err() == nil {
			if err := step(p.ctx); p.ctx.Err() == nil {
				return err
			}
		}
	case <-t.termCtx.Done():
	}
	return nil
}

// needsLeaderElection reports whether a runnable may only run on the leader, by the same rules as controller-runtime.
func needsLeaderElection(runnable manager.Runnable) bool {
	switch it := runnable.(type) {
	case cacheProvider:
		return false
	case manager.LeaderElectionRunnable:
		return it.NeedLeaderElection()
	default:
		return true
	}
}

func (t *termManager) Elected() <-chan struct{} {
	t.mustExitAfterTerm.Store(true)
	return t.leadingPhase.started
}

func (t *termManager) GetControllerOptions() config.Controller {
	options := t.Manager.GetControllerOptions()
	options.SkipNameValidation = new(true) // The warm-up setup has already registered the controller names.
	return options
}

func (t *termManager) GetCache() cache.Cache { return termCache{t.Manager.GetCache(), t.termCtx} }

func (t *termManager) GetFieldIndexer() client.FieldIndexer { return t.GetCache() }
