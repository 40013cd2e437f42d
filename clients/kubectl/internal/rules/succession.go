package rules

import (
	"cmp"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// Succession ranks the pods that could take a lock over, and predicts where the operator will eventually move the lock.
// The plugin uses it to avoid, or warn of, a hand-over that the operator would undo.
//
// It copies these rules from the operator's Java class Succession, and testdata/succession.json tests both:
//   - which pods can work with the lock (CanTakeOver);
//   - their order: not cordoned, then newest revision, then spec.prefer (Compare);
//   - all four causes of a hand-over, in the same order of urgency (HandOverCauses);
//   - that only a rollout takes the lock from a holder whose application would keep running, or whose Job would fail.
//
// It leaves out the rules that only decide when a hand-over happens, because it predicts the outcome and not its time:
//   - the grace, warm-up and stabilization periods, and the back-off of a pod that has failed;
//   - that a rollout without the readiness gate leaves the lock with a polling holder until the new pod has polled too.
//
// It also leaves out the rules that depend on the operator's earlier hand-over requests, because it judges one holder,
// and only from the pods' current state. Those rules cover pending requests, replacing a successor that has failed,
// choosing a pod as successor only once in a rollout, and choosing a different successor for each holder.
type Succession struct {
	Lock cluster.Lock
	// Pods are all pods that name the lock.
	Pods []cluster.Pod
	// CordonedNodes names the cordoned Kubernetes nodes, and OutdatedPods the pods with an old revision. Each is empty
	// if unknown.
	CordonedNodes, OutdatedPods []string
}

// CanTakeOver reports whether a pod is campaigning for the lock, and could work with it.
func (s Succession) CanTakeOver(pod cluster.Pod) bool {
	return pod.IsCampaigning(s.Lock.Metadata.Name) && s.IsFitToHold(pod)
}

// IsFitToHold reports whether a pod is healthy enough to work with the lock, whether it is a standby or the holder.
func (s Succession) IsFitToHold(pod cluster.Pod) bool {
	return pod.HasSidecar() && !pod.IsTerminatingOrFinished() && !pod.IsOnUnreachableNode() && !pod.LacksWorker(s.Lock.Metadata.Name) &&
		!s.WouldYieldToPodWhoseAppPolls(pod) && (pod.IsConditionTrue("ContainersReady") && !pod.ReportsContainersNotRunning(s.Lock.Metadata.Name) || pod.StartsOnlyWhenHoldingLocks())
}

// WouldYieldToPodWhoseAppPolls reports whether the pod's sidecar would give the lock up without a request. It does so
// if its own application has never polled for the lock, and another pod's application is polling.
func (s Succession) WouldYieldToPodWhoseAppPolls(pod cluster.Pod) bool {
	name := s.Lock.Metadata.Name
	return s.Lock.ExpectsAppToPoll() && pod.HasNeverPolled(name) &&
		slices.ContainsFunc(s.Pods, func(other cluster.Pod) bool { return other.IsPolling(name) })
}

// Compare orders two pods as holders. It is negative if a is better, and 0 if the operator has no reason to prefer
// either.
func (s Succession) Compare(a, b cluster.Pod) int {
	return cmp.Or(
		CompareTrueFirst(s.IsFitToHold(a), s.IsFitToHold(b)),
		CompareTrueFirst(!s.isCordoned(a), !s.isCordoned(b)),
		CompareTrueFirst(!s.isOutdated(a), !s.isOutdated(b)),
		PreferenceRank(s.Lock, a)-PreferenceRank(s.Lock, b))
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

func (s Succession) isCordoned(pod cluster.Pod) bool {
	return slices.Contains(s.CordonedNodes, pod.Spec.NodeName)
}

func (s Succession) isOutdated(pod cluster.Pod) bool {
	return slices.Contains(s.OutdatedPods, pod.Metadata.Name)
}

// HandOverCause is a reason for which the operator moves a lock to another pod.
type HandOverCause string

// The values are the names of the constants of the operator's Java enum HandoverCause.
const (
	CauseUnready    HandOverCause = "UNREADY"
	CauseCordon     HandOverCause = "CORDON"
	CauseRollout    HandOverCause = "ROLLOUT"
	CausePreference HandOverCause = "PREFERENCE"
)

// HandOverCauses lists all causes, the most urgent first.
var HandOverCauses = []HandOverCause{CauseUnready, CauseCordon, CauseRollout, CausePreference}

// PredictHandOver returns the standby to which the operator would eventually move the lock from this holder, and why.
// The cause is "" if the lock would stay.
func (s Succession) PredictHandOver(holder cluster.Pod, standbys []cluster.Pod) (cluster.Pod, HandOverCause) {
	if KeepsRunningAfterLockLoss(holder) || FailsJobOnLockLoss(holder) {
		return cluster.Pod{}, ""
	}
	for _, cause := range HandOverCauses {
		better := slices.DeleteFunc(slices.Clone(standbys), func(pod cluster.Pod) bool { return !s.IsFitToHold(pod) || !s.isBetterThanHolder(pod, holder, cause) })
		if len(better) > 0 {
			return slices.MinFunc(better, s.Compare), cause
		}
	}
	return cluster.Pod{}, ""
}

func (s Succession) isBetterThanHolder(pod, holder cluster.Pod, cause HandOverCause) bool {
	switch cause {
	case CauseUnready:
		return s.Lock.HasServiceOrReadinessGate() && !s.Lock.Spec.KeepIdleHolder && holder.Condition("ContainersReady").Status == cluster.False &&
			!s.startsProgramOnlyAsHolder(holder) && !s.startsProgramOnlyAsHolder(pod)
	case CauseCordon:
		return s.isCordoned(holder) && !s.isCordoned(pod)
	case CauseRollout:
		return (s.Lock.HasServiceOrReadinessGate() || pod.UsesHoldfastRun(s.Lock.Metadata.Name)) && s.isOutdated(holder) && !s.isOutdated(pod) &&
			pod.Workload() == holder.Workload() && (s.isCordoned(holder) || !s.isCordoned(pod))
	case CausePreference:
		return PreferenceRank(s.Lock, pod) < PreferenceRank(s.Lock, holder) && !s.isOutdated(pod) && !s.isCordoned(pod)
	}
	return false
}

// startsProgramOnlyAsHolder reports whether the pod's program starts only when it holds the lock, which makes its
// readiness as a standby meaningless.
func (s Succession) startsProgramOnlyAsHolder(pod cluster.Pod) bool {
	return pod.StartsOnlyWhenHoldingLocks() || pod.UsesHoldfastRun(s.Lock.Metadata.Name)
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
