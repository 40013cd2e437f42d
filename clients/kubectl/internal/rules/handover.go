package rules

import (
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// IsFitToHold reports whether a pod's own status shows that it could work with the lock, as a standby or as the holder.
// It overrides the lock's list of successors, which may be stale.
func IsFitToHold(lock cluster.Lock, pod cluster.Pod, all []cluster.Pod) bool {
	name := lock.Metadata.Name
	return pod.HasSidecar() && !pod.IsTerminatingOrFinished() && !pod.IsOnUnreachableNode() && !pod.LacksWorker(name) &&
		!WouldYieldToPodWhoseAppPolls(lock, pod, all) && (pod.IsConditionTrue("ContainersReady") && !pod.ReportsContainersNotRunning(name) || pod.StartsOnlyWhenHoldingLocks())
}

// WouldYieldToPodWhoseAppPolls reports whether the pod's sidecar would give the lock up without a request. It does so
// if its own application has never polled for the lock, and another pod's application is polling.
func WouldYieldToPodWhoseAppPolls(lock cluster.Lock, pod cluster.Pod, all []cluster.Pod) bool {
	name := lock.Metadata.Name
	return lock.ExpectsAppToPoll() && pod.HasNeverPolled(name) &&
		slices.ContainsFunc(all, func(other cluster.Pod) bool { return other.IsPolling(name) })
}

// AnnouncedMove returns the pod to which the operator says that it would move the lock on from this standby, and why.
// The cause is "" if the operator says nothing, or names a pod that is gone or no longer fit.
func AnnouncedMove(lock cluster.Lock, standby cluster.Pod, all []cluster.Pod) (cluster.Pod, cluster.HandOverCause) {
	entry := lock.Successor(standby.Metadata.Name)
	for _, pod := range all {
		if pod.Metadata.Name == entry.MovesTo && IsFitToHold(lock, pod, all) {
			return pod, entry.Cause
		}
	}
	return cluster.Pod{}, ""
}

// CompareTrueFirst is a comparison function that sorts true before false.
func CompareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// KeepsRunningAfterLockLoss reports whether the pod's application would keep working without the lock, because it has
// the start policy WhenHeld, but is not stopped when the lock is lost. Only the last release admits such a pod.
func KeepsRunningAfterLockLoss(pod cluster.Pod) bool {
	return pod.HasSidecar() && pod.StartsOnlyWhenHoldingLocks() && !stopsOnLockLoss(pod)
}

// FailsJobOnLockLoss reports whether the loss of the lock would count as a failure of the pod's Job.
func FailsJobOnLockLoss(pod cluster.Pod) bool {
	return stopsOnLockLoss(pod) && pod.Workload().Kind == "Job"
}

func stopsOnLockLoss(pod cluster.Pod) bool {
	return pod.Metadata.Annotations["holdfast.dev/on-lost"] == "Stop"
}
