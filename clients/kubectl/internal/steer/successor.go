package steer

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// chooseSuccessor returns the pod that the user has named, or the best candidate if requestedSuccessor is empty.
func chooseSuccessor(s *survey.Survey, lock cluster.Lock, holder cluster.Pod, candidates []cluster.Pod, requestedSuccessor string) (cluster.Pod, error) {
	all := s.LockSnapshot(lock).Pods
	index := slices.Index(podNames(all), requestedSuccessor)
	other, isOther := parseRemoteCluster(lock, requestedSuccessor)
	switch {
	case slices.Contains(podNames(candidates), requestedSuccessor):
		return all[index], nil
	case index >= 0:
		return cluster.Pod{}, fmt.Errorf("%s cannot take %s over: %s", requestedSuccessor, lock.Metadata.Name, text.SanitizeLine(rules.DiagnosePod(lock, all[index], s.Now).Why))
	case isOther:
		return cluster.Pod{}, fmt.Errorf("%s is no pod of this cluster; run %s", requestedSuccessor, formatCommandToHandOverToCluster(lock, other))
	case len(candidates) == 0 && len(lock.RemoteClustersWithCandidates()) > 0:
		return cluster.Pod{}, fmt.Errorf("no other pod of this cluster can take %s over; run %s", lock.Metadata.Name, formatCommandToHandOverToCluster(lock, lock.RemoteClustersWithCandidates()[0]))
	case len(candidates) == 0:
		return cluster.Pod{}, fmt.Errorf("no other pod can take %s over; see kubectl holdfast status %v", lock.Metadata.Name, lock)
	case requestedSuccessor != "":
		return cluster.Pod{}, fmt.Errorf("%s has no pod %q%s", lock.Metadata.Name, requestedSuccessor, text.SuggestionSuffix(requestedSuccessor, podNames(candidates)))
	}
	// Break ties in favor of a pod on another Kubernetes node, which would survive the loss of the holder's node.
	return slices.MinFunc(candidates, func(a, b cluster.Pod) int {
		return cmp.Or(
			rules.CompareTrueFirst(rules.IsFitToHold(lock, a, all), rules.IsFitToHold(lock, b, all)),
			cmp.Compare(lock.Successor(a.Metadata.Name).Place, lock.Successor(b.Metadata.Name).Place),
			rules.CompareTrueFirst(a.Spec.NodeName != holder.Spec.NodeName, b.Spec.NodeName != holder.Spec.NodeName))
	}), nil
}

// successorWarning says why the lock would not stay with the chosen successor, or why the operator would not have
// chosen that pod. It returns "" if there is no such reason.
func successorWarning(lock cluster.Lock, next cluster.Pod, all []cluster.Pod) string {
	name, isFit := next.Metadata.Name, rules.IsFitToHold(lock, next, all)
	switch better, cause := rules.AnnouncedMove(lock, next, all); {
	case rules.WouldYieldToPodWhoseAppPolls(lock, next, all):
		return name + " is idle: its application has never asked for the lock, so it hands over to a pod that waits."
	case cause == cluster.CauseUnready && !isFit:
		return fmt.Sprintf("The containers of %s are not ready. Unless they become ready, the operator moves the lock on, to a pod such as %s.",
			name, better.Metadata.Name)
	case cause == cluster.CauseCordon:
		return fmt.Sprintf("%s runs on %s, and the operator hands locks over from a cordoned Kubernetes node.", name, next.Spec.NodeName)
	case cause == cluster.CauseRollout:
		return fmt.Sprintf("%s has an old revision, so the operator moves the lock on, to a pod such as %s.", name, better.Metadata.Name)
	case cause == cluster.CausePreference:
		return fmt.Sprintf("%s has rank %d, so the operator moves the lock back after 5 minutes, to a pod such as %s with rank %d. To keep it there, change spec.prefer.",
			name, rules.PreferenceRank(lock, next), better.Metadata.Name, rules.PreferenceRank(lock, better))
	case !isFit:
		return "The containers of " + name + " are not ready, so the operator would not choose it."
	}
	return ""
}
