package holdfastctrl_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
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
			old := c.newPod()
			old.options.LeaderElectionReleaseOnCancel = releases
			receive(c.replica, old.startWithLease().elected)

			updated := c.newPod()
			updated.options.LeaderElectionReleaseOnCancel = releases
			updated.startWithHoldfast().awaitPolls(pollsPerLease)
			expectNone(c.replica, updated.elected, "the new version leads beside the old one")
			old.stop()
			receive(c.replica, updated.elected)

			rolledBack := c.newPod().startWithLease()
			rolledBack.awaitPolls(1)
			updated.stop() // Its process lingers.
			rolledBack.awaitPolls(pollsPerLease)
			expectNone(c.replica, rolledBack.elected, "the old version leads before the new one has exited")
			c.locks.Revoke(lock)
			receive(c.replica, updated.exits)
			if holder := *c.lease().Spec.HolderIdentity; holder != sharedIdentity {
				t.Errorf("the holder after the exit is %q", holder)
			}
			receive(c.replica, rolledBack.elected)
		})
	}
}

func TestCutOffLeaderExitsBeforeAnOldStandbyLeads(t *testing.T) {
	c := newCluster(t)
	c.createLease("old leader", 1, time.Now(), nil)
	leader := c.newPod().startWithHoldfast()
	receive(c.replica, leader.elected)
	standby := c.newPod().startWithLease()
	standby.awaitPolls(2)

	leader.isCutOff.Store(true)

	select {
	case <-standby.elected:
		t.Fatal("the old standby leads beside the leader")
	case <-leader.exits:
	}
	receive(c.replica, standby.elected)
}

func TestSlowAPIServerEndsNoTermThatALeaseWouldKeep(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", 1, time.Now(), nil)
	leader := c.newPod()
	leader.latency = 3 * clusterSecond // A read and an update together exceed the timeout of one request.

	receive(c.replica, leader.startWithHoldfast().elected)

	leader.awaitPolls(5)
	expectNone(c.replica, leader.exits, "the leader has exited")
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
			leader := c.newPod()
			leader.options.LeaseDuration, leader.options.RenewDeadline = &each.duration, &each.deadline
			receive(c.replica, leader.startWithHoldfast().elected)
			if written := *c.lease().Spec.LeaseDurationSeconds; written != each.written {
				t.Errorf("the Lease lasts %d s", written)
			}

			leader.isCutOff.Store(true)

			leader.expectExit(each.exits)
		})
	}
}

func TestTermLastsAsLongAsWithClientGoButEndsBeforeTheLease(t *testing.T) {
	for renewDeadline, want := range map[time.Duration]time.Duration{10: 12, 12: 14, 13: 13, 14: 14} {
		if got := holdfastctrl.MaxTimeWithoutRenewalInTest(15, renewDeadline, 2); got != want {
			t.Errorf("with a renew deadline of %d, the term lasts %d instead of %d", renewDeadline, got, want)
		}
	}
}

func TestFailoverBetweenPodsOfOneLockDoesNotWaitForTheLease(t *testing.T) {
	c := newCluster(t)
	c.createLease(sharedIdentity, oneDay, time.Now(), nil)

	receive(c.replica, c.newPod().startWithHoldfast().elected)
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
			leader := c.newPod().startWithHoldfast()
			receive(c.replica, leader.elected)
			c.clockOffset.Add(int64(each.timeAsLeader))
			leader.awaitPolls(4)
			expectNone(c.replica, leader.exits, "the leader has exited before the outage")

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
			leader := c.newPod().startWithHoldfast()
			receive(c.replica, leader.elected)

			if exists {
				must(c.leases.Patch(t.Context(), c.leaseName, types.MergePatchType, []byte(`{"spec":{"holderIdentity":"old"}}`), metav1.PatchOptions{}))
			} else {
				c.newPod().startWithLease()
			}

			receive(c.replica, leader.exits)
		})
	}
}

func TestHolderWithASlowClockIsStillLive(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now().Add(-48*time.Hour), nil)

	standby := c.newPod().startWithHoldfast()

	standby.awaitPolls(pollsPerLease)
	expectNone(c.replica, standby.elected, "the pod leads beside the holder")
}

func TestLeftoverLeaseDoesNotDelayTheTerm(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	c.clockOffset.Store(int64(48 * time.Hour))

	receive(c.replica, c.newPod().startWithHoldfast().elected)
}

func TestNewManagerRefusesALeaseThatThePodMayOnlyRead(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	reader := c.newPod()
	reader.config.Impersonate.UserName = leaseReader

	if _, err := reader.newManager(); err == nil || !strings.Contains(err.Error(), "let its ServiceAccount update Leases") {
		t.Errorf("NewManager has returned %v", err)
	}
}

func TestNewManagerNeitherWritesTheLeaseNorNeedsTheAPIServer(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	version, pod := c.lease().ResourceVersion, c.newPod()

	must(pod.newManager())
	pod.failsWrites.Store(true)
	must(pod.newManager())
	pod.isCutOff.Store(true)
	must(pod.newManager())

	if c.lease().ResourceVersion != version {
		t.Error("the Lease has changed")
	}
}

func TestPodThatMayOnlyReadALeaseThatAppearsLaterFailsInsteadOfLeading(t *testing.T) {
	c := newCluster(t)
	reader := c.newPod()
	reader.config.Impersonate.UserName = leaseReader
	mgr := must(reader.newManager())
	c.createLease("old", 1, time.Now(), nil)
	c.startResult = make(chan error, 1)

	c.run(mgr)

	if err := receive(c.replica, c.startResult); err == nil || !strings.Contains(err.Error(), "may not update the Lease") {
		t.Errorf("the manager has returned %v", err)
	}
	expectNone(c.replica, mgr.Elected(), "the pod leads without the Lease")
	receive(c.replica, c.startStandby())
}

func TestDeletedLeaseStaysDeletedAndEndsTheHour(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", 1, time.Now(), nil)
	leader := c.newPod().startWithHoldfast()
	receive(c.replica, leader.elected)

	// The API server creates a Lease on an update, so the deletion comes between a read and its renewal.
	leader.beforeWrite.Store(new(func() { _ = c.leases.Delete(t.Context(), c.leaseName, metav1.DeleteOptions{}) }))

	leader.awaitPolls(pollsPerLease)
	expectNone(c.replica, leader.exits, "the leader has exited")
	if _, err := c.leases.Get(t.Context(), c.leaseName, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("the Lease exists: %v", err)
	}
}

func TestFailedWritesPreventATermOnlyDuringTheHour(t *testing.T) {
	c := newCluster(t)
	c.createLease(sharedIdentity, 1, time.Now(), map[string]string{seenAt: time.Now().Format(time.RFC3339)})
	pod := c.newPod()
	pod.failsWrites.Store(true)
	pod.startWithHoldfast().awaitPolls(6)
	expectNone(c.replica, pod.elected, "the pod leads without a renewal")

	c.clockOffset.Store(int64(61 * time.Minute))

	receive(c.replica, pod.elected)
	c.startStandby()
	pod.awaitPolls(pollsPerLease)
	expectNone(c.replica, pod.exits, "the leader has yielded, although it can read")
}

func TestPodThatWaitsForTheLeaseCampaignsAgainAfterAnOutageOrALoss(t *testing.T) {
	c := newCluster(t)
	c.createLease("old", oneDay, time.Now(), nil)
	pod := c.newPod().startWithHoldfast()
	c.await("the wait for the Lease", func() bool { return pod.logLines("Waiting for the Lease") != nil })

	c.locks.Revoke(lock)
	pod.awaitPolls(3)
	pod.isCutOff.Store(true)
	pod.awaitPolls(4)
	pod.isCutOff.Store(false)
	c.requireNoError(c.leases.Delete(t.Context(), c.leaseName, metav1.DeleteOptions{}))

	receive(c.replica, pod.elected)
	expectNone(c.replica, pod.exits, "the pod has exited")
}

func TestLeaseThatTheOptionsDoNotNameIsIgnored(t *testing.T) {
	c := newCluster(t)
	c.leaseName = lock
	c.createLease("another program", oneDay, time.Now(), nil)
	t.Cleanup(func() { _ = c.leases.Delete(context.Background(), lock, metav1.DeleteOptions{}) })
	pod := c.newPod()
	pod.options.LeaderElectionID = ""

	receive(c.replica, pod.startWithHoldfast().elected)
}

func TestNewManagerRefusesACustomResourceLock(t *testing.T) {
	pod := newCluster(t).newPod()
	pod.options.LeaderElectionResourceLockInterface = &resourcelock.LeaseLock{}

	if _, err := pod.newManager(); err == nil || !strings.Contains(err.Error(), "name its Lease in LeaderElectionID") {
		t.Errorf("NewManager has returned %v", err)
	}
}

// expectExit waits for the pod's exit, or else checks that the pod outlasts a Lease.
func (p *controllerPod) expectExit(exits bool) {
	p.Helper()
	if exits {
		receive(p.replica, p.exits)
	} else {
		p.awaitPolls(pollsPerLease)
		expectNone(p.replica, p.exits, "the leader has exited")
	}
}
