package rules

import (
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// FormatClusters returns "cluster a" for one name, and "clusters a, b" for several.
func FormatClusters(names []string) string {
	if len(names) == 1 {
		return "cluster " + names[0]
	}
	return "clusters " + strings.Join(names, ", ")
}

// NoStandbyMessage returns the operator's message about the clusters that have no standby for the lock. It returns ""
// if all have one, or if that is unknown.
func NoStandbyMessage(lock cluster.Lock) string {
	if standby := lock.Condition("StandbyReady"); standby.Reason == cluster.NoStandby {
		return standby.Message
	}
	return ""
}

// ClusterDisagreementMessage returns the message that says on what the clusters of a shared node set disagree. It
// returns "" if they agree, or if the set is nil.
func ClusterDisagreementMessage(set *cluster.NodeSet) string {
	if set != nil && set.Condition("ClustersAgree").Status == cluster.False {
		return set.Condition("ClustersAgree").Message
	}
	return ""
}

// countRemoteStandbys counts the pods of other clusters that can take the lock over, or acquire its keys.
func countRemoteStandbys(lock cluster.Lock) (sum int) {
	if lock.Spec.Suspend || len(lock.RemoteClustersPausing()) > 0 {
		return 0
	}
	holder, _ := lock.RemoteHolder()
	for _, member := range lock.Status.Clusters {
		if member.Name == holder.Cluster {
			sum += max(0, member.Candidates-1)
		} else if member.Name != lock.Status.Cluster {
			sum += member.Candidates
		}
	}
	return sum
}

// mayHaveUnrecordedRemoteTermsBetween reports whether pods of another cluster may have held the lock between two
// recorded terms, which makes the gap between them unknown. The operator sees remote terms only while it reaches the
// Redis nodes, and their timestamps come from other clocks.
func mayHaveUnrecordedRemoteTermsBetween(lock cluster.Lock, before, next cluster.Term) bool {
	here := lock.Status.Cluster
	return lock.IsMultiCluster() && before.EndReason != cluster.EndedSuspended && (before.Cluster != here || next.Cluster != here || before.EndReason == cluster.EndedLostQuorum)
}

// assessNotReady assesses a lock whose Ready condition is not True. A node set that several Kubernetes clusters share
// does not start until they agree on its settings. So if the node set is the cause, the explanation includes any
// ClusterDisagreementMessage.
func (a lockAssessor) assessNotReady(ready cluster.Condition, isNew bool) Assessment {
	why := ready.Message
	isAboutNodes := slices.Contains([]cluster.Reason{cluster.NoQuorum, cluster.NodeSetStarting, cluster.ClusterNameMissing, cluster.ClusterNameTaken}, ready.Reason)
	if cause := ClusterDisagreementMessage(a.NodeSet); isAboutNodes && !strings.Contains(why, cause) {
		why += "; " + cause
	}
	switch {
	case ready.Reason == cluster.NodeSetStarting && isNew:
		return Assessment{Group: Idle, Why: why}
	case a.NodeSet != nil && isAboutNodes:
		return Assessment{Group: NeedsAttention, Why: why, NextStep: DescribeNodeSetCommand(*a.NodeSet)}
	}
	return Assessment{Group: NeedsAttention, Why: why, NextStep: a.describeLockCommand()}
}

func (a lockAssessor) assessPausedRemotely() Assessment {
	by := FormatClusters(a.Lock.RemoteClustersPausing())
	if holders := a.Lock.Holders(); len(holders) > 0 {
		return Assessment{Group: NeedsAttention, Why: "not paused yet by " + by + ": " + holders[0].Pod + " still holds it", NextStep: a.describeLockCommand()}
	}
	return Assessment{Group: Idle, Why: "paused by " + by + "; resume it there"}
}

func (a lockAssessor) assessWhenOtherClustersUnknown() Assessment {
	const why = "the operator does not read a quorum of the Redis nodes, so a pod of another cluster may hold the lock"
	if a.now.Sub(a.Lock.Condition("StandbyReady").LastTransitionTime) < startupGracePeriod {
		return Assessment{Group: Idle, Why: why}
	}
	return Assessment{Group: NeedsAttention, Why: why, NextStep: a.pluginCommand("check")}
}

// assessOnlyRemoteCandidates assesses a lock without a holder whose candidates are all in other clusters.
func (a lockAssessor) assessOnlyRemoteCandidates(isOverdue bool) Assessment {
	where := FormatClusters(a.Lock.RemoteClustersWithCandidates())
	if isOverdue {
		return Assessment{Group: NeedsAttention, Why: "pods of " + where + " campaign, but none acquires the lock; run kubectl holdfast why with the context of such a cluster", NextStep: a.describeLockCommand()}
	}
	return Assessment{Group: Idle, Why: "a pod of " + where + " is about to acquire it"}
}

// DescribeRoleOfCluster describes one cluster's role in a multi-cluster lock, such as "holds it" or "can take over".
func DescribeRoleOfCluster(lock cluster.Lock, member cluster.ClusterStatus) string {
	switch holders := lock.Holders(); {
	case member.Suspended:
		return "pauses it"
	case len(holders) > 0 && holders[0].Cluster == member.Name:
		return "holds it"
	case member.Candidates == 0:
		return "has no candidate"
	case lock.Spec.Suspend || len(lock.RemoteClustersPausing()) > 0:
		return "paused"
	case lock.IsMutex():
		return "acquires keys"
	}
	return "can take over"
}
