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

func (r *replica) newManager(name string) ctrl.Manager {
	options := r.options()
	options.LeaderElectionID = "never-created"
	mgr, err := holdfastctrl.NewManagerInTest(&rest.Config{Host: r.api.URL}, r.locks.Pod(), name, options, scaledSecond, func(code int) { r.exits <- code })
	r.requireNoError(err)
	return mgr
}

// startManager starts a manager, and returns its Elected.
func (r *replica) startManager(runnables ...manager.Runnable) <-chan struct{} {
	mgr := r.newManager(lock)
	for _, each := range runnables {
		r.requireNoError(mgr.Add(each))
	}
	r.run(mgr)
	return mgr.Elected()
}

func TestRunnablesAndElectedWaitForTheLock(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	standby, tokens := make(chan int64, 10), make(chan int64, 10)
	mgr := r.newManager(lock)
	r.requireNoError(errors.Join(
		mgr.Add(nonLeaderRunnable{func(ctx context.Context) error { standby <- fencingToken(ctx); return nil }}),
		mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { tokens <- fencingToken(ctx); return nil })),
		r.addController(mgr, func(string) {}, func(ctx context.Context) { tokens <- fencingToken(ctx) })))
	r.run(mgr)

	if early := receive(r, standby); early != 0 {
		t.Errorf("the standby has the token %d", early)
	}
	expectNone(r, mgr.Elected(), "the standby is elected")
	expectNone(r, tokens, "the standby has worked")
	r.locks.Revoke(lock)

	receive(r, mgr.Elected())
	if one, other := receive(r, tokens), receive(r, tokens); one == 0 || one != other {
		t.Errorf("the tokens are %d and %d", one, other)
	}
}

func TestProcessKeepsTheLockUntilItExits(t *testing.T) {
	t.Parallel()
	for _, isHandOver := range []bool{false, true} {
		t.Run(strconv.FormatBool(isHandOver), func(t *testing.T) {
			r := newReplica(t)
			receive(r, r.startManager())
			rival := r.startStandby()

			if isHandOver {
				r.locks.HandOver(lock)
			} else {
				r.stop()
			}

			if err := receive(r, r.startResult); (err != nil) != isHandOver || errors.Is(err, holdfast.ErrLost) != isHandOver {
				t.Fatalf("the manager has returned %v", err)
			}
			time.Sleep(12 * scaledSecond)
			expectNone(r, rival, "another pod has led before the exit")
			expectNone(r, r.exits, "the shutdown was cut short")
			r.locks.Revoke(lock)
			if code := receive(r, r.exits); code != 1 {
				t.Errorf("the exit code is %d", code)
			}
		})
	}
}

func TestLossEndsAProcessWhoseManagerCannotStop(t *testing.T) {
	r := newReplica(t)
	receive(r, r.startManager(manager.RunnableFunc(func(context.Context) error {
		<-t.Context().Done()
		return nil
	})))

	r.locks.Revoke(lock)

	receive(r, r.exits)
	expectNone(r, r.startResult, "the manager has not waited for its runnable")
}

func TestProcessThatLingersAfterItsManagerHasFailedExits(t *testing.T) {
	r := newReplica(t)
	broken := errors.New("broken")

	r.startManager(manager.RunnableFunc(func(context.Context) error { return broken }))

	if err := receive(r, r.startResult); !errors.Is(err, broken) {
		t.Errorf("the manager has returned %v", err)
	}
	receive(r, r.exits)
}

func TestStandbyThatStopsJustReturns(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	elected := r.startManager()
	expectNone(r, elected, "the standby is elected")

	r.stop()

	r.requireNoError(receive(r, r.startResult))
	r.locks.Revoke(lock)
	receive(r, r.startStandby())
	expectNone(r, r.exits, "the standby has exited")
}

func TestLockOfAnotherModeEndsTheManager(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold("keys", "one")

	r.run(r.newManager("keys"))

	if err := receive(r, r.startResult); !errors.Is(err, holdfast.ErrRefused) {
		t.Errorf("the manager has returned %v", err)
	}
}

func TestLeaderWithoutTheAPIServerExitsOnlyForAStandbyThatCanUseIt(t *testing.T) {
	t.Parallel()
	for _, failure := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusGatewayTimeout} {
		t.Run(strconv.Itoa(failure), func(t *testing.T) {
			leader := newReplica(t)
			standby := newReplicaWithLocks(t, leader.locks)
			leader.failureStatus, standby.failureStatus = failure, failure
			receive(leader, leader.startManager())
			elected := standby.startManager()

			standby.isCutOff.Store(true)
			leader.isCutOff.Store(true)
			time.Sleep(25 * scaledSecond)
			expectNone(leader, leader.startResult, "the leader has ended in vain")
			standby.isCutOff.Store(false)

			if err := receive(leader, leader.startResult); err == nil {
				t.Error("the manager has returned no error")
			}
			receive(leader, leader.exits)
			expectNone(standby, elected, "the lock was released before the exit")
			leader.locks.Revoke(lock)
			receive(standby, elected)
		})
	}
}

func TestLeaderStaysIfTheStandbyNoticesTheReturnFirst(t *testing.T) {
	r := newReplica(t)
	receive(r, r.startManager())
	r.isCutOff.Store(true)
	time.Sleep(15 * scaledSecond)

	r.startStandby()
	time.Sleep(scaledSecond)
	r.isCutOff.Store(false)

	time.Sleep(6 * scaledSecond)
	expectNone(r, r.startResult, "the leader has ended")
}

func TestWatchesOfALeaderWaitForTheEndOfAnOutage(t *testing.T) {
	r := newReplica(t)
	mgr := r.newManager(lock)
	r.run(mgr)
	receive(r, mgr.Elected())
	r.isCutOff.Store(true)
	time.Sleep(6 * scaledSecond)

	status := r.startWatch(mgr)

	expectNone(r, status, "an informer would back off")
	r.isCutOff.Store(false)
	if got := receive(r, status); got != http.StatusOK {
		t.Errorf("the watch has the status %d", got)
	}
}
