package holdfastctrl

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

var errTermEnded = errors.New("the term of this manager has ended; use the manager of the latest setup")

// A termManager is the manager that one setup sees. Its runnables wait as a standby, work, and stop when the leadership ends.
type termManager struct {
	manager.Manager
	standby, leading phase

	termCtx context.Context
	endTerm context.CancelCauseFunc

	// Code that waits for Elected cannot learn of the end, because with a Lease the process exits then.
	mustExitAfterTerm atomic.Bool

	mu        sync.Mutex // No runnable is added once stop waits.
	runnables sync.WaitGroup
}

// A phase has its context once it has begun.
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
	t.standby.started, t.leading.started = make(chan struct{}), make(chan struct{})
	t.termCtx, t.endTerm = context.WithCancelCause(context.Background())
	return t
}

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

// Add also works after the setup, as for a controller that waits for its CustomResourceDefinition.
func (t *termManager) Add(runnable manager.Runnable) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.termCtx.Err() != nil {
		return errTermEnded
	}
	goInGroup(&t.runnables, func() {
		if err := t.startRunnable(runnable); err != nil {
			t.endTerm(err)
		}
	})
	return nil
}

func (t *termManager) startRunnable(runnable manager.Runnable) error {
	if !needsLeaderElection(runnable) {
		return t.runInPhase(&t.standby, runnable.Start)
	}
	if it, ok := runnable.(warmable); ok {
		if err := t.runInPhase(&t.standby, it.Warmup); err != nil {
			return err
		}
	}
	return t.runInPhase(&t.leading, runnable.Start)
}

// runInPhase drops an error that follows the end of the phase, because stopping is no failure.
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

// needsLeaderElection has the manager's rule.
func needsLeaderElection(runnable manager.Runnable) bool {
	switch it := runnable.(type) {
	case hasCache:
		return false
	case manager.LeaderElectionRunnable:
		return it.NeedLeaderElection()
	default:
		return true
	}
}

func (t *termManager) Elected() <-chan struct{} {
	t.mustExitAfterTerm.Store(true)
	return t.leading.started
}

func (t *termManager) GetControllerOptions() config.Controller {
	options := t.Manager.GetControllerOptions()
	options.SkipNameValidation = ptr.To(true) // The first setup has registered the names.
	return options
}

func (t *termManager) GetCache() cache.Cache { return termCache{t.Manager.GetCache(), t.termCtx} }

func (t *termManager) GetFieldIndexer() client.FieldIndexer { return t.GetCache() }
