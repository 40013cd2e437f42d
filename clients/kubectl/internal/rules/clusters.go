package rules

import (
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// Clusters writes the names of one or more clusters.
func Clusters(names []string) string {
	if len(names) == 1 {
		return "cluster " + names[0]
	}
	return "clusters " + strings.Join(names, ", ")
}

// NoStandby says which clusters could not take a lock over. It is empty if all could, or if that is unknown.
func NoStandby(lock cluster.Lock) string {
	if standby := lock.Condition("StandbyReady"); standby.Reason == cluster.NoStandby {
		return standby.Message
	}
	return ""
}

// Disagreement says why the clusters of a set do not agree. It is empty if they do, or if the set is nil.
func Disagreement(set *cluster.NodeSet) string {
	if set != nil && set.Condition("ClustersAgree").Status == cluster.False {
		return set.Condition("ClustersAgree").Message
	}
	return ""
}

// standbyElsewhere counts the pods of other clusters that can take over, or acquire keys.
func standbyElsewhere(lock cluster.Lock) (sum int) {
	if lock.Spec.Suspend || len(lock.RemoteClustersPausing()) > 0 {
		return 0
	}
	holder, _ := lock.RemoteHolder()
	for _, share := range lock.Status.Clusters {
		if share.Name == holder.Cluster {
			sum += max(0, share.Candidates-1)
		} else if share.Name != lock.Status.Cluster {
			sum += share.Candidates
		}
	}
	return sum
}

// endsUnseen reports whether pods of another cluster may have held the lock after this turn without a trace here. The
// operator sees their turns only while it reaches the nodes, and their times come from other clocks.
func endsUnseen(lock cluster.Lock, before, next cluster.Term) bool {
	here := lock.Status.Cluster
	return lock.IsMultiCluster() && before.Ended != cluster.EndedSuspended && (before.Cluster != here || next.Cluster != here || before.Ended == cluster.EndedLostQuorum)
}

// notReady adds what the set says, because a shared set does not start until its clusters agree.
func (a assessed) notReady(ready cluster.Condition, isNew bool) Assessment {
	why := ready.Message
	isAboutNodes := slices.Contains([]cluster.Reason{cluster.NoQuorum, cluster.NodeSetStarting, cluster.ClusterNameMissing, cluster.ClusterNameTaken}, ready.Reason)
	if cause := Disagreement(a.NodeSet); isAboutNodes && !strings.Contains(why, cause) {
		why += "; " + cause
	}
	switch {
	case ready.Reason == cluster.NodeSetStarting && isNew:
		return Assessment{Group: Idle, Why: why}
	case a.NodeSet != nil && isAboutNodes:
		return Assessment{Group: NeedsYou, Why: why, Next: DescribeNodeSet(*a.NodeSet)}
	}
	return Assessment{Group: NeedsYou, Why: why, Next: a.describe()}
}

func (a assessed) pausedElsewhere() Assessment {
	by := Clusters(a.Lock.RemoteClustersPausing())
	if holders := a.Lock.Holders(); len(holders) > 0 {
		return Assessment{Group: NeedsYou, Why: "not paused yet by " + by + ": " + holders[0].Pod + " still holds it", Next: a.describe()}
	}
	return Assessment{Group: Idle, Why: "paused by " + by + "; resume it there"}
}

func (a assessed) blind() Assessment {
	const why = "the operator does not read a quorum of the Redis nodes, so a pod of another cluster may hold the lock"
	if a.now.Sub(a.Lock.Condition("StandbyReady").LastTransitionTime) < timeToStart {
		return Assessment{Group: Idle, Why: why}
	}
	return Assessment{Group: NeedsYou, Why: why, Next: a.plugin("check")}
}

// wantedElsewhere is about a free lock whose only candidates are in other clusters.
func (a assessed) wantedElsewhere(isOverdue bool) Assessment {
	where := Clusters(a.Lock.RemoteClustersWithCandidates())
	if isOverdue {
		return Assessment{Group: NeedsYou, Why: "pods of " + where + " campaign, but none acquires the lock; run kubectl holdfast why with the context of such a cluster", Next: a.describe()}
	}
	return Assessment{Group: Idle, Why: "a pod of " + where + " is about to acquire it"}
}

// Role says what a cluster does about a lock.
func Role(lock cluster.Lock, share cluster.ClusterStatus) string {
	switch holders := lock.Holders(); {
	case share.Suspended:
		return "pauses it"
	case len(holders) > 0 && holders[0].Cluster == share.Name:
		return "holds it"
	case share.Candidates == 0:
		return "has no candidate"
	case lock.Spec.Suspend || len(lock.RemoteClustersPausing()) > 0:
		return "paused"
	case lock.IsMutex():
		return "acquires keys"
	}
	return "can take over"
}
