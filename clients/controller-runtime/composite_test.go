package holdfastctrl_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/ptr"
)

const (
	// These two are stored in Leases, so later versions must keep them.
	sharedIdentity = "holdfast.dev/default/" + lock
	seenAt         = "holdfast.dev/foreign-holder-seen-at"

	// pollsPerLease is a number of polls that takes longer than a Lease lasts.
	pollsPerLease = 10

	// oneDay is the duration of a Lease that does not expire during a test, in seconds.
	oneDay = 24 * 60 * 60
)

func TestRollingUpdateFromALeaseAndBackHasOneLeader(t *testing.T) {
	t.Parallel()
	for _, releases := range []bool{false, true} {
		t.Run(fmt.Sprint("ReleaseOnCancel=", releases), func(t *testing.T) {
			c := newCluster(t)
			old := c.pod()
			old.options.LeaderElectionReleaseOnCancel = releases
			next(c.replica, old.startWithLease().elected)

			updated := c.pod()
			updated.options.LeaderElectionReleaseOnCancel = releases
			updated.startWithHoldfast().awaitPolls(pollsPerLease)
			none(c.replica, updated.elected, "the new version leads beside the old one")
			old.stop()
			next(c.replica, updated.elected)

			rolledBack := c.pod().startWithLease()
			rolledBack.awaitPolls(1)
			updated.stop() // Its process lingers.
			rolledBack.awaitPolls(pollsPerLease)
			none(c.replica, rolledBack.elected, "the old version leads before the new one has exited")
			c.locks.Revoke(lock)
			next(c.replica, updated.exits)
			if holder := *c.lease().Spec.HolderIdentity; holder != sharedIdentity {
				t.Errorf("the holder after the exit is %q", holder)
			}
			next(c.replica, rolledBack.elected)
		})
	}
}

func TestCutOffLeaderExitsBeforeAnOldStandbyLeads(t *testing.T) {
	c := newCluster(t)
	c.createLease("old leader", 1, time.Now(), nil)
	leader := c.pod().startWithHoldfast()
	next(c.replica, leader.elected)
	standby := c.pod().startWithLease()
	standby.awaitPolls(2)

	leader.isCutOff.Store(true)

	select {
	case <-standby.elected:
		t.Fatal("the old standby leads beside the leader")
	case <-leader.exits:
	}
	next(c.replica, standby.elected)
}

func TestSlowAPIServerEndsNoTermThatALeaseWouldKeep(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", 1, time.Now(), nil)
	leader := c.pod()
	leader.latency = 3 * clusterSecond // A read and an update together exceed the timeout of one request.

	next(c.replica, leader.startWithHoldfast().elected)

	leader.awaitPolls(5)
	none(c.replica, leader.exits, "the leader has exited")
}

func TestLeaseKeepsTheTimingsOfTheOptionsIfTheyAreValid(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		duration, deadline time.Duration
		written            int32
		exits              bool
	}{
		{duration: 137 * time.Second, deadline: 107 * time.Second, written: 137},
		{duration: time.Minute, deadline: time.Minute, written: int32(15 * clusterSecond / time.Second), exits: true},
	} {
		t.Run(each.duration.String(), func(t *testing.T) {
			c := newCluster(t)
			c.createLease("old", 1, time.Now(), nil)
			leader := c.pod()
			leader.options.LeaseDuration, leader.options.RenewDeadline = &each.duration, &each.deadline
			next(c.replica, leader.startWithHoldfast().elected)
			if written := *c.lease().Spec.LeaseDurationSeconds; written != each.written {
				t.Errorf("the Lease lasts %d s", written)
			}

			leader.isCutOff.Store(true)

			leader.expectExit(each.exits)
		})
	}
}

func TestFailoverBetweenPodsOfOneLockDoesNotWaitForTheLease(t *testing.T) {
	c := newCluster(t)
	c.createLease(sharedIdentity, oneDay, time.Now(), nil)

	next(c.replica, c.pod().startWithHoldfast().elected)
}

func TestOutageEndsTheTermOnlyWithinAnHourOfAForeignHolder(t *testing.T) {
	t.Parallel()
	ago := func(age time.Duration) map[string]string {
		return map[string]string{seenAt: time.Now().Add(-age).Format(time.RFC3339)}
	}
	for _, each := range []struct {
		name         string
		holder       string
		annotations  map[string]string
		ageOfLease   time.Duration
		timeAsLeader time.Duration
		exits        bool
	}{
		{name: "taken from a foreign holder", holder: "old", timeAsLeader: 58 * time.Minute, exits: true},
		{name: "the hour ends during the term", holder: "old", timeAsLeader: 61 * time.Minute},
		{name: "released by a foreign holder", holder: "", exits: true},
		{name: "taken again after a rollback", holder: "old", annotations: ago(48 * time.Hour), exits: true},
		{name: "left over from an earlier switch", holder: "old", ageOfLease: 2 * time.Hour},
		{name: "recorded by another pod", holder: sharedIdentity, annotations: ago(30 * time.Minute), exits: true},
		{name: "recorded over an hour ago", holder: sharedIdentity, annotations: ago(61 * time.Minute)},
		{name: "an invalid time", holder: sharedIdentity, annotations: map[string]string{seenAt: "soon"}, exits: true},
		{name: "a time in the future counts as now", holder: sharedIdentity, annotations: ago(-48 * time.Hour), timeAsLeader: 61 * time.Minute},
	} {
		t.Run(each.name, func(t *testing.T) {
			c := newCluster(t)
			c.createLease(each.holder, 1, time.Now(), each.annotations)
			c.clockOffset.Add(int64(each.ageOfLease))
			leader := c.pod().startWithHoldfast()
			next(c.replica, leader.elected)
			c.clockOffset.Add(int64(each.timeAsLeader))
			leader.awaitPolls(4)
			none(c.replica, leader.exits, "the leader has exited before the outage")

			leader.isCutOff.Store(true)

			leader.expectExit(each.exits)
		})
	}
}

func TestLiveForeignHolderEndsTheTermOutsideTheHour(t *testing.T) {
	t.Parallel()
	for _, exists := range []bool{false, true} {
		t.Run(fmt.Sprint("the Lease exists: ", exists), func(t *testing.T) {
			c := newCluster(t)
			if exists {
				c.createLease(sharedIdentity, 1, time.Now(), nil)
			}
			leader := c.pod().startWithHoldfast()
			next(c.replica, leader.elected)

			if exists {
				must(c.leases.Patch(t.Context(), c.leaseName, types.MergePatchType, []byte(`{"spec":{"holderIdentity":"old"}}`), metav1.PatchOptions{}))
			} else {
				c.pod().startWithLease()
			}

			next(c.replica, leader.exits)
		})
	}
}

func TestHolderWithASlowClockIsStillLive(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now().Add(-48*time.Hour), nil)

	standby := c.pod().startWithHoldfast()

	standby.awaitPolls(pollsPerLease)
	none(c.replica, standby.elected, "the pod leads beside the holder")
}

func TestLeftoverLeaseDoesNotDelayTheTerm(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	c.clockOffset.Store(int64(48 * time.Hour))

	next(c.replica, c.pod().startWithHoldfast().elected)
}

func TestPodThatMayOnlyReadWaitsForALiveHolderAndWarnsOnce(t *testing.T) {
	c := newCluster(t)
	old := c.pod().startWithLease()
	next(c.replica, old.elected)
	reader := c.pod()
	reader.config.Impersonate.UserName = leaseReader
	reader.startWithHoldfast().awaitPolls(pollsPerLease)
	none(c.replica, reader.elected, "the pod leads beside the holder")

	old.stop()

	next(c.replica, reader.elected)
	reader.awaitPolls(3)
	reader.isCutOff.Store(true)
	reader.awaitPolls(pollsPerLease)
	none(c.replica, reader.exits, "the leader has not survived the outage")
	if warnings := reader.lines("give the pod's ServiceAccount that right"); len(warnings) != 1 {
		t.Errorf("the warnings are %q", warnings)
	}
}

func TestDeletedLeaseStaysDeletedAndEndsTheHour(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", 1, time.Now(), nil)
	leader := c.pod().startWithHoldfast()
	next(c.replica, leader.elected)

	// The API server creates a Lease on an update, so the deletion comes between a read and its renewal.
	leader.beforeWrite.Store(ptr.To(func() { _ = c.leases.Delete(t.Context(), c.leaseName, metav1.DeleteOptions{}) }))

	leader.awaitPolls(pollsPerLease)
	none(c.replica, leader.exits, "the leader has exited")
	if _, err := c.leases.Get(t.Context(), c.leaseName, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("the Lease exists: %v", err)
	}
}

func TestFailedWritesPreventATermOnlyDuringTheHour(t *testing.T) {
	c := newCluster(t)
	c.createLease(sharedIdentity, 1, time.Now(), map[string]string{seenAt: time.Now().Format(time.RFC3339)})
	pod := c.pod()
	pod.failsWrites.Store(true)
	pod.startWithHoldfast().awaitPolls(6)
	none(c.replica, pod.elected, "the pod leads without a renewal")

	c.clockOffset.Store(int64(61 * time.Minute))

	next(c.replica, pod.elected)
	c.standBy()
	pod.awaitPolls(pollsPerLease)
	none(c.replica, pod.exits, "the leader has yielded, although it can read")
}

func TestPodThatWaitsForTheLeaseCampaignsAgainAfterAnOutageOrALoss(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	pod := c.pod().startWithHoldfast()
	c.await("the wait for the Lease", func() bool { return pod.lines("Waiting for the Lease") != nil })

	c.locks.Revoke(lock)
	pod.awaitPolls(3)
	pod.isCutOff.Store(true)
	pod.awaitPolls(4)
	pod.isCutOff.Store(false)
	c.check(c.leases.Delete(t.Context(), c.leaseName, metav1.DeleteOptions{}))

	next(c.replica, pod.elected)
	none(c.replica, pod.exits, "the pod has exited")
}

func TestLeaseThatTheOptionsDoNotNameIsIgnored(t *testing.T) {
	c := newCluster(t)
	c.leaseName = lock
	c.createLease("another program", oneDay, time.Now(), nil)
	t.Cleanup(func() { _ = c.leases.Delete(context.Background(), lock, metav1.DeleteOptions{}) })
	pod := c.pod()
	pod.options.LeaderElectionID = ""
	pod.options.LeaderElectionResourceLockInterface = &resourcelock.LeaseLock{}

	next(c.replica, pod.startWithHoldfast().elected)

	if pod.lines("name its Lease in LeaderElectionID") == nil {
		t.Error("there is no warning about the ignored resource lock")
	}
}

// expectExit waits for the pod's exit, or else checks that the pod outlasts a Lease.
func (p *controllerPod) expectExit(exits bool) {
	p.Helper()
	if exits {
		next(p.replica, p.exits)
	} else {
		p.awaitPolls(pollsPerLease)
		none(p.replica, p.exits, "the leader has exited")
	}
}
