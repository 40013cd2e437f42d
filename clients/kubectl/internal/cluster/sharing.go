package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// HandOverAnnotation on a lock asks the operators to move it to a cluster.
const HandOverAnnotation = "holdfast.dev/hand-over"

// endedElsewhere is the message of each turn of another cluster that has ended.
const endedElsewhere = "the lock's history in that cluster says why"

// Share is the part that one cluster has in a lock.
type Share struct {
	Name string `json:"name"`
	// Candidates counts the holder too.
	Candidates int  `json:"candidates"`
	Suspended  bool `json:"suspended,omitempty"`
}

// IsShared reports whether clusters share the lock.
func (l Lock) IsShared() bool {
	return l.Status.Cluster != ""
}

// IsBlind reports whether a pod of another cluster may hold or pause the lock although the status does not show it.
func (l Lock) IsBlind() bool {
	return l.IsShared() && len(l.Status.Clusters) == 0 && len(l.Holders()) == 0
}

// Elsewhere returns the turn of a holder in another cluster. Its pod is pod.cluster, as in the history, because this
// cluster may have a pod of the same name.
func (l Lock) Elsewhere() (Turn, bool) {
	holder := l.Status.Holder
	if holder == nil || holder.Cluster == "" || holder.Cluster == l.Status.Cluster {
		return Turn{}, false
	}
	turn := *holder
	turn.Pod += "." + turn.Cluster
	return turn, true
}

// ClusterOf is "" unless clusters share the lock. A dot alone proves nothing, because the name of a pod may have one.
func (l Lock) ClusterOf(turn Turn) string {
	dot := strings.LastIndex(turn.Pod, ".")
	if dot < 0 || !l.IsShared() {
		return l.Status.Cluster
	}
	holder, _ := l.Elsewhere()
	// The status lists no clusters without a quorum, and none that was removed.
	if name := turn.Pod[dot+1:]; slices.Contains(l.ClusterNames(), name) || turn.Pod == holder.Pod || turn.Message == endedElsewhere {
		return name
	}
	return l.Status.Cluster
}

// ClusterNames is empty while too few nodes answer.
func (l Lock) ClusterNames() []string {
	return l.clusters(func(Share) bool { return true })
}

// PausedBy returns the other clusters in which the lock has spec.suspend.
func (l Lock) PausedBy() []string {
	return l.clusters(func(share Share) bool { return share.Suspended && share.Name != l.Status.Cluster })
}

// OtherCandidates returns the other clusters that have a candidate.
func (l Lock) OtherCandidates() []string {
	return l.clusters(func(share Share) bool { return share.Candidates > 0 && share.Name != l.Status.Cluster })
}

func (l Lock) clusters(keep func(Share) bool) (names []string) {
	for _, share := range l.Status.Clusters {
		if keep(share) {
			names = append(names, share.Name)
		}
	}
	return names
}

// FreeSince is the start of the present time without a holder. The condition Held stays False when a turn of another
// cluster ends, so only the history has that time.
func (l Lock) FreeSince() time.Time {
	since := l.Condition("Held").LastTransitionTime
	for _, turn := range l.Status.History {
		if l.IsShared() && turn.Until != nil && turn.Until.After(since) {
			since = *turn.Until
		}
	}
	return since
}

// Supersedes reports whether a pod of another cluster has acquired the lock after the one with this token.
func (l Lock) Supersedes(token string) bool {
	holder, isElsewhere := l.Elsewhere()
	number, err := strconv.ParseInt(token, 10, 64)
	return isElsewhere && err == nil && number < holder.FencingToken
}
