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

var errEnded = errors.New("the term of this manager has ended; use the manager of the latest setup")

// A term is the manager that one setup sees. Its runnables wait as a standby, work, and stop when the leadership ends.
type term struct {
	manager.Manager
	standby, leading phase

	ended context.Context
	end   context.CancelCauseFunc

	// Code that waits for Elected cannot learn of the end, because with a Lease the process exits then.
	needsExit atomic.Bool

	mu      sync.Mutex // No runnable is added once stop waits.
	running sync.WaitGroup
}

// A phase has its context once it has begun.
type phase struct {
	begun chan struct{}
	ctx   context.Context
}

func (p *phase) begin(ctx context.Context) {
	p.ctx = ctx
	close(p.begun)
}

func newTerm(mgr manager.Manager) *term {
	t := &term{Manager: mgr}
	t.standby.begun, t.leading.begun = make(chan struct{}), make(chan struct{})
	t.ended, t.end = context.WithCancelCause(context.Background())
	return t
}

func (t *term) stop() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end(errEnded)
	stopped := make(chan struct{})
	go func() {
		t.running.Wait()
		close(stopped)
	}()
	return stopped
}

// Add also works after the setup, as for a controller that waits for its CustomResourceDefinition.
func (t *term) Add(runnable manager.Runnable) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended.Err() != nil {
		return errEnded
	}
	spawn(&t.running, func() {
		if err := t.start(runnable); err != nil {
			t.end(err)
		}
	})
	return nil
}

func (t *term) start(runnable manager.Runnable) error {
	if !needsLeader(runnable) {
		return t.during(&t.standby, runnable.Start)
	}
	if it, ok := runnable.(warmable); ok {
		if err := t.during(&t.standby, it.Warmup); err != nil {
			return err
		}
	}
	return t.during(&t.leading, runnable.Start)
}

// during drops an error that follows the end of the phase, because stopping is no failure.
func (t *term) during(p *phase, step func(context.Context) error) error {
	select {
	case <-p.begun:
		if p.ctx.Err() == nil {
			if err := step(p.ctx); p.ctx.Err() == nil {
				return err
			}
		}
	case <-t.ended.Done():
	}
	return nil
}

// needsLeader has the manager's rule.
func needsLeader(runnable manager.Runnable) bool {
	switch it := runnable.(type) {
	case hasCache:
		return false
	case manager.LeaderElectionRunnable:
		return it.NeedLeaderElection()
	default:
		return true
	}
}

func (t *term) Elected() <-chan struct{} {
	t.needsExit.Store(true)
	return t.leading.begun
}

func (t *term) GetControllerOptions() config.Controller {
	options := t.Manager.GetControllerOptions()
	options.SkipNameValidation = ptr.To(true) // The first setup has registered the names.
	return options
}

func (t *term) GetCache() cache.Cache { return termCache{t.Manager.GetCache(), t.ended} }

func (t *term) GetFieldIndexer() client.FieldIndexer { return t.GetCache() }
