package upgrade

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

type pods = []cluster.Pod

func planned(r planner, group pods, locks []cluster.Lock) []string {
	r.image = "v2"
	var lines []string
	for _, s := range r.plan(group, locks, func(p cluster.Pod) bool { return !strings.HasSuffix(p.Metadata.Name, "unselected") }) {
		line := strings.TrimPrefix(s.String(), "shop/")
		if s.action == actionSkip {
			line = "SKIP " + line
		}
		lines = append(lines, line)
	}
	return lines
}

func TestAPodOfShardsHasRecoveredWhenItTakesPartAgain(t *testing.T) {
	without, with := newPod("a-1", "shards"), newPod("a-1", "shards", holdingShards)
	if err := errors.Join(step{pod: without}.checkPodRecoveredFromRestart(with), step{pod: with}.checkPodRecoveredFromRestart(without)); err != nil {
		t.Error(err)
	}
	assertError(t, step{pod: with}.checkPodRecoveredFromRestart(newPod("a-1", "shards", withLockCondition("shards", "NotHeld", ""))), "neither holds shards nor campaigns")
}

func TestOnlyTheNamesOfGVisorCount(t *testing.T) {
	for name, want := range map[string]bool{"gvisor": true, "runsc-kvm": true, "nvidia": false} {
		if got := mayRunInGVisor(newPod("a-1", "plain", withRuntimeClass(name))); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAPodThatRedisContradictsIsNeitherRestartedNorASuccessor(t *testing.T) {
	var lock cluster.Lock
	lock.Metadata = cluster.Metadata{Namespace: "shop", Name: "pay"}
	lock.Spec.Holders, lock.Spec.LeaseDuration, lock.Spec.Exposure.Service = 2, "10s", &cluster.Service{}
	lock.Status.Conditions = []cluster.Condition{{Type: "Degraded", Status: cluster.True, Reason: cluster.PodNotReporting}}
	lock.Status.DegradedPods = []string{"a-2"}

	got := planned(planner{}, pods{newPod("a-1", "pay", holding("pay")), newPod("a-2", "pay")}, []cluster.Lock{lock})

	want := []string{
		"SKIP a-2: it may hold pay, because Redis contradicts its last report; see kubectl holdfast status shop/pay",
		"a-1: restart its sidecar; it keeps pay; no Service reaches this holder of pay for some seconds",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlan(t *testing.T) {
	const (
		noPlace = "because the pod has nowhere to save leases"
		rollOut = "run kubectl -n shop rollout restart deployment/a"
		runsOn  = "it has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop, so its application would run on " +
			"if the restart lost its lock; change it to holdfast-run LOCK -- COMMAND, or let it end"
	)
	for name, test := range map[string]struct {
		rules planner
		pods  pods
		want  []string
	}{
		"the holder comes last, and keeps its lock": {
			pods: pods{newPod("a-1", "plain", holding("plain")), newPod("a-2", "plain"), newPod("a-3", "plain", withSidecarImage("v2"))},
			want: []string{"a-2: restart its sidecar", "a-1: restart its sidecar; it keeps plain"},
		},
		"shards need no hand-over": {
			pods: pods{newPod("a-1", "shards", holdingShards), newPod("a-2", "shards")},
			want: []string{"a-1: restart its sidecar; its shards of shards may move to other pods", "a-2: restart its sidecar"},
		},
		"an exposed lock moves first": {
			pods: pods{newPod("a-1", "gate,service", holding("gate"), holding("service")), newPod("a-2", "gate,service", withClosedReadinessGate)},
			want: []string{"a-2: restart its sidecar", "a-1: hand gate over to a-2; hand service over to a-2; restart its sidecar"},
		},
		"an exposed lock stays with --keep-holders": {
			rules: planner{keepHolders: true},
			pods:  pods{newPod("a-1", "service", holding("service")), newPod("a-2", "service", withSidecarImage("v2"))},
			want:  []string{"a-1: restart its sidecar; it keeps service; no Service reaches this holder of service for some seconds"},
		},
		"no lock goes to a pod that is not ready, does not campaign or would start": {
			pods: pods{
				newPod("a-1", "gate", holding("gate")), newPod("a-2", "gate", withSidecarImage("v2"), withReadiness("False")),
				newPod("a-3", "gate", withSidecarImage("v2"), withLockCondition("gate", "NotHeld", "")), newPod("b-1", "gate", withSidecarImage("v2"), withStartWhenHeld, withStopOnLoss),
			},
			want: []string{"a-1: restart its sidecar; it keeps gate; no Service reaches this holder of gate for some seconds"},
		},
		"a holder that saves no leases hands over to a pod that has the image": {
			pods: pods{newPod("a-1", "plain", withoutStateVolume, holding("plain")), newPod("a-2unselected", "plain"), newPod("a-3", "plain", withoutStateVolume)},
			want: []string{"a-3: restart its sidecar", "a-1: hand plain over to a-3; restart its sidecar"},
		},
		"two holders that save no leases take turns": {
			pods: pods{newPod("a-1", "plain,other", withoutStateVolume, holding("plain")), newPod("a-2", "plain,other", withoutStateVolume, holding("other"))},
			want: []string{
				"a-1: hand plain over to a-2; restart its sidecar",
				"a-2: hand plain over to a-1; hand other over to a-1; restart its sidecar",
			},
		},
		"a holder that saves no leases is skipped without a successor": {
			rules: planner{acceptedRisks: []risk{riskLostKeys}},
			pods:  pods{newPod("a-1", "plain", withoutStateVolume, holding("plain"))},
			want: []string{"SKIP a-1: plain has no holder for some seconds, " + noPlace + " and no pod can take over; " +
				rollOut + ", or use --accept gap"},
		},
		"a pod that a slow restart would end is skipped": {
			pods: pods{newPod("a-1", "plain", withStartWhenHeld, withStopOnLoss, holding("plain"))},
			want: []string{"SKIP a-1: it has holdfast.dev/on-lost: Stop, so a slow restart of its sidecar would end its work; " + rollOut},
		},
		"a gap can be accepted": {
			rules: planner{acceptedRisks: []risk{riskNoHolder}},
			pods:  pods{newPod("a-1", "short", holding("short"))},
			want: []string{"a-1: restart its sidecar; short has no holder for some seconds, " +
				"because a restart may outlast a lease below 10s and no pod can take over"},
		},
		"only a pod that saves no leases loses its keys": {
			rules: planner{acceptedRisks: []risk{riskNoHolder}},
			pods:  pods{newPod("a-1", "keys", withoutStateVolume), newPod("a-2", "keys")},
			want: []string{
				"SKIP a-1: it loses any keys of keys, " + noPlace + "; " + rollOut + ", or use --accept keys",
				"a-2: restart its sidecar",
			},
		},
		"a WhenHeld pod that nothing would stop is skipped in every state": {
			rules: planner{acceptedRisks: []risk{riskNoHolder, riskLostKeys}},
			pods: pods{
				newPod("a-1", "plain", withStartWhenHeld, withSidecarWaiting("CrashLoopBackOff")), newPod("a-2", "plain", waitingForLock),
				newPod("a-3", "plain", withStartWhenHeld), newPod("a-4", "plain", withStartWhenHeld, holding("plain")),
			},
			want: []string{"SKIP a-1: " + runsOn, "SKIP a-2: " + runsOn, "SKIP a-3: " + runsOn, "SKIP a-4: " + runsOn},
		},
		"the waiting pod of a Job is skipped": {
			pods: pods{newPod("a-1", "plain", waitingForLock, withStopOnLoss, ownedByJob)},
			want: []string{"SKIP a-1: it has holdfast.dev/on-lost: Stop, so a slow restart of its sidecar would end its work; let its Job end"},
		},
		"broken sidecars come first": {
			pods: pods{
				newPod("a-1", "plain"), newPod("a-2", "plain", withSidecarWaiting("ErrImagePull")),
				newPod("a-3", "plain", withSidecarImage("v2"), withSidecarWaiting("CrashLoopBackOff")), newPod("a-4", "plain", withSidecarImage("v2"), withSidecarWaiting("PodInitializing")),
			},
			want: []string{
				"a-2: restart its sidecar; its sidecar does not run now",
				"a-3: wait for its sidecar, which has the image but does not work",
				"a-1: restart its sidecar",
			},
		},
		"an old kubelet would ignore the patch": {
			rules: planner{kubeletVersions: map[string]string{"node1": "v1.31.9-eks-1", "node2": "v1.32.0"}},
			pods:  pods{newPod("a-1", "plain"), newPod("a-2", "plain", onNode("node2"))},
			want:  []string{"SKIP a-1: its Kubernetes node has version v1.31.9-eks-1, and an upgrade in place needs 1.32; " + rollOut, "a-2: restart its sidecar"},
		},
		"a pod whose state is unknown is skipped": {
			pods: pods{newPod("a-1", "deleted"), newPod("a-2", "plain", func(p *cluster.Pod) { p.Status.Conditions = nil })},
			want: []string{
				"SKIP a-1: its lock deleted does not exist; apply the lock, or delete the pod",
				"SKIP a-2: its sidecar has not said whether it holds plain; run this again, or read the sidecar's log",
			},
		},
	} {
		t.Run(name, func(t *testing.T) { assertLines(t, planned(test.rules, test.pods, testLocks()), test.want...) })
	}
}

func TestPlanForPodsThatReleasedVersionsInjected(t *testing.T) {
	read := func(file string, into any) {
		text, err := os.ReadFile("../../../../compatibility/" + file)
		if err == nil {
			err = json.Unmarshal(text, into)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var format0, format1 cluster.Pod
	read("8c2a253/pods/injected-holder.payments.json", &format0)
	read("6b8e1d52/pods/injected-holder.json", &format1)
	locks := make([]cluster.Lock, len(format1.LockNames()))
	for i, name := range format1.LockNames() {
		read("6b8e1d52/resources/DistributedLock."+name+".json", &locks[i])
	}
	r := planner{image: "v2", acceptedRisks: []risk{riskNoHolder, riskLostKeys}}
	all := func(cluster.Pod) bool { return true }

	if s := r.plan(pods{format0}, locks, all)[0]; s.action != actionSkip || !strings.Contains(s.String(), "cannot read the configuration") {
		t.Errorf("a pod of 8c2a253 gets: %v", s)
	}
	assertLines(t, r.plan(pods{format1}, locks, all)[0].lostLocks, "reports", "workers")
	assertLines(t, []string{format1.FencingToken("reports"), format1.Workload().Name}, "1798014644275448", "keeper")
}

func TestGroupsJoinWorkloadsThatShareALeaderLock(t *testing.T) {
	elsewhere := func(p *cluster.Pod) { p.Metadata.Namespace = "zoo" }
	ends := func(p *cluster.Pod) { p.Metadata.DeletionTimestamp = &startTime }
	bare := func(p *cluster.Pod) { p.Spec.InitContainers = nil }
	var got []string
	for _, group := range groupPods(pods{
		newPod("a-1", "plain"), newPod("b-1", "other"), newPod("c-1", "other,plain"), newPod("a-2", "gate"),
		newPod("d-1", "keys"), newPod("d-2", "keys"), newPod("e-1", "keys"),
		newPod("a-3", "plain", elsewhere), newPod("f-1", "short", ends), newPod("g-1", "short", bare),
	}, testLocks()) {
		var names []string
		for _, p := range group {
			names = append(names, p.Metadata.Name)
		}
		got = append(got, strings.Join(names, " "))
	}
	assertLines(t, got, "a-1 a-2 b-1 c-1", "d-1 d-2", "e-1", "a-3")
}
