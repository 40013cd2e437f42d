package holdfastctrl_test

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"testing"
	"time"

	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

func (r *replica) manager(name string) ctrl.Manager {
	options := r.options()
	options.LeaderElectionID = "never-created"
	mgr, err := holdfastctrl.NewManagerInTest(&rest.Config{Host: r.api.URL}, r.pod(), name, options, second, func(code int) { r.exits <- code })
	r.check(err)
	return mgr
}

// elect starts a manager, and returns its Elected.
func (r *replica) elect(runnables ...manager.Runnable) <-chan struct{} {
	mgr := r.manager(lock)
	for _, each := range runnables {
		r.check(mgr.Add(each))
	}
	r.run(mgr)
	return mgr.Elected()
}

func TestRunnablesAndElectedWaitForTheLock(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	standby, tokens := make(chan int64, 10), make(chan int64, 10)
	mgr := r.manager(lock)
	r.check(errors.Join(
		mgr.Add(everywhere{func(ctx context.Context) error { standby <- token(ctx); return nil }}),
		mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { tokens <- token(ctx); return nil })),
		r.controller(mgr, func(string) {}, func(ctx context.Context) { tokens <- token(ctx) })))
	r.run(mgr)

	if early := next(r, standby); early != 0 {
		t.Errorf("the standby has the token %d", early)
	}
	none(r, mgr.Elected(), "the standby is elected")
	none(r, tokens, "the standby has worked")
	r.locks.Revoke(lock)

	next(r, mgr.Elected())
	if one, other := next(r, tokens), next(r, tokens); one == 0 || one != other {
		t.Errorf("the tokens are %d and %d", one, other)
	}
}

func TestProcessKeepsTheLockUntilItExits(t *testing.T) {
	t.Parallel()
	for _, isHandOver := range []bool{false, true} {
		t.Run(strconv.FormatBool(isHandOver), func(t *testing.T) {
			r := newReplica(t)
			next(r, r.elect())
			rival := r.standBy()

			if isHandOver {
				r.locks.HandOver(lock)
			} else {
				r.stop()
			}

			if err := next(r, r.ended); (err != nil) != isHandOver || errors.Is(err, holdfast.ErrLost) != isHandOver {
				t.Fatalf("the manager has returned %v", err)
			}
			time.Sleep(12 * second)
			none(r, rival, "another pod has led before the exit")
			none(r, r.exits, "the shutdown was cut short")
			r.locks.Revoke(lock)
			if code := next(r, r.exits); code != 1 {
				t.Errorf("the exit code is %d", code)
			}
		})
	}
}

func TestLossEndsAProcessWhoseManagerCannotStop(t *testing.T) {
	r := newReplica(t)
	next(r, r.elect(manager.RunnableFunc(func(context.Context) error {
		<-t.Context().Done()
		return nil
	})))

	r.locks.Revoke(lock)

	next(r, r.exits)
	none(r, r.ended, "the manager has not waited for its runnable")
}

func TestProcessThatLingersAfterItsManagerHasFailedExits(t *testing.T) {
	r := newReplica(t)
	broken := errors.New("broken")

	r.elect(manager.RunnableFunc(func(context.Context) error { return broken }))

	if err := next(r, r.ended); !errors.Is(err, broken) {
		t.Errorf("the manager has returned %v", err)
	}
	next(r, r.exits)
}

func TestStandbyThatStopsJustReturns(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	elected := r.elect()
	none(r, elected, "the standby is elected")

	r.stop()

	r.check(next(r, r.ended))
	r.locks.Revoke(lock)
	next(r, r.standBy())
	none(r, r.exits, "the standby has exited")
}

func TestLockOfAnotherModeEndsTheManager(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold("keys", "one")

	r.run(r.manager("keys"))

	if err := next(r, r.ended); !errors.Is(err, holdfast.ErrRefused) {
		t.Errorf("the manager has returned %v", err)
	}
}

func TestLeaderWithoutTheAPIServerExitsOnlyForAStandbyThatCanUseIt(t *testing.T) {
	t.Parallel()
	for _, failure := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusGatewayTimeout} {
		t.Run(strconv.Itoa(failure), func(t *testing.T) {
			leader := newReplica(t)
			standby := replicaOf(t, leader.locks)
			leader.failure, standby.failure = failure, failure
			next(leader, leader.elect())
			elected := standby.elect()

			standby.isCutOff.Store(true)
			leader.isCutOff.Store(true)
			time.Sleep(25 * second)
			none(leader, leader.ended, "the leader has ended in vain")
			standby.isCutOff.Store(false)

			if err := next(leader, leader.ended); err == nil {
				t.Error("the manager has returned no error")
			}
			next(leader, leader.exits)
			none(standby, elected, "the lock was released before the exit")
			leader.locks.Revoke(lock)
			next(standby, elected)
		})
	}
}

func TestLeaderStaysIfTheStandbyNoticesTheReturnFirst(t *testing.T) {
	r := newReplica(t)
	next(r, r.elect())
	r.isCutOff.Store(true)
	time.Sleep(15 * second)

	r.standBy()
	time.Sleep(second)
	r.isCutOff.Store(false)

	time.Sleep(6 * second)
	none(r, r.ended, "the leader has ended")
}

func TestWatchesOfALeaderWaitForTheEndOfAnOutage(t *testing.T) {
	r := newReplica(t)
	mgr := r.manager(lock)
	r.run(mgr)
	next(r, mgr.Elected())
	r.isCutOff.Store(true)
	time.Sleep(6 * second)

	status := r.watch(mgr)

	none(r, status, "an informer would back off")
	r.isCutOff.Store(false)
	if got := next(r, status); got != http.StatusOK {
		t.Errorf("the watch has the status %d", got)
	}
}

func TestLeaderWithAnOldSidecarEndsAsWithALease(t *testing.T) {
	r := newReplica(t)
	r.isOld = true
	next(r, r.elect())

	r.isCutOff.Store(true)

	if err := next(r, r.ended); err == nil {
		t.Error("the manager has returned no error")
	}
}
