package ui

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

// A snapshot is everything that the page renders at one instant. page/picture.js documents each JSON field. The
// local development server (the command "./holdfast local") writes the same format.
type snapshot struct {
	Now               time.Time            `json:"now"`
	IsStale           bool                 `json:"old,omitempty"`
	Warnings          []string             `json:"notes,omitempty"`
	OperatorDownSince time.Time            `json:"operatorAwaySince,omitzero"`
	Locks             map[string]*lockView `json:"locks,omitzero"`
}

type lockView struct {
	Namespace     string    `json:"namespace"`
	Name          string    `json:"name"`
	Created       time.Time `json:"created"`
	Mode          string    `json:"mode"`
	Slots         int       `json:"slots"`
	LeaseDuration string    `json:"leaseDuration"`
	LockDelay     string    `json:"lockDelay,omitempty"`
	Suspend       bool      `json:"suspend,omitempty"`

	rules.Assessment
	// Pods shadows Assessment.Pods.
	Pods        []podView `json:"pods"`
	PodsUnknown bool      `json:"podsUnknown,omitempty"`
	Preferred   string    `json:"preferred,omitempty"`

	Holders       []cluster.Term      `json:"holders"`
	HolderUnknown bool                `json:"holderUnknown,omitempty"`
	UnheldSince   time.Time           `json:"freeSince,omitzero"`
	PausedSince   *time.Time          `json:"pausedSince,omitempty"`
	Terms         []rules.TermWithGap `json:"turns"`
	Transitions   int                 `json:"transitions"`

	Redis        redisView         `json:"redis"`
	MultiCluster *multiClusterView `json:"sharing,omitempty"`
}

type podView struct {
	rules.PodVerdict
	Node     string `json:"node,omitempty"`
	RankText string `json:"rankText,omitempty"`
	HandOver string `json:"handOver,omitempty"`
}

type redisView struct {
	NodeSet            string          `json:"nodeSet,omitempty"`
	VotingNodesSummary string          `json:"votes,omitempty"`
	Quorum             int             `json:"quorum,omitempty"`
	Nodes              []redisNodeView `json:"nodes,omitempty"`
}

type redisNodeView struct {
	Name   string `json:"name"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
}

type multiClusterView struct {
	LocalCluster                  string        `json:"here"`
	Clusters                      []clusterView `json:"clusters"`
	IsStateOfOtherClustersUnknown bool          `json:"blind,omitempty"`
	Faults                        []string      `json:"faults,omitempty"`
	PendingHandOver               *string       `json:"pendingHandOver,omitempty"`
}

type clusterView struct {
	cluster.ClusterStatus
	Role     string `json:"role"`
	HandOver string `json:"handOver,omitempty"`
}

func newLockView(lockSnapshot rules.LockSnapshot, now time.Time) *lockView {
	lock := lockSnapshot.Lock
	shown := &lockView{
		Namespace: lock.Metadata.Namespace, Name: lock.Metadata.Name, Created: lock.Metadata.CreationTimestamp,
		Mode: lock.Spec.Mode, Slots: cmp.Or(lock.Spec.Holders, 1), Suspend: lock.Spec.Suspend,
		LeaseDuration: lock.Spec.LeaseDuration, LockDelay: lock.Spec.LockDelay,
		Assessment: rules.Assess(lockSnapshot, now), Pods: []podView{}, PodsUnknown: lockSnapshot.PodsUnknown, Preferred: rules.FormatPreferredCondition(lock),
		Holders: append([]cluster.Term{}, lock.Holders()...), UnheldSince: lock.UnheldSince(),
		Terms: rules.TermHistory(lock), Transitions: lock.Status.Transitions,
		Redis: redisView{NodeSet: lock.Spec.NodeSet, VotingNodesSummary: lock.Condition("NodeSetReady").Message},
	}
	shown.HolderUnknown = lock.IsStateOfOtherClustersUnknown() && !lock.IsPaused() || len(shown.Holders) == 0 && lock.Condition("Degraded").Reason == cluster.PodNotReporting
	if lock.IsPaused() {
		shown.PausedSince = new(lock.Condition("Suspended").LastTransitionTime)
	}
	if shown.NextStep == "" && lock.IsMutex() {
		shown.NextStep = "kubectl holdfast keys " + shown.Name + " -n " + shown.Namespace
	}
	nodeOf := map[string]string{}
	for _, pod := range lockSnapshot.Pods {
		nodeOf[pod.Metadata.Name] = pod.Spec.NodeName
	}
	hasSuccessor := slices.ContainsFunc(shown.Assessment.Pods, func(pod rules.PodVerdict) bool { return pod.CanTakeOver })
	for _, verdict := range shown.Assessment.Pods {
		pod := podView{PodVerdict: verdict, Node: nodeOf[verdict.Pod], HandOver: formatCommandToHandOverToPod(lock, verdict)}
		if verdict.State == rules.PodHolding && hasSuccessor {
			pod.HandOver = formatCommandToHandOverFromPod(lock, verdict.Pod)
		}
		if verdict.Rank != nil {
			pod.RankText = rules.FormatRank(lock, *verdict.Rank)
		}
		shown.Pods = append(shown.Pods, pod)
	}
	if set := lockSnapshot.NodeSet; set != nil {
		shown.Redis.Quorum = set.Status.Quorum
		for _, node := range set.Status.Nodes {
			shown.Redis.Nodes = append(shown.Redis.Nodes, redisNodeView{node.Name, string(node.State), node.Reason})
		}
	}
	if lock.IsMultiCluster() {
		shown.MultiCluster = newMultiClusterView(lock, lockSnapshot.NodeSet, shown.Why)
	}
	return shown
}

// newMultiClusterView builds the per-cluster part of a lock's view. It omits the faults that the lock's explanation,
// the parameter why, already mentions.
func newMultiClusterView(lock cluster.Lock, set *cluster.NodeSet, why string) *multiClusterView {
	s := &multiClusterView{LocalCluster: lock.Status.Cluster, Clusters: []clusterView{}, IsStateOfOtherClustersUnknown: lock.IsStateOfOtherClustersUnknown()}
	for _, each := range lock.Status.Clusters {
		s.Clusters = append(s.Clusters, clusterView{each, rules.DescribeRoleOfCluster(lock, each), formatCommandToHandOverToCluster(lock, each)})
	}
	s.Faults = slices.DeleteFunc([]string{rules.NoStandbyMessage(lock), rules.ClusterDisagreementMessage(set)}, func(fault string) bool { return strings.Contains(why, fault) })
	if move := lock.Condition("HandedOver"); move.Status == cluster.False {
		s.PendingHandOver = &move.Message
	}
	return s
}

// isShellSafe reports whether text may go unquoted into a command that users copy into a shell. The names in such a
// command are untrusted: anyone who may edit a pod or a status can set them.
var isShellSafe = regexp.MustCompile(`^[\w.:/-]*$`).MatchString

// formatCommandToHandOverToPod returns the kubectl command that hands the lock over to this pod, or "" if that would
// not work. The command contains the holder's fencing token, so a stale copy has no effect.
func formatCommandToHandOverToPod(lock cluster.Lock, to rules.PodVerdict) string {
	holders, name, namespace := lock.Holders(), lock.Metadata.Name, lock.Metadata.Namespace
	_, isElsewhere := lock.RemoteHolder()
	if lock.IsSharded() || len(holders) != 1 || isElsewhere || !to.CanTakeOver || !isShellSafe(name+namespace+to.Pod+holders[0].Pod) {
		return ""
	}
	return fmt.Sprintf(`kubectl -n %s annotate --overwrite pod %s resign.holdfast.dev/%s="%d %s"`, namespace, holders[0].Pod, name, holders[0].FencingToken, to.Pod)
}

// formatCommandToHandOverFromPod returns the command that makes one of several holders hand over, or "". Such a lock
// has the command on its holders, because a standby could replace any of them.
func formatCommandToHandOverFromPod(lock cluster.Lock, holder string) string {
	name, namespace := lock.Metadata.Name, lock.Metadata.Namespace
	if lock.IsSharded() || len(lock.Holders()) < 2 || !isShellSafe(name+namespace+holder) {
		return ""
	}
	return "kubectl holdfast hand-over " + name + " --from " + holder + " -n " + namespace
}

func formatCommandToHandOverToCluster(lock cluster.Lock, to cluster.ClusterStatus) string {
	holders, name, namespace := lock.Holders(), lock.Metadata.Name, lock.Metadata.Namespace
	isSuspended := lock.Spec.Suspend || len(lock.RemoteClustersPausing()) > 0
	if len(holders) == 0 || holders[0].Cluster == to.Name || to.Candidates == 0 || isSuspended || !isShellSafe(name+namespace+to.Name) {
		return ""
	}
	return "kubectl holdfast hand-over " + name + " --to-cluster " + to.Name + " -n " + namespace
}
