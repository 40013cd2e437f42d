package cluster

import (
	"slices"
	"strconv"
	"strings"
)

// CordonedNodes returns the names of the cordoned Kubernetes nodes. It returns nil if they cannot be listed, as with
// the built-in "view" role.
func (a API) CordonedNodes() []string {
	return a.listClusterScopedNames("nodes", "spec.unschedulable=true")
}

const revisionHashLabel = "controller-revision-hash"

// OutdatedPods returns the names of the pods that a rollout is replacing. As in the operator, a pod is outdated if
// another of these pods has a newer revision of the same workload. A pod whose controller cannot be read is not
// outdated. It sends API requests only if the pods of a workload differ in their revision.
func (a API) OutdatedPods(pods []Pod) (names []string) {
	pods = slices.DeleteFunc(slices.Clone(pods), Pod.IsTerminatingOrFinished)
	isReplaced := func(pod Pod) bool {
		return slices.ContainsFunc(pods, func(other Pod) bool {
			return other.Workload() == pod.Workload() &&
				(other.controllerRef() != pod.controllerRef() || other.Metadata.Labels[revisionHashLabel] != pod.Metadata.Labels[revisionHashLabel])
		})
	}
	if !slices.ContainsFunc(pods, isReplaced) {
		return nil
	}
	revision := a.revisionLookup(pods[0].Metadata.Namespace)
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

// revisionLookup reads the ReplicaSets and StatefulSets of a namespace, and returns a function that gives a pod's
// revision. Within a workload, a newer pod template has a higher number.
func (a API) revisionLookup(namespace string) func(Pod) (revision int, isKnown bool) {
	var owners []Workload
	for _, kind := range []string{"ReplicaSet", "StatefulSet"} {
		found, _ := list[Workload](a, appsAPIPath, Scope{Namespace: namespace}, strings.ToLower(kind)+"s", listOptions{})
		for _, owner := range found {
			owner.Kind = kind // The API server omits the kind in list items.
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
			case pod.Metadata.Labels[revisionHashLabel] == owner.Status.UpdateRevision:
				return 1, true
			default:
				return 0, true
			}
		}
		return 0, false
	}
}

func (p Pod) controllerRef() OwnerReference {
	for _, owner := range p.Metadata.OwnerReferences {
		if owner.Controller {
			return owner
		}
	}
	return OwnerReference{}
}
