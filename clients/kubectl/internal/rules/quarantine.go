package rules

import (
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// maxRedisQuarantineWithoutWarning is the quarantine duration above which the plugin warns. The quarantine is the time
// for which a restarted Redis node grants no locks.
const maxRedisQuarantineWithoutWarning = 30 * time.Second

// ExplainLongQuarantine returns a warning and advice if this lock's long leases cause a long quarantine. That is the
// time for which a restarted Redis node without storage may not grant any lock of the namespace.
//
// The calculation mirrors the operator's LockFile.quarantine. Both results are "" if:
//   - the quarantine is at most maxRedisQuarantineWithoutWarning;
//   - the lock does not use the default node set;
//   - set is nil, or has storage.
func ExplainLongQuarantine(lock cluster.Lock, set *cluster.NodeSet) (why, next string) {
	if set == nil || lock.Spec.NodeSet != "" || set.Spec.Storage != nil {
		return "", ""
	}
	maxLease := parseDurationOrZero(set.Spec.MaxLeaseDuration)
	lease, next := lock.LeaseDuration(), "Shorten its leases or its lockDelay, or accept that; see docs/redis-nodes.md#quarantine"
	switch {
	case lock.Spec.MaxLeaseDuration == "" && lock.Condition("LeaseLimitInherited").Status == "True":
		lease, next = maxLease, "Set its maxLeaseDuration to the longest lease that its callers need; see docs/redis-nodes.md#quarantine"
	case lock.Spec.MaxLeaseDuration != "":
		lease = parseDurationOrZero(lock.Spec.MaxLeaseDuration)
	case lock.Spec.Mode == "Shards":
		lease *= 2
	}
	quarantine := min(lease+parseDurationOrZero(lock.Spec.LockDelay), maxLease)
	if quarantine <= maxRedisQuarantineWithoutWarning {
		return "", ""
	}
	return "this lock keeps the quarantine of its namespace at " + quarantine.String() + ", so two Redis restarts can stop all locks of the namespace for that long", next
}

// parseDurationOrZero parses a duration, and returns 0 if it is empty or invalid.
func parseDurationOrZero(field string) time.Duration {
	duration, _ := time.ParseDuration(field)
	return duration
}
