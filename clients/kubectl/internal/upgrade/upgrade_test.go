package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

var background = context.Background()

func holderAndFollower(changes ...podChange) *fakeCluster {
	return newFakeCluster(newPod("a-1", "plain", append(changes, holding("plain"))...), newPod("a-2", "plain", changes...))
}

// interceptOnce runs effect before the first call with this prefix, and makes that call return the effect's error.
func (f *fakeCluster) interceptOnce(call string, effect func() error) {
	f.beforeCall = func(made string) error {
		if !strings.HasPrefix(made, call) {
			return nil
		}
		f.beforeCall = func(string) error { return nil }
		return effect()
	}
}

func (f *fakeCluster) mustUpgrade(t *testing.T, o options) string {
	t.Helper()
	out, err := f.runUpgrade(background, o)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func TestEachPodRecoversBeforeTheNextAndASecondRunDoesNothing(t *testing.T) {
	f := holderAndFollower()

	out := f.mustUpgrade(t, options{})
	again := f.mustUpgrade(t, options{})

	assertLines(t, f.calls, "patch a-2 v2", "patch a-1 v2")
	if !strings.Contains(out, "it still holds plain with token 7") || !strings.Contains(again, "all selected pods have this image") {
		t.Error(out, again)
	}
	if len(f.checkPods) > 0 || !f.pods[0].IsConditionTrue("Ready") {
		t.Errorf("checks left: %v; last pod: %+v", f.checkPods, f.pods[0].Status)
	}
}

func TestClusterWithoutTheHolderNeedsNoHandOver(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "service"), newPod("a-2", "service")).shareWithRemoteCluster(&cluster.Term{Pod: "a-1", Cluster: "fra", FencingToken: 8})
	f.mustUpgrade(t, options{})
	assertLines(t, f.calls, "patch a-1 v2", "patch a-2 v2")
}

func TestHandOverIsDoneIfAnotherClusterTakesTheLock(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "service", holding("service")), newPod("a-2", "service")).shareWithRemoteCluster(nil)
	f.remoteClusterWins = true
	f.mustUpgrade(t, options{})
	assertLines(t, f.calls, "patch a-2 v2", "hand service from a-1 to a-2", "remove the request", "patch a-1 v2")
}

func TestOnlyPodOfAClusterIsSkippedIfItsLockWouldLeave(t *testing.T) {
	out, _ := newFakeCluster(newPod("a-1", "short", holding("short"))).shareWithRemoteCluster(nil).runUpgrade(background, options{})
	if !strings.Contains(out, "skipped shop/a-1: short moves to another cluster") {
		t.Error(out)
	}
}

func TestFollowerBehindAGateNeedNotBecomeReady(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "gate", holding("gate")), newPod("a-2", "gate", withClosedReadinessGate))
	f.mustUpgrade(t, options{})
	assertLines(t, f.calls, "patch a-2 v2", "hand gate from a-1 to a-2", "remove the request", "patch a-1 v2")
}

func TestHandOverThatDoesNotHappenLeavesTheHolderAlone(t *testing.T) {
	f := holderAndFollower(withoutStateVolume)
	f.interceptOnce("hand", func() error { clear(f.pendingKubeletSteps); return nil })
	_, err := f.runUpgrade(background, options{})
	assertError(t, err, "shop/a-1 keeps its sidecar: after 1m0s, plain has no new holder")
	assertLines(t, f.calls, "patch a-2 v2", "hand plain from a-1 to a-2", "remove the request")
}

func TestFollowerThatHasJustGotTheLockIsPlannedAgain(t *testing.T) {
	f := holderAndFollower(withoutStateVolume)
	f.interceptOnce("patch a-2", func() error {
		withLockCondition("plain", "Campaigning", "")(f.findPod("a-1"))
		withLockCondition("plain", "Held", "8")(f.findPod("a-2"))
		return cluster.ErrPodChanged
	})
	f.mustUpgrade(t, options{})
	assertLines(t, f.calls, "patch a-1 v2", "hand plain from a-2 to a-1", "remove the request", "patch a-2 v2")
}

func TestPodThatEndsMeanwhileIsNoFailure(t *testing.T) {
	f := holderAndFollower()
	f.interceptOnce("patch a-2", func() error { f.findPod("a-2").Metadata.DeletionTimestamp = &startTime; return cluster.ErrPodGone })
	f.mustUpgrade(t, options{})
	assertLines(t, f.calls, "patch a-1 v2")
}

func TestImageThatDoesNotStartChangesNoPod(t *testing.T) {
	for name, reason := range map[string]string{
		"missing": "ErrImagePull: not found", "crashing": "exit code 2 unknown option", "deaf": "does not answer as a sidecar",
	} {
		f := holderAndFollower()
		_, err := f.runUpgrade(background, options{image: name})
		assertError(t, err, name+" does not start in namespace shop on Kubernetes node node1", reason, "No pod was changed")
		assertLines(t, f.calls)
		if len(f.checkPods) > 0 {
			t.Errorf("checks left: %v", f.checkPods)
		}
	}
}

func TestPodThatDoesNotRecoverGetsItsImageBack(t *testing.T) {
	for name, after := range map[string]string{"missing": "1s", "unpullable": "500ms", "crashing": "1s", "late-crashing": "1.5s", "deaf": "1m0s"} {
		f := holderAndFollower()
		_, err := f.runUpgrade(background, options{image: name, skipImageCheck: true})
		assertError(t, err, "shop/a-2 did not recover", "Its old sidecar runs again", "has stopped")
		assertLines(t, f.calls, "patch a-2 "+name, "restore a-2 after "+after)
	}
}

func TestWarningFromAnEarlierRunIsNoFailure(t *testing.T) {
	f := holderAndFollower()
	f.warnings = []cluster.PodEvent{{Message: `Failed to pull image "v2"`}}
	f.mustUpgrade(t, options{})
}

func TestPatchWhoseAnswerIsLostIsStillWatched(t *testing.T) {
	f := holderAndFollower()
	f.patchResponseErr = errors.New("connection reset")
	_, err := f.runUpgrade(background, options{image: "missing", skipImageCheck: true})
	assertError(t, err, "Its old sidecar runs again")
}

func TestFailedRestoreSaysHowToDoIt(t *testing.T) {
	f := holderAndFollower()
	f.beforeCall = func(call string) error {
		if strings.HasPrefix(call, "restore") {
			return errors.New("connection refused")
		}
		return nil
	}
	_, err := f.runUpgrade(background, options{image: "missing", skipImageCheck: true})
	assertError(t, err, "connection refused", "kubectl -n shop set image pod/a-2 holdfast=v1")
}

// The condition of the old sidecar still shows the old token when the new one has started.
func TestNewTokenStopsTheUpgrade(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "plain", holding("plain")), newPod("b-1", "other"))
	_, err := f.runUpgrade(background, options{image: "forgetful", skipImageCheck: true})
	assertError(t, err, "no longer holds plain with token 7", "away for longer than the rest of the validity")
	assertLines(t, f.calls, "patch a-1 forgetful")
}

func TestRefusalsComeBeforeAnyChange(t *testing.T) {
	for call, advice := range map[string]string{
		"ask the webhook": "use --image", "try to patch": "the right to patch pods", "create a check": "--skip-image-check",
	} {
		f := holderAndFollower()
		f.interceptOnce(call, func() error { return errors.New("denied") })
		_, err := f.runUpgrade(background, options{})
		assertError(t, err, "denied", advice, "No pod was changed")
		assertLines(t, f.calls)
	}
}

func TestCheckWaitsForRoomInAQuota(t *testing.T) {
	f := holderAndFollower()
	f.interceptOnce("create a check", func() error { return errors.New("exceeded quota: pods") })
	f.mustUpgrade(t, options{})
}

func TestInterruptDeletesTheChecks(t *testing.T) {
	f := holderAndFollower()
	ctx, interrupt := context.WithCancel(background)
	f.interceptOnce("create a check", func() error { interrupt(); return errors.New("signal: interrupt") })
	_, err := f.runUpgrade(ctx, options{})
	assertError(t, err, "interrupted; no pod was changed")
	if len(f.checkPods) > 0 {
		t.Errorf("checks left: %v", f.checkPods)
	}
}

func TestInterruptFinishesThePodThatHasBegun(t *testing.T) {
	for name, want := range map[string][]string{"v2": {"patch a-2 v2"}, "deaf": {"patch a-2 deaf", "restore a-2 after 1m0s"}} {
		f := holderAndFollower()
		ctx, interrupt := context.WithCancel(background)
		f.interceptOnce("patch a-2", func() error { interrupt(); return nil })
		_, err := f.runUpgrade(ctx, options{image: name, skipImageCheck: true})
		assertError(t, err, "command again to go on")
		assertLines(t, f.calls, want...)
	}
}

func TestDryRunAndSkippedPods(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "plain", withoutStateVolume, holding("plain")), newPod("b-1", "other"))
	f.interceptOnce("create a check", func() error { return errors.New("a dry run creates nothing") })

	out, err := f.runUpgrade(background, options{dryRun: true})

	assertLines(t, f.calls)
	if err != skippedPodsError(1) || !strings.Contains(out, "!!  skipped shop/a-1") || !strings.Contains(out, "shop/b-1: restart its sidecar") {
		t.Error(out, err)
	}
	f.beforeCall = func(string) error { return nil }
	if _, err = f.runUpgrade(background, options{}); err != skippedPodsError(1) {
		t.Error(err)
	}
	assertLines(t, f.calls, "patch b-1 v2")
}

func TestImageIsTriedOnEachMachineWithEachPullSecret(t *testing.T) {
	secret := func(namespace string) podChange {
		return func(p *cluster.Pod) {
			p.Metadata.Namespace, p.Spec.ImagePullSecrets = namespace, json.RawMessage(`[{"name":"registry"}]`)
		}
	}
	var got []string
	for _, c := range planImageChecks(pods{
		newPod("a-1", "", withoutStateVolume, withSidecarImage("v0")), newPod("a-2", ""), newPod("a-3", "", onNode("node2")),
		newPod("b-1", "", secret("x")), newPod("b-2", "", secret("x")), newPod("c-1", "", secret("y")),
	}, "v2") {
		got = append(got, c.image+" beside "+c.modelPod.Metadata.Name)
	}
	assertLines(t, got, "v2 beside a-1", "v1 beside a-2", "v2 beside a-3", "v2 beside b-1", "v2 beside c-1")
}

func TestFailureEndsTheOtherWorkAndBeginsNoMore(t *testing.T) {
	var begun atomic.Int32
	err := inParallel(background, 2, []int{1, 2, 3}, func(ctx context.Context, item int) error {
		begun.Add(1)
		if item == 2 {
			return fmt.Errorf("item %d", item)
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if err == nil || err.Error() != "item 2" || begun.Load() != 2 {
		t.Errorf("got %v after %d items", err, begun.Load())
	}
}

func (f *fakeCluster) publishSuccessors(list ...cluster.Successor) {
	for i := range f.locks {
		f.locks[i].Status.Successors = list
	}
}

func TestSuccessorIsOneThatTheOperatorWouldChoose(t *testing.T) {
	lost := func(p *cluster.Pod) { setCondition(p, cluster.Condition{Type: "Ready", Status: "False"}) }
	all := pods{
		newPod("a-1", "service", holding("service")), newPod("a-2", "service", withSidecarImage("v2"), lost),
		newPod("a-3", "service", withSidecarImage("v2")), newPod("a-4", "service", withSidecarImage("v2")), newPod("a-5", "service", withSidecarImage("v2")),
	}
	for _, cause := range []cluster.HandOverCause{cluster.CauseCordon, cluster.CauseRollout} {
		for count, want := range map[int]string{3: "it keeps service", 4: "hand service over to a-4", 5: "hand service over to a-5"} {
			f := newFakeCluster(all[:count]...)
			// The list is stale: it begins with a pod that is gone, and one whose Kubernetes node is lost.
			f.publishSuccessors(cluster.Successor{Pod: "gone", Place: 1}, cluster.Successor{Pod: "a-2", Place: 1}, cluster.Successor{Pod: "a-5", Place: 3},
				cluster.Successor{Pod: "a-4", Place: 4}, cluster.Successor{Pod: "a-3", Place: 5, MovesTo: "a-1", Cause: cause})
			if out, err := f.runUpgrade(t.Context(), options{dryRun: true}); err != nil || !strings.Contains(out, want) {
				t.Errorf("%d pods give %v and %s, want %q", count, err, out, want)
			}
		}
	}
}

func TestTheListOfSuccessorsNeitherSkipsAHolderNorCostsItsLock(t *testing.T) {
	for name, list := range map[string][]cluster.Successor{
		"no list":             nil,
		"only other pods":     {{Pod: "gone", Place: 1}},
		"it cannot take over": {{Pod: "a-2"}},
		"the lock would move": {{Pod: "a-2", Place: 2, MovesTo: "a-1", Cause: cluster.CauseCordon}},
	} {
		for _, risks := range [][]risk{nil, {riskNoHolder}} {
			f := newFakeCluster(newPod("a-1", "plain", withoutStateVolume, holding("plain")), newPod("a-2", "plain", withSidecarImage("v2")))
			f.publishSuccessors(list...)
			if out, err := f.runUpgrade(t.Context(), options{dryRun: true, acceptedRisks: risks}); err != nil || !strings.Contains(out, "hand plain over to a-2") {
				t.Errorf("%s: got %v and %s", name, err, out)
			}
		}
	}
}

func TestEachStepFollowsTheCurrentListOfSuccessors(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "service", holding("service")), newPod("a-2", "service"), newPod("a-3", "service"))
	f.publishSuccessors(cluster.Successor{Pod: "a-2", Place: 1}, cluster.Successor{Pod: "a-3", Place: 2})
	f.beforeCall = func(call string) error {
		if call == "patch a-3 v2" {
			f.publishSuccessors(cluster.Successor{Pod: "a-3", Place: 1}, cluster.Successor{Pod: "a-2", Place: 2})
		}
		return nil
	}
	if out, err := f.runUpgrade(t.Context(), options{}); err != nil || !strings.Contains(out, "hand service over to a-3") {
		t.Errorf("got %v and %s", err, out)
	}
}
