package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// Group says whether a lock needs a person.
type Group string

// The groups, in the order in which lists show them.
const (
	NeedsYou Group = "needs-you"
	Fine     Group = "fine"
	// Idle means that nobody holds the lock, and that this is no fault.
	Idle Group = "idle"
)

// Unused is the reason of a lock without living pods.
const Unused = "no pod uses it now"

// Situation is what is known about a lock.
type Situation struct {
	Lock cluster.Lock
	// Pods are those of its namespace that name the lock.
	Pods []cluster.Pod
	// PodsUnknown is whether the pods could not be read.
	PodsUnknown bool
	// NodeSet is nil if it is missing, or could not be read.
	NodeSet *cluster.NodeSet
}

// Assessment is the state of a lock, and the reason.
type Assessment struct {
	Group Group `json:"group"`
	// Why is empty if there is nothing to say.
	Why string `json:"why,omitempty"`
	// Next is the command that helps, if there is one.
	Next string `json:"next,omitempty"`
	// HasCaveat is whether no pod seems to work with the lock, although that is no fault, or none yet.
	HasCaveat bool `json:"hasCaveat,omitempty"`
	// Standby counts the pods that can take over, or acquire keys, in all clusters.
	Standby int `json:"standby"`
	// Pods are sorted by state, then by name.
	Pods []Verdict `json:"pods"`
	// Shards is nil in other modes.
	Shards *ShardMap `json:"shards,omitempty"`
}

type assessed struct {
	Situation
	now time.Time
	// living has the verdicts of all pods that are neither Off nor Ended.
	living []Verdict
}

// Assess says whether a lock needs a person.
func Assess(situation Situation, now time.Time) Assessment {
	verdicts := []Verdict{}
	for _, pod := range situation.Pods {
		verdicts = append(verdicts, Judge(situation.Lock, pod, now))
	}
	slices.SortFunc(verdicts, func(a, b Verdict) int {
		return cmp.Or(slices.Index(order, a.State)-slices.Index(order, b.State), cmp.Compare(a.Pod, b.Pod))
	})
	living := filter(verdicts, func(v Verdict) bool { return v.State != Off && v.State != Ended })
	a := assessed{situation, now, living}
	result := a.assessment()
	isPaused := a.Lock.IsPaused() || len(a.Lock.RemoteClustersPausing()) > 0
	if degraded := a.Lock.Condition("Degraded"); degraded.Status == cluster.True && result.Group != NeedsYou && !isPaused {
		result = Assessment{Group: NeedsYou, Why: degraded.Message, Next: a.describe()}
	}
	result.Pods, result.Shards = verdicts, a.shardMap()
	result.Standby = len(filter(verdicts, isStandby)) + standbyElsewhere(situation.Lock)
	return result
}

func (a assessed) assessment() Assessment {
	ready, suspended, degraded := a.Lock.Condition("Ready"), a.Lock.Condition("Suspended"), a.Lock.Condition("Degraded")
	isNew := a.now.Sub(a.Lock.Metadata.CreationTimestamp) < timeToStart
	switch {
	case a.Lock.IsPaused() && len(a.Lock.RemoteClustersPausing()) > 0:
		return Assessment{Group: Idle, Why: "paused for " + Ago(suspended.LastTransitionTime, a.now) + ", and also by " + Clusters(a.Lock.RemoteClustersPausing()),
			Next: a.plugin("resume " + a.Lock.Metadata.Name)}
	case a.Lock.IsPaused():
		return Assessment{Group: Idle, Why: "paused for " + Ago(suspended.LastTransitionTime, a.now), Next: a.plugin("resume " + a.Lock.Metadata.Name)}
	case a.Lock.Spec.Suspend && suspended.Status == cluster.False:
		return Assessment{Group: NeedsYou, Why: with("not paused yet", suspended.Message), Next: a.describe()}
	case a.Lock.Spec.Suspend:
		return Assessment{Group: NeedsYou, Why: "not paused yet: the operator has not confirmed it", Next: a.plugin("check")}
	case ready.Type == "" && isNew:
		return Assessment{Group: Idle, Why: "the operator has not seen it yet"}
	case ready.Type == "":
		return Assessment{Group: NeedsYou, Why: "the operator has not seen it", Next: a.plugin("check")}
	case ready.Reason == cluster.ShardCountChanging && a.Lock.Spec.Shards != a.Lock.ShardCount():
		return a.anotherNumber()
	case ready.Status != cluster.True:
		return a.notReady(ready, isNew)
	case degraded.Reason == cluster.RunsWithoutLock || degraded.Reason == cluster.PodNotReporting:
		return Assessment{Group: NeedsYou, Why: degraded.Message, Next: a.describe()}
	case a.Lock.IsSharded():
		return a.shards()
	case len(a.Lock.RemoteClustersPausing()) > 0:
		return a.pausedElsewhere()
	case a.Lock.IsRemoteStateUnknown() && !a.Lock.IsMutex():
		return a.blind()
	case a.PodsUnknown && len(a.Lock.Holders()) > 0:
		return Assessment{Group: Fine, Why: "its pods are unknown"}
	case a.PodsUnknown:
		return Assessment{Group: Idle, Why: "its pods are unknown"}
	case a.Lock.IsMutex():
		return a.mutex()
	case len(a.Lock.Holders()) > 0 || len(a.in(Holds)) > 0:
		return a.held()
	}
	return a.free()
}

func (a assessed) mutex() Assessment {
	if len(a.in(Ready)) > 0 || len(a.living) == 0 && len(a.Lock.RemoteClustersWithCandidates()) > 0 {
		return a.fine()
	}
	return a.withoutCandidate()
}

// holderFault is about the first holder that fails or is gone.
func (a assessed) holderFault() (fault Assessment, exists bool) {
	for _, holder := range a.in(Holds) {
		if holder.NeedsPerson {
			return Assessment{Group: NeedsYou, Why: holder.Pod + " " + Holding(a.Lock, holder), Next: holder.Next}, true
		}
	}
	_, isElsewhere := a.Lock.RemoteHolder()
	for _, turn := range a.Lock.Holders() {
		if !isElsewhere && !slices.ContainsFunc(a.Pods, func(pod cluster.Pod) bool { return pod.Metadata.Name == turn.Pod }) {
			return Assessment{Group: NeedsYou, Why: "its status names " + turn.Pod + ", but that pod is gone", Next: a.plugin("check")}, true
		}
	}
	return Assessment{}, false
}

func (a assessed) held() Assessment {
	if fault, exists := a.holderFault(); exists {
		return fault
	}
	result, holders := a.withHolder(), a.in(Holds)
	if result.Group != Fine || len(holders) == 0 {
		return result
	}
	if !allHaveCaveats(holders) {
		if why := a.caveatOfStandbys(holders); result.Why == "" && why != "" {
			return Assessment{Group: Fine, Why: why, HasCaveat: true}
		}
		return result
	}
	why := holders[0].Pod + " " + Holding(a.Lock, holders[0])
	mayHaveAsked := func(pod cluster.Pod) bool {
		return pod.HoldsOrCampaigns(a.Lock.Metadata.Name) && !pod.HasNeverPolled(a.Lock.Metadata.Name)
	}
	if a.Lock.ExpectsPolling() && !slices.ContainsFunc(a.Pods, mayHaveAsked) {
		why = "no pod has asked for it yet"
	}
	return Assessment{Group: Fine, Why: why, HasCaveat: true}
}

// caveatOfStandbys is empty unless the standbys suggest that no holder works, or that a failover would not help.
func (a assessed) caveatOfStandbys(holders []Verdict) string {
	name, standbys := a.Lock.Metadata.Name, filter(a.living, isStandby)
	mayWork := func(pod cluster.Pod) bool {
		return !pod.HasNeverPolled(name) && slices.ContainsFunc(holders, func(v Verdict) bool { return v.Pod == pod.Metadata.Name })
	}
	if i := slices.IndexFunc(a.Pods, func(pod cluster.Pod) bool { return pod.IsPolling(name) }); i >= 0 && !slices.ContainsFunc(a.Pods, mayWork) {
		return holders[0].Pod + " holds it, but has never asked for it, while a worker waits in " + a.Pods[i].Metadata.Name
	}
	if allHaveCaveats(standbys) {
		return "no standby seems able to work: " + standbys[0].Pod + " " + standbys[0].Why
	}
	return ""
}

func allHaveCaveats(verdicts []Verdict) bool {
	return len(verdicts) > 0 && !slices.ContainsFunc(verdicts, func(v Verdict) bool { return !v.HasCaveat })
}

func (a assessed) withHolder() Assessment {
	_, isElsewhere := a.Lock.RemoteHolder()
	broken, free := a.in(Cannot), a.Lock.Spec.Holders-len(a.in(Holds))
	switch {
	case len(broken) == 0 || slices.ContainsFunc(a.living, isStandby):
		return a.fine()
	case a.Lock.Spec.Holders > 1 && free > 0:
		why, next := a.commonest(broken)
		return Assessment{Group: NeedsYou, Why: Count(free, "slot") + " without a holder; " + why, Next: next}
	case isElsewhere:
		return Assessment{Group: Fine, Why: "no pod of this cluster can take over: " + broken[0].Why, Next: broken[0].Next}
	case a.Lock.IsMultiCluster():
		return Assessment{Group: Fine, Why: "no other pod of this cluster can take over: " + broken[0].Why, Next: broken[0].Next}
	}
	return Assessment{Group: Fine, Why: "no other pod can take over: " + broken[0].Why, Next: broken[0].Next}
}

// fine mentions a cluster or a node that is missing, because the next failure may stop the lock.
func (a assessed) fine() Assessment {
	if why := NoStandby(a.Lock); why != "" {
		return Assessment{Group: Fine, Why: why, Next: a.describe()}
	}
	if why := Disagreement(a.NodeSet); why != "" {
		return Assessment{Group: Fine, Why: why, Next: DescribeNodeSet(*a.NodeSet)}
	}
	if a.NodeSet != nil {
		if all := a.NodeSet.Condition("AllNodesVoting"); all.Status == cluster.False {
			return Assessment{Group: Fine, Why: all.Message, Next: DescribeNodeSet(*a.NodeSet)}
		}
	}
	if len(a.Lock.Spec.Prefer) > 0 && a.Lock.Condition("Preferred").Status == cluster.False {
		return Assessment{Group: Fine, Why: Preferred(a.Lock)}
	}
	return Assessment{Group: Fine}
}

// patience is how long a take-over may last. The lease of a holder that has vanished must expire first.
func (a assessed) patience() time.Duration {
	delay, _ := time.ParseDuration(a.Lock.Spec.LockDelay)
	return a.Lock.LeaseDuration() + delay + timeToShow
}

func (a assessed) free() Assessment {
	patience := a.patience()
	isLong := a.now.Sub(a.Lock.FreeSince()) >= patience
	switch {
	case slices.ContainsFunc(a.living, isStandby):
	case len(a.Lock.RemoteClustersWithCandidates()) > 0:
		return a.wantedElsewhere(isLong)
	default:
		return a.withoutCandidate()
	}
	isOverdue := func(pod cluster.Pod) bool {
		return Judge(a.Lock, pod, a.now).CanTakeOver && a.now.Sub(pod.LockCondition(a.Lock.Metadata.Name).LastTransitionTime) >= patience
	}
	if !isLong || !slices.ContainsFunc(a.Pods, isOverdue) {
		if delay, _ := time.ParseDuration(a.Lock.Spec.LockDelay); delay > 0 && len(a.Lock.Status.History) > 0 {
			return Assessment{Group: Idle, Why: "a pod is about to acquire it, but may have to wait for the lockDelay of " + Span(delay), HasCaveat: true}
		}
		return Assessment{Group: Idle, Why: "a pod is about to acquire it"}
	}
	if !slices.ContainsFunc(a.living, func(v Verdict) bool { return isStandby(v) && !a.hasResigned(v.Pod) }) {
		return Assessment{Group: Idle, Why: "each pod has resigned, and may be waiting for the end of its standDown", HasCaveat: true}
	}
	first := filter(a.living, isStandby)[0].Pod
	return Assessment{Group: NeedsYou, Why: "pods campaign, but none acquires it",
		Next: "kubectl -n " + a.Lock.Metadata.Namespace + " logs " + first + " -c " + cluster.SidecarName}
}

// hasResigned reads the history, because a pod does not report its standDown. Any other release has a message there.
func (a assessed) hasResigned(pod string) bool {
	const longestStandDown = 24 * time.Hour
	var last cluster.Term
	for _, turn := range a.Lock.Status.History {
		if turn.Pod == pod && turn.FencingToken > last.FencingToken {
			last = turn
		}
	}
	return last.Ended == cluster.EndedReleased && last.Message == "" && last.Until != nil && a.now.Sub(*last.Until) < longestStandDown
}

// withoutCandidate knows that the lock of a Job has no pods for most of the day.
func (a assessed) withoutCandidate() Assessment {
	if len(a.living) == 0 {
		return Assessment{Group: Idle, Why: Unused}
	}
	if faulty := slices.Concat(a.in(Cannot), a.in(Paused)); len(faulty) > 0 {
		why, next := a.commonest(faulty)
		return Assessment{Group: NeedsYou, Why: why, Next: next}
	}
	why, _ := a.commonest(a.living)
	return Assessment{Group: Idle, Why: why}
}

// commonest returns the reason that most of these pods have. Among equals, the first one wins.
func (a assessed) commonest(verdicts []Verdict) (why, next string) {
	counts := map[string]int{}
	for _, verdict := range verdicts {
		counts[verdict.Why]++
	}
	most := slices.MaxFunc(verdicts, func(x, y Verdict) int { return counts[x.Why] - counts[y.Why] })
	if len(a.living) == 1 {
		return most.Why, most.Next
	}
	return fmt.Sprintf("%d of %d pods: %s", counts[most.Why], len(a.living), most.Why), most.Next
}

func (a assessed) in(state State) []Verdict {
	return filter(a.living, func(v Verdict) bool { return v.State == state })
}

func (a assessed) describe() string {
	return "kubectl -n " + a.Lock.Metadata.Namespace + " describe dlock " + a.Lock.Metadata.Name
}

func (a assessed) plugin(arguments string) string {
	return "kubectl holdfast " + arguments + " -n " + a.Lock.Metadata.Namespace
}

// DescribeNodeSet returns the command that shows the nodes of a set.
func DescribeNodeSet(set cluster.NodeSet) string {
	return "kubectl -n " + set.Metadata.Namespace + " describe rns " + set.Metadata.Name
}

func isStandby(verdict Verdict) bool { return verdict.CanTakeOver || verdict.State == Ready }

func filter(verdicts []Verdict, keep func(Verdict) bool) []Verdict {
	return slices.DeleteFunc(slices.Clone(verdicts), func(v Verdict) bool { return !keep(v) })
}

// TimeToListen is how long a new holder may need to open its ports, because some applications start only in their term.
func TimeToListen(lock cluster.Lock) time.Duration {
	if lock.Spec.AppHealth == nil {
		return timeToStart
	}
	timeout, _ := time.ParseDuration(lock.Spec.AppHealth.StartupTimeout)
	return max(timeToStart, timeout)
}
