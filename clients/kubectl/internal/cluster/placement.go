package cluster

import (
	"slices"
	"strconv"
	"strings"
)

// CordonedMachines is empty if the user may not list machines, which the role view does not allow.
func (a API) CordonedMachines() []string { return a.names("nodes", "spec.unschedulable=true") }

const revisionHash = "controller-revision-hash"

// OldPods names those of these pods whose workload has a newer revision among them, as the operator decides it. It asks
// only during a rollout. A pod whose owner cannot be read is not old.
func (a API) OldPods(pods []Pod) (names []string) {
	pods = slices.DeleteFunc(slices.Clone(pods), Pod.IsOver)
	isReplaced := func(pod Pod) bool {
		return slices.ContainsFunc(pods, func(other Pod) bool {
			return other.Workload() == pod.Workload() &&
				(other.controller() != pod.controller() || other.Metadata.Labels[revisionHash] != pod.Metadata.Labels[revisionHash])
		})
	}
	if !slices.ContainsFunc(pods, isReplaced) {
		return nil
	}
	revision := a.revisions(pods[0].Metadata.Namespace)
	for _, pod := range pods {
		own, isKnown := revision(pod)
		if isKnown && slices.ContainsFunc(pods, func(other Pod) bool {
			theirs, _ := revision(other)
			return other.Workload() == pod.Workload() && theirs > own
		}) {
			names = append(names, pod.Metadata.Name)
		}
	}
	return names
}

// revisions returns a function whose number is greater for a newer template of the same workload.
func (a API) revisions(namespace string) func(Pod) (revision int, isKnown bool) {
	var owners []Workload
	for _, kind := range []string{"ReplicaSet", "StatefulSet"} {
		found, _ := list[Workload](a, apps, Scope{Namespace: namespace}, strings.ToLower(kind)+"s", query{})
		for _, owner := range found {
			owner.Kind = kind // The items of a list have none.
			owners = append(owners, owner)
		}
	}
	return func(pod Pod) (int, bool) {
		for _, owner := range owners {
			switch {
			case !owner.Owns(pod):
			case owner.Kind == "ReplicaSet":
				revision, err := strconv.Atoi(owner.Metadata.Annotations["deployment.kubernetes.io/revision"])
				return revision, err == nil
			case pod.Metadata.Labels[revisionHash] == owner.Status.UpdateRevision:
				return 1, true
			default:
				return 0, true
			}
		}
		return 0, false
	}
}

func (p Pod) controller() Owner {
	for _, owner := range p.Metadata.OwnerReferences {
		if owner.Controller {
			return owner
		}
	}
	return Owner{}
}
