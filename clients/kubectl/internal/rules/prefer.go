package rules

import (
	"fmt"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// PreferenceRank is Preference.rank of the contract: the first entry of prefer whose labels the pod has all, from 0 for the best.
// Pods that match none come last, so without entries all pods have rank 0.
func PreferenceRank(lock cluster.Lock, pod cluster.Pod) int {
	rank := slices.IndexFunc(lock.Spec.Prefer, func(entry map[string]string) bool {
		for key, wanted := range entry {
			if value, has := pod.Metadata.Labels[key]; !has || value != wanted {
				return false
			}
		}
		return true
	})
	if rank < 0 {
		return len(lock.Spec.Prefer)
	}
	return rank
}

// FormatRank writes a rank with the labels that give it.
func FormatRank(lock cluster.Lock, rank int) string {
	if rank >= len(lock.Spec.Prefer) {
		return fmt.Sprintf("%d (no entry matches)", rank)
	}
	var labels []string
	for key, value := range lock.Spec.Prefer[rank] {
		labels = append(labels, key+"="+value)
	}
	slices.Sort(labels)
	return fmt.Sprintf("%d (%s)", rank, strings.Join(labels, ","))
}

// FormatPreferredCondition writes the condition of that name. It is empty for a lock without prefer.
func FormatPreferredCondition(lock cluster.Lock) string {
	switch preferred := lock.Condition("Preferred"); {
	case len(lock.Spec.Prefer) == 0:
		return ""
	case preferred.Type == "":
		return "the operator has not said whether the best pod holds it"
	default:
		return appendDetail(string(preferred.Reason), preferred.Message)
	}
}
