package rules

import (
	"cmp"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// Succession says which pods may take a lock over, as the operator's class of that name does. With other rules, the operator
// would undo a hand-over. testdata/succession.json tests both.
type Succession struct {
	Lock cluster.Lock
	// Pods are all that name the lock.
	Pods []cluster.Pod
	// Cordoned has the names of machines, and Outdated those of pods with an old revision. Both are empty if they are unknown.
	Cordoned, Outdated []string
}

// CanTakeOver reports whether a pod would acquire the lock, and work with it.
func (s Succession) CanTakeOver(pod cluster.Pod) bool {
	return pod.IsCampaigning(s.Lock.Metadata.Name) && s.IsFitToHold(pod)
}

// IsFitToHold is the part of CanWork that also applies to a holder.
func (s Succession) IsFitToHold(pod cluster.Pod) bool {
	return pod.HasSidecar() && !pod.IsTerminatingOrFinished() && !pod.IsOnUnreachableNode() && !pod.LacksWorker(s.Lock.Metadata.Name) &&
		!s.WouldYield(pod) && (pod.IsConditionTrue("ContainersReady") && !pod.IsFailing(s.Lock.Metadata.Name) || pod.StartsWhenHeld())
}

// WouldYield reports whether the pod is idle, so that its sidecar would hand the lock on to a pod that asks for it.
func (s Succession) WouldYield(pod cluster.Pod) bool {
	name := s.Lock.Metadata.Name
	return s.Lock.ExpectsPolling() && pod.HasNeverPolled(name) &&
		slices.ContainsFunc(s.Pods, func(other cluster.Pod) bool { return other.IsPolling(name) })
}

// Compare is negative if a is the better holder, and 0 if the operator has no reason to prefer either.
func (s Succession) Compare(a, b cluster.Pod) int {
	return cmp.Or(
		CompareTrueFirst(s.IsFitToHold(a), s.IsFitToHold(b)),
		CompareTrueFirst(!s.isCordoned(a), !s.isCordoned(b)),
		CompareTrueFirst(!s.isOutdated(a), !s.isOutdated(b)),
		PreferenceRank(s.Lock, a)-PreferenceRank(s.Lock, b))
}

// CompareTrueFirst orders two values.
func CompareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func (s Succession) isCordoned(pod cluster.Pod) bool {
	return slices.Contains(s.Cordoned, pod.Spec.NodeName)
}

func (s Succession) isOutdated(pod cluster.Pod) bool {
	return slices.Contains(s.Outdated, pod.Metadata.Name)
}

// HandOverCause is why the operator moves a lock.
type HandOverCause string

// The constants of the operator's HandoverCause.
const (
	CauseUnready    HandOverCause = "UNREADY"
	CauseCordon     HandOverCause = "CORDON"
	CauseRollout    HandOverCause = "ROLLOUT"
	CausePreference HandOverCause = "PREFERENCE"
)

// HandOverCauses lists all causes, the most urgent first.
var HandOverCauses = []HandOverCause{CauseUnready, CauseCordon, CauseRollout, CausePreference}

// PredictHandOver says to which standby the operator will move the lock from a holder, and why. The cause is empty if the lock stays.
func (s Succession) PredictHandOver(holder cluster.Pod, standbys []cluster.Pod) (cluster.Pod, HandOverCause) {
	for _, cause := range HandOverCauses {
		better := slices.DeleteFunc(slices.Clone(standbys), func(pod cluster.Pod) bool { return !s.IsFitToHold(pod) || !s.isBetter(pod, holder, cause) })
		if len(better) > 0 && (cause == CauseRollout || !KeepsRunningAfterLockLoss(holder) && !FailsJobOnLockLoss(holder)) {
			return slices.MinFunc(better, s.Compare), cause
		}
	}
	return cluster.Pod{}, ""
}

func (s Succession) isBetter(pod, holder cluster.Pod, cause HandOverCause) bool {
	switch cause {
	case CauseUnready:
		return s.Lock.IsExposed() && !s.Lock.Spec.KeepIdleHolder && holder.Condition("ContainersReady").Status == cluster.False &&
			!s.runsOnlyAsHolder(holder) && !s.runsOnlyAsHolder(pod)
	case CauseCordon:
		return s.isCordoned(holder) && !s.isCordoned(pod)
	case CauseRollout:
		return (s.Lock.IsExposed() || pod.UsesHoldfastRun(s.Lock.Metadata.Name)) && s.isOutdated(holder) && !s.isOutdated(pod) &&
			pod.Workload() == holder.Workload() && (s.isCordoned(holder) || !s.isCordoned(pod))
	case CausePreference:
		return PreferenceRank(s.Lock, pod) < PreferenceRank(s.Lock, holder) && !s.isOutdated(pod) && !s.isCordoned(pod)
	}
	return false
}

// runsOnlyAsHolder reports whether the pod's program starts only with a term, so that its readiness as a standby says nothing.
func (s Succession) runsOnlyAsHolder(pod cluster.Pod) bool {
	return pod.StartsWhenHeld() || pod.UsesHoldfastRun(s.Lock.Metadata.Name)
}

// KeepsRunningAfterLockLoss reports whether the pod's application would go on working without the lock.
func KeepsRunningAfterLockLoss(pod cluster.Pod) bool {
	return pod.HasSidecar() && pod.StartsWhenHeld() && !stopsOnLockLoss(pod)
}

// FailsJobOnLockLoss reports whether the loss of the lock would count as a failure of the pod's Job.
func FailsJobOnLockLoss(pod cluster.Pod) bool {
	return stopsOnLockLoss(pod) && pod.Workload().Kind == "Job"
}

func stopsOnLockLoss(pod cluster.Pod) bool {
	return pod.Metadata.Annotations["holdfast.dev/on-lost"] == "Stop"
}
