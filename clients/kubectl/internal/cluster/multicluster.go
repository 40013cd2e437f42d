package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// HandOverAnnotation is the annotation on a lock that requests a hand-over to a cluster.
const HandOverAnnotation = "holdfast.dev/hand-over"

// messageForTermEndedInOtherCluster is the message that the operator writes into the history when another cluster's
// term has ended.
const messageForTermEndedInOtherCluster = "the lock's history in that cluster says why"

// ClusterStatus is the state of one cluster that shares a multi-cluster lock.
type ClusterStatus struct {
	Name string `json:"name"`
	// Candidates is the number of the cluster's pods that compete for the lock, including the holder.
	Candidates int  `json:"candidates"`
	Suspended  bool `json:"suspended,omitempty"`
}

// IsMultiCluster reports whether several clusters share the lock.
func (l Lock) IsMultiCluster() bool {
	return l.Status.Cluster != ""
}

// IsStateOfOtherClustersUnknown reports whether the status of a multi-cluster lock lists neither clusters nor holders,
// as when the operator cannot read a Redis quorum. Another cluster may then hold or pause the lock unnoticed.
func (l Lock) IsStateOfOtherClustersUnknown() bool {
	return l.IsMultiCluster() && len(l.Status.Clusters) == 0 && len(l.Holders()) == 0
}

// RemoteHolder returns the current term if a pod of another cluster holds the lock. The pod's name has the form
// "pod.cluster", as in the history, because this cluster may have a pod of the same name.
func (l Lock) RemoteHolder() (Term, bool) {
	holder := l.Status.Holder
	if holder == nil || holder.Cluster == "" || holder.Cluster == l.Status.Cluster {
		return Term{}, false
	}
	term := *holder
	term.Pod += "." + term.Cluster
	return term, true
}

// ClusterOf returns the name of the cluster in which a term's holder ran, or "" for a single-cluster lock.
//
// A holder in another cluster is recorded as "pod.cluster", but a local pod's name may contain dots too. So the part
// after the last dot counts as a cluster name only if the lock's status confirms that. Otherwise the result is the
// local cluster.
func (l Lock) ClusterOf(term Term) string {
	dot := strings.LastIndex(term.Pod, ".")
	if dot < 0 || !l.IsMultiCluster() {
		return l.Status.Cluster
	}
	holder, _ := l.RemoteHolder()
	// The list of clusters alone cannot confirm the suffix: it is empty without a Redis quorum, and lacks removed
	// clusters. So also accept the suffix if the pod is the current remote holder, or if the term has the message that
	// the operator writes for another cluster's terms.
	if name := term.Pod[dot+1:]; slices.Contains(l.ClusterNames(), name) || term.Pod == holder.Pod || term.Message == messageForTermEndedInOtherCluster {
		return name
	}
	return l.Status.Cluster
}

// ClusterNames returns the clusters that share the lock. It is empty while no quorum of Redis nodes responds.
func (l Lock) ClusterNames() []string {
	return l.clusterNamesMatching(func(ClusterStatus) bool { return true })
}

// RemoteClustersPausing returns the other clusters in which the lock has spec.suspend.
func (l Lock) RemoteClustersPausing() []string {
	return l.clusterNamesMatching(func(member ClusterStatus) bool { return member.Suspended && member.Name != l.Status.Cluster })
}

// RemoteClustersWithCandidates returns the other clusters in which a pod competes for the lock.
func (l Lock) RemoteClustersWithCandidates() []string {
	return l.clusterNamesMatching(func(member ClusterStatus) bool { return member.Candidates > 0 && member.Name != l.Status.Cluster })
}

func (l Lock) clusterNamesMatching(keep func(ClusterStatus) bool) (names []string) {
	for _, member := range l.Status.Clusters {
		if keep(member) {
			names = append(names, member.Name)
		}
	}
	return names
}

// UnheldSince returns since when the lock has had no holder, which is normally the last transition of its Held
// condition. That condition stays False both during and after a term in another cluster. So for a multi-cluster lock,
// it returns the latest end of a term in the history if that is later.
func (l Lock) UnheldSince() time.Time {
	since := l.Condition("Held").LastTransitionTime
	for _, term := range l.Status.History {
		if l.IsMultiCluster() && term.Until != nil && term.Until.After(since) {
			since = *term.Until
		}
	}
	return since
}

// HasNewerRemoteHolder reports whether a pod of another cluster holds the lock with a fencing token higher than the
// given one.
func (l Lock) HasNewerRemoteHolder(token string) bool {
	holder, isRemote := l.RemoteHolder()
	number, err := strconv.ParseInt(token, 10, 64)
	return isRemote && err == nil && number < holder.FencingToken
}
