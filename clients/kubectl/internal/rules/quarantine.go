package rules

import (
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// A shorter quarantine is not worth a remark.
const longQuarantineThreshold = 30 * time.Second

// ExplainLongQuarantine says why a lock keeps its namespace from a short quarantine on the cluster's Redis, and what to do.
// Both are empty if it does not, or if the set is nil. The operator's rule is LockFile.quarantine.
func ExplainLongQuarantine(lock cluster.Lock, set *cluster.NodeSet) (why, next string) {
	if set == nil || lock.Spec.NodeSet != "" || set.Spec.Storage != nil {
		return "", ""
	}
	maxLease := parseDurationOrZero(set.Spec.MaxLeaseDuration)
	lease, next := lock.LeaseDuration(), "Shorten its leases or its lockDelay, or accept that; see docs/redis-nodes.md#quarantine"
	switch {
	case lock.IsMutex() && lock.Spec.MaxLeaseDuration == "":
		lease, next = maxLease, "Set its maxLeaseDuration to the longest lease that its callers need; see docs/redis-nodes.md#quarantine"
	case lock.IsMutex():
		lease = parseDurationOrZero(lock.Spec.MaxLeaseDuration)
	case lock.Spec.Mode == "Shards":
		lease *= 2
	}
	quarantine := min(lease+parseDurationOrZero(lock.Spec.LockDelay), maxLease)
	if quarantine <= longQuarantineThreshold {
		return "", ""
	}
	return "this lock keeps the quarantine of its namespace at " + quarantine.String() + ", so two Redis restarts can stop all locks of the namespace for that long", next
}

// parseDurationOrZero is 0 for a field that is not set.
func parseDurationOrZero(field string) time.Duration {
	duration, _ := time.ParseDuration(field)
	return duration
}
