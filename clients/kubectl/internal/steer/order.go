package steer

import (
	"fmt"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

// An order compares the pods of a lock as the operator does. With another order, the operator would undo a hand-over.
type order struct {
	lock   cluster.Lock
	holder cluster.Pod
	// cordoned has machines, and old has pods.
	cordoned, old []string
}

func readOrder(api cluster.API, lock cluster.Lock, holder cluster.Pod, pods []cluster.Pod) order {
	living := slices.DeleteFunc(slices.Clone(pods), cluster.Pod.IsOver)
	return order{lock, holder, api.CordonedMachines(), api.OldPods(living)}
}

// flaws are what counts against a pod, the gravest first.
func (o order) flaws(pod cluster.Pod) []int {
	return []int{
		count(!pod.Is("ContainersReady") && !pod.StartsWhenHeld()),
		count(slices.Contains(o.cordoned, pod.Spec.NodeName)),
		count(slices.Contains(o.old, pod.Metadata.Name)),
		rules.Rank(o.lock, pod),
	}
}

// best takes, among equals, a pod that outlives the holder's machine.
func (o order) best(pods []cluster.Pod) cluster.Pod {
	key := func(pod cluster.Pod) []int {
		return append(o.flaws(pod), count(pod.Spec.NodeName == o.holder.Spec.NodeName))
	}
	return slices.MinFunc(pods, func(a, b cluster.Pod) int { return slices.Compare(key(a), key(b)) })
}

// warning says why the lock will not stay with its next holder. It is empty if it will.
func (o order) warning(next cluster.Pod, able []cluster.Pod) string {
	best := o.best(append(slices.Clone(able), o.holder))
	switch {
	case slices.Compare(o.flaws(best), o.flaws(next)) >= 0:
	case slices.Contains(o.cordoned, next.Spec.NodeName) && !slices.Contains(o.cordoned, best.Spec.NodeName):
		return fmt.Sprintf("%s runs on %s, and the operator hands locks over from a cordoned machine.", next.Metadata.Name, next.Spec.NodeName)
	case rules.Rank(o.lock, best) < rules.Rank(o.lock, next):
		return fmt.Sprintf("%s has rank %d, so the operator moves the lock back after 5 minutes, to a pod such as %s with rank %d. To keep it there, change spec.prefer.",
			next.Metadata.Name, rules.Rank(o.lock, next), best.Metadata.Name, rules.Rank(o.lock, best))
	}
	return ""
}

func count(isTrue bool) int {
	if isTrue {
		return 1
	}
	return 0
}
