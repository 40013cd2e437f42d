package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// HandOverAnnotation on a lock asks the operators to move it to a cluster.
const HandOverAnnotation = "holdfast.dev/hand-over"

// remoteTermEndMessage is the message of each turn of another cluster that has ended.
const remoteTermEndMessage = "the lock's history in that cluster says why"

// ClusterStatus is the part that one cluster has in a lock.
type ClusterStatus struct {
	Name string `json:"name"`
	// Candidates counts the holder too.
	Candidates int  `json:"candidates"`
	Suspended  bool `json:"suspended,omitempty"`
}

// IsMultiCluster reports whether clusters share the lock.
func (l Lock) IsMultiCluster() bool {
	return l.Status.Cluster != ""
}

// IsRemoteStateUnknown reports whether a pod of another cluster may hold or pause the lock although the status does not show it.
func (l Lock) IsRemoteStateUnknown() bool {
	return l.IsMultiCluster() && len(l.Status.Clusters) == 0 && len(l.Holders()) == 0
}

// RemoteHolder returns the turn of a holder in another cluster. Its pod is pod.cluster, as in the history, because this
// cluster may have a pod of the same name.
func (l Lock) RemoteHolder() (Term, bool) {
	holder := l.Status.Holder
	if holder == nil || holder.Cluster == "" || holder.Cluster == l.Status.Cluster {
		return Term{}, false
	}
	term := *holder
	term.Pod += "." + term.Cluster
	return term, true
}

// ClusterOf is "" unless clusters share the lock. A dot alone proves nothing, because the name of a pod may have one.
func (l Lock) ClusterOf(term Term) string {
	dot := strings.LastIndex(term.Pod, ".")
	if dot < 0 || !l.IsMultiCluster() {
		return l.Status.Cluster
	}
	holder, _ := l.RemoteHolder()
	// The status lists no clusters without a quorum, and none that was removed.
	if name := term.Pod[dot+1:]; slices.Contains(l.ClusterNames(), name) || term.Pod == holder.Pod || term.Message == remoteTermEndMessage {
		return name
	}
	return l.Status.Cluster
}

// ClusterNames is empty while too few nodes answer.
func (l Lock) ClusterNames() []string {
	return l.clusterNamesMatching(func(ClusterStatus) bool { return true })
}

// RemoteClustersPausing returns the other clusters in which the lock has spec.suspend.
func (l Lock) RemoteClustersPausing() []string {
	return l.clusterNamesMatching(func(member ClusterStatus) bool { return member.Suspended && member.Name != l.Status.Cluster })
}

// RemoteClustersWithCandidates returns the other clusters that have a candidate.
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

// FreeSince is the start of the present time without a holder. The condition Held stays False when a turn of another
// cluster ends, so only the history has that time.
func (l Lock) FreeSince() time.Time {
	since := l.Condition("Held").LastTransitionTime
	for _, term := range l.Status.History {
		if l.IsMultiCluster() && term.Until != nil && term.Until.After(since) {
			since = *term.Until
		}
	}
	return since
}

// HasNewerRemoteHolder reports whether a pod of another cluster has acquired the lock after the one with this token.
func (l Lock) HasNewerRemoteHolder(token string) bool {
	holder, isRemote := l.RemoteHolder()
	number, err := strconv.ParseInt(token, 10, 64)
	return isRemote && err == nil && number < holder.FencingToken
}
