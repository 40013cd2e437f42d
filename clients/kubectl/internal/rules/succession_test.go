package rules

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// The operator's SuccessionTableTest reads the same cases.
func TestSuccessionFollowsTheTable(t *testing.T) {
	var table struct {
		Cases []struct {
			cluster.Lock
			Name, Move string
			Pods       map[string][]string
			Successors []string
			Harmful    bool
		}
	}
	if err := json.Unmarshal(readFile(t, "../../testdata/succession.json"), &table); err != nil || len(table.Cases) == 0 {
		t.Fatal("no cases", err)
	}
	untested := slices.Clone(HandOverCauses)
	for _, each := range table.Cases {
		each.Metadata.Name = "pay"
		s := Succession{Lock: each.Lock}
		var able []cluster.Pod
		for _, name := range slices.Sorted(maps.Keys(each.Pods)) {
			traits := each.Pods[name]
			if slices.Contains(traits, "cordoned") {
				s.CordonedNodes = append(s.CordonedNodes, name)
			}
			if strings.Contains(fmt.Sprint(each.Pods), "new") && !slices.Contains(traits, "new") {
				s.OutdatedPods = append(s.OutdatedPods, name)
			}
			if pod := podWithTraits(t, name, traits); name != "holder" && s.CanTakeOver(pod) {
				able = append(able, pod)
			}
		}
		holder := podWithTraits(t, "holder", each.Pods["holder"])
		next, cause := s.PredictHandOver(holder, able)
		successors := []string{}
		for _, pod := range slices.SortedStableFunc(slices.Values(able), s.Compare) {
			successors = append(successors, pod.Metadata.Name)
		}
		assertEqual(t, each.Name, successors, each.Successors)
		assertEqual(t, each.Name, strings.TrimSpace(next.Metadata.Name+" "+string(cause)), each.Move)
		assertEqual(t, each.Name, KeepsRunningAfterLockLoss(holder) || FailsJobOnLockLoss(holder), each.Harmful)
		untested = slices.DeleteFunc(untested, func(other HandOverCause) bool { return other == cause })
	}
	if len(untested) > 0 {
		t.Errorf("no case in testdata/succession.json moves the lock for %v; add one, with a rule and a warning for hand-over", untested)
	}
}

func TestThePluginKnowsTheOperatorsCausesInTheirOrder(t *testing.T) {
	source := readFile(t, "../../../../operator/src/main/java/dev/holdfast/operator/lock/handover/HandoverCause.java")
	var declared []HandOverCause
	for _, constant := range regexp.MustCompile(`(?m)^    ([A-Z][A-Z0-9_]*)[(,;]`).FindAllSubmatch(source, -1) {
		declared = append(declared, HandOverCause(constant[1]))
	}
	assertEqual(t, "Causes must list the constants of HandoverCause", HandOverCauses, declared)
}

func TestNoSuccessorIsFailingOrWouldYield(t *testing.T) {
	var s Succession
	s.Lock.Metadata.Name = "pay"
	idle := podWithTraits(t, "a", []string{"never asked"})
	assertEqual(t, "failing", s.CanTakeOver(podWithTraits(t, "b", []string{"failing"})), false)
	assertEqual(t, "no pod asks", s.CanTakeOver(idle), true)
	s.Pods = []cluster.Pod{idle, podWithTraits(t, "c", []string{"asking"})}
	assertEqual(t, "another pod asks", s.CanTakeOver(idle), false)
	s.Lock.Spec.KeepIdleHolder = true
	assertEqual(t, "keepIdleHolder", s.CanTakeOver(idle), true)
}

func podWithTraits(t *testing.T, name string, traits []string) (pod cluster.Pod) {
	pod.Metadata = cluster.Metadata{Name: name, OwnerReferences: []cluster.OwnerReference{{Kind: "StatefulSet", Name: "web", Controller: true}}}
	pod.Spec.NodeName, pod.Spec.InitContainers = name, []cluster.Container{{Name: cluster.SidecarName}}
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: cluster.SidecarName, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	pod.Status.Conditions = []cluster.Condition{{Type: "Ready"}, {Type: "ContainersReady", Status: "True"}, {Type: "holdfast.dev/pay", Reason: "Campaigning"}}
	ready, containers, report := &pod.Status.Conditions[0], &pod.Status.Conditions[1], &pod.Status.Conditions[2]
	for _, trait := range traits {
		switch trait {
		case "new", "cordoned":
		case "zoneA", "zoneB":
			pod.Metadata.Labels = map[string]string{"zone": strings.ToLower(trait[len("zone"):])}
		case "notReady":
			containers.Status = "False"
		case "lost":
			ready.Status = "False"
		case "gated":
			ready.Status, ready.Reason = "False", "ReadinessGatesNotReady"
		case "cutOff":
			report.Reason = "NoQuorum"
		case "deleted":
			pod.Metadata.DeletionTimestamp = &time.Time{}
		case "whenHeld":
			pod.Spec.InitContainers[0].Env = []cluster.EnvVar{{Name: "HOLDFAST_START", Value: "WhenHeld"}}
		case "stop":
			pod.Metadata.Annotations = map[string]string{"holdfast.dev/on-lost": "Stop"}
		case "supervised":
			report.Message = "with holdfast-run, follows"
		case "noWorker":
			report.Message = "without a worker, follows"
		case "failing", "asking", "never asked":
			report.Message = trait + ", follows"
		case "job":
			pod.Metadata.OwnerReferences[0].Kind = "Job"
		default:
			t.Fatal("unknown trait", trait)
		}
	}
	return pod
}
