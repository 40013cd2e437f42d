package rules

import (
	"fmt"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// PreferenceRank returns the index of the first entry of spec.prefer whose labels all match the pod, so 0 is best. A
// pod that matches no entry ranks last, and without entries all pods have rank 0. It mirrors Preference.rank in Java.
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

// FormatRank formats a preference rank with the labels of its spec.prefer entry, as in "0 (zone=a)".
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

// FormatPreferredCondition formats the lock's Preferred condition. It returns "" for a lock without spec.prefer.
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
