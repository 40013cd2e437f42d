package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// HealthGroup classifies a lock by whether it needs the user's attention.
type HealthGroup string

// The groups, in the order in which lists show them.
const (
	NeedsAttention HealthGroup = "needs-you"
	Healthy        HealthGroup = "fine"
	// Idle means that nobody holds the lock, and that this is normal.
	Idle HealthGroup = "idle"
)

// UnusedLockMessage is the explanation for a lock that no active pod uses.
const UnusedLockMessage = "no pod uses it now"

// LockSnapshot is a lock with its pods and node set, as read from the cluster. It is the input of Assess.
type LockSnapshot struct {
	Lock cluster.Lock
	// Pods are the pods of the lock's namespace that name it in their annotation.
	Pods []cluster.Pod
	// PodsUnknown is whether the pods could not be read.
	PodsUnknown bool
	// NodeSet is nil if it is missing, or could not be read.
	NodeSet *cluster.NodeSet
}

// Assessment is the diagnosis of a lock: its health, the reason, and the state of each pod.
type Assessment struct {
	Group HealthGroup `json:"group"`
	// Why tells the user why the lock is in this health group. It may be empty.
	Why string `json:"why,omitempty"`
	// NextStep is a suggested command to run next, or "".
	NextStep string `json:"next,omitempty"`
	// HasCaveat is true if Why contains a warning, although the lock has no fault (yet). An example is that no pod
	// seems to use the lock.
	HasCaveat bool `json:"hasCaveat,omitempty"`
	// StandbyCount counts the pods that can take over, or acquire keys, in all clusters.
	StandbyCount int `json:"standby"`
	// Pods are sorted by state, then by name.
	Pods []PodVerdict `json:"pods"`
	// Shards is nil unless the lock has mode Shards.
	Shards *ShardSummary `json:"shards,omitempty"`
}

// lockAssessor has the inputs that the rules of Assess share.
type lockAssessor struct {
	LockSnapshot
	now time.Time
	// activePods has the verdicts of all pods that are neither PodDisabled nor PodEnded.
	activePods []PodVerdict
}

// Assess diagnoses a lock and each of its pods, and decides whether the lock needs the user's attention.
func Assess(snapshot LockSnapshot, now time.Time) Assessment {
	verdicts := []PodVerdict{}
	for _, pod := range snapshot.Pods {
		verdicts = append(verdicts, DiagnosePod(snapshot.Lock, pod, now))
	}
	slices.SortFunc(verdicts, func(a, b PodVerdict) int {
		return cmp.Or(slices.Index(podStateOrder, a.State)-slices.Index(podStateOrder, b.State), cmp.Compare(a.Pod, b.Pod))
	})
	active := filterVerdicts(verdicts, func(v PodVerdict) bool { return v.State != PodDisabled && v.State != PodEnded })
	a := lockAssessor{snapshot, now, active}
	result := a.assess()
	isPaused := a.Lock.IsPaused() || len(a.Lock.RemoteClustersPausing()) > 0
	if degraded := a.Lock.Condition("Degraded"); degraded.Status == cluster.True && result.Group != NeedsAttention && !isPaused {
		result = Assessment{Group: NeedsAttention, Why: degraded.Message, NextStep: a.describeLockCommand()}
		if degraded.Reason == cluster.KeyStuck {
			result.NextStep = a.pluginCommand("keys " + a.Lock.Metadata.Name)
		}
	}
	if !isPaused {
		result = a.withPendingSettings(result)
	}
	result.Pods, result.Shards = verdicts, a.shardSummary()
	result.StandbyCount = len(filterVerdicts(verdicts, isStandby)) + countRemoteStandbys(snapshot.Lock)
	return result
}

func (a lockAssessor) assess() Assessment {
	ready, suspended, degraded := a.Lock.Condition("Ready"), a.Lock.Condition("Suspended"), a.Lock.Condition("Degraded")
	isNew := a.now.Sub(a.Lock.Metadata.CreationTimestamp) < startupGracePeriod
	switch {
	case a.Lock.IsPaused() && len(a.Lock.RemoteClustersPausing()) > 0:
		return Assessment{Group: Idle, Why: "paused for " + FormatElapsed(suspended.LastTransitionTime, a.now) + ", and also by " + FormatClusters(a.Lock.RemoteClustersPausing()),
			NextStep: a.pluginCommand("resume " + a.Lock.Metadata.Name)}
	case a.Lock.IsPaused():
		return Assessment{Group: Idle, Why: "paused for " + FormatElapsed(suspended.LastTransitionTime, a.now), NextStep: a.pluginCommand("resume " + a.Lock.Metadata.Name)}
	case a.Lock.Spec.Suspend && suspended.Status == cluster.False:
		return Assessment{Group: NeedsAttention, Why: appendDetail("not paused yet", suspended.Message), NextStep: a.describeLockCommand()}
	case a.Lock.Spec.Suspend:
		return Assessment{Group: NeedsAttention, Why: "not paused yet: the operator has not confirmed it", NextStep: a.pluginCommand("check")}
	case ready.Type == "" && isNew:
		return Assessment{Group: Idle, Why: "the operator has not seen it yet"}
	case ready.Type == "":
		return Assessment{Group: NeedsAttention, Why: "the operator has not seen it", NextStep: a.pluginCommand("check")}
	case ready.Reason == cluster.ShardCountChanging && a.Lock.Spec.Shards != a.Lock.ShardCount():
		return a.assessShardCountChange()
	case ready.Status != cluster.True:
		return a.assessNotReady(ready, isNew)
	case degraded.Reason == cluster.PodNotReporting || degraded.Reason == cluster.HandOverDelayed:
		return Assessment{Group: NeedsAttention, Why: degraded.Message, NextStep: a.describeLockCommand()}
	case a.Lock.IsSharded():
		return a.assessShards()
	case len(a.Lock.RemoteClustersPausing()) > 0:
		return a.assessPausedRemotely()
	case a.Lock.IsStateOfOtherClustersUnknown() && !a.Lock.IsMutex():
		return a.assessWhenOtherClustersUnknown()
	case a.PodsUnknown && len(a.Lock.Holders()) > 0:
		return Assessment{Group: Healthy, Why: "its pods are unknown"}
	case a.PodsUnknown:
		return Assessment{Group: Idle, Why: "its pods are unknown"}
	case a.Lock.IsMutex():
		return a.assessMutex()
	case len(a.Lock.Holders()) > 0 || len(a.podsInState(PodHolding)) > 0:
		return a.assessHeld()
	}
	return a.assessUnheld()
}

// withPendingSettings adds to an assessment that a changed setting has not reached all sidecars. That is a fault only
// once it has lasted longer than a kubelet needs to deliver the lock's file.
func (a lockAssessor) withPendingSettings(result Assessment) Assessment {
	const deliveryTimeout = 2 * time.Minute
	switch applied := a.Lock.Condition("SettingsApplied"); {
	case applied.Status != cluster.False || result.Group == NeedsAttention:
	case a.now.Sub(applied.LastTransitionTime) >= deliveryTimeout:
		return Assessment{Group: NeedsAttention, Why: applied.Message, NextStep: a.describeLockCommand()}
	case result.Why == "":
		result.Why, result.HasCaveat = applied.Message, true
	default:
		result.Why, result.HasCaveat = result.Why+"; "+applied.Message, true
	}
	return result
}

func (a lockAssessor) assessMutex() Assessment {
	if len(a.podsInState(PodStandby)) > 0 || len(a.activePods) == 0 && len(a.Lock.RemoteClustersWithCandidates()) > 0 {
		return a.assessHealthy()
	}
	return a.assessWithoutCandidate()
}

// findHolderFault returns an assessment for the first holder that is faulty, or whose pod no longer exists.
func (a lockAssessor) findHolderFault() (fault Assessment, exists bool) {
	for _, holder := range a.podsInState(PodHolding) {
		if holder.NeedsAttention {
			return Assessment{Group: NeedsAttention, Why: holder.Pod + " " + DescribeHolding(a.Lock, holder), NextStep: holder.NextStep}, true
		}
	}
	_, isRemote := a.Lock.RemoteHolder()
	for _, term := range a.Lock.Holders() {
		if !isRemote && !slices.ContainsFunc(a.Pods, func(pod cluster.Pod) bool { return pod.Metadata.Name == term.Pod }) {
			return Assessment{Group: NeedsAttention, Why: "its status names " + term.Pod + ", but that pod is gone", NextStep: a.pluginCommand("check")}, true
		}
	}
	return Assessment{}, false
}

func (a lockAssessor) assessHeld() Assessment {
	if fault, exists := a.findHolderFault(); exists {
		return fault
	}
	result, holders := a.assessFailoverCapacity(), a.podsInState(PodHolding)
	if result.Group != Healthy || len(holders) == 0 {
		return result
	}
	if !allHaveCaveats(holders) {
		if why := a.warningAboutStandbys(holders); result.Why == "" && why != "" {
			return Assessment{Group: Healthy, Why: why, HasCaveat: true}
		}
		return result
	}
	why := holders[0].Pod + " " + DescribeHolding(a.Lock, holders[0])
	mayHavePolled := func(pod cluster.Pod) bool {
		return pod.HoldsOrCampaigns(a.Lock.Metadata.Name) && !pod.HasNeverPolled(a.Lock.Metadata.Name)
	}
	if a.Lock.ExpectsAppToPoll() && !slices.ContainsFunc(a.Pods, mayHavePolled) {
		why = "no pod has asked for it yet"
	}
	return Assessment{Group: Healthy, Why: why, HasCaveat: true}
}

// warningAboutStandbys returns a warning about the standbys, or "". It warns if a standby's application is polling for
// the lock, while no holder's application has ever polled. It also warns if every standby is impaired, so that a
// failover would not help.
func (a lockAssessor) warningAboutStandbys(holders []PodVerdict) string {
	name, standbys := a.Lock.Metadata.Name, filterVerdicts(a.activePods, isStandby)
	mayWork := func(pod cluster.Pod) bool {
		return !pod.HasNeverPolled(name) && slices.ContainsFunc(holders, func(v PodVerdict) bool { return v.Pod == pod.Metadata.Name })
	}
	if i := slices.IndexFunc(a.Pods, func(pod cluster.Pod) bool { return pod.IsPolling(name) }); i >= 0 && !slices.ContainsFunc(a.Pods, mayWork) {
		return holders[0].Pod + " holds it, but has never asked for it, while a worker waits in " + a.Pods[i].Metadata.Name
	}
	if allHaveCaveats(standbys) {
		return "no standby seems able to work: " + standbys[0].Pod + " " + standbys[0].Why
	}
	return ""
}

func allHaveCaveats(verdicts []PodVerdict) bool {
	return len(verdicts) > 0 && !slices.ContainsFunc(verdicts, func(v PodVerdict) bool { return !v.HasCaveat })
}

// assessFailoverCapacity assesses a lock with healthy holders by whether other pods could take over or fill its free
// slots.
func (a lockAssessor) assessFailoverCapacity() Assessment {
	_, isRemote := a.Lock.RemoteHolder()
	broken, free := a.podsInState(PodBroken), a.Lock.Spec.Holders-len(a.podsInState(PodHolding))
	switch {
	case len(broken) == 0 || slices.ContainsFunc(a.activePods, isStandby):
		return a.assessHealthy()
	case a.Lock.Spec.Holders > 1 && free > 0:
		why, next := a.mostCommonPodExplanation(broken)
		return Assessment{Group: NeedsAttention, Why: FormatCount(free, "slot") + " without a holder; " + why, NextStep: next}
	case isRemote:
		return Assessment{Group: Healthy, Why: "no pod of this cluster can take over: " + broken[0].Why, NextStep: broken[0].NextStep}
	case a.Lock.IsMultiCluster():
		return Assessment{Group: Healthy, Why: "no other pod of this cluster can take over: " + broken[0].Why, NextStep: broken[0].NextStep}
	}
	return Assessment{Group: Healthy, Why: "no other pod can take over: " + broken[0].Why, NextStep: broken[0].NextStep}
}

// assessHealthy returns the assessment of a working lock. It mentions lost redundancy, such as a cluster without a
// standby or a Redis node that does not count toward the quorum, because the next failure may stop the lock.
func (a lockAssessor) assessHealthy() Assessment {
	if why := NoStandbyMessage(a.Lock); why != "" {
		return Assessment{Group: Healthy, Why: why, NextStep: a.describeLockCommand()}
	}
	if why := ClusterDisagreementMessage(a.NodeSet); why != "" {
		return Assessment{Group: Healthy, Why: why, NextStep: DescribeNodeSetCommand(*a.NodeSet)}
	}
	if a.NodeSet != nil {
		if all := a.NodeSet.Condition("AllNodesVoting"); all.Status == cluster.False {
			return Assessment{Group: Healthy, Why: all.Message, NextStep: DescribeNodeSetCommand(*a.NodeSet)}
		}
	}
	if len(a.Lock.Spec.Prefer) > 0 && a.Lock.Condition("Preferred").Status == cluster.False {
		return Assessment{Group: Healthy, Why: FormatPreferredCondition(a.Lock)}
	}
	return Assessment{Group: Healthy}
}

// failoverTimeout returns how long a failover may take before it counts as a fault. It covers the expiry of a crashed
// holder's lease, the lockDelay, and the operator's update of the status.
func (a lockAssessor) failoverTimeout() time.Duration {
	delay, _ := time.ParseDuration(a.Lock.Spec.LockDelay)
	return a.Lock.LeaseDuration() + delay + statusUpdateGracePeriod
}

func (a lockAssessor) assessUnheld() Assessment {
	timeout := a.failoverTimeout()
	isLongUnheld := a.now.Sub(a.Lock.UnheldSince()) >= timeout
	switch {
	case slices.ContainsFunc(a.activePods, isStandby):
	case len(a.Lock.RemoteClustersWithCandidates()) > 0:
		return a.assessOnlyRemoteCandidates(isLongUnheld)
	default:
		return a.assessWithoutCandidate()
	}
	isOverdue := func(pod cluster.Pod) bool {
		return DiagnosePod(a.Lock, pod, a.now).CanTakeOver && a.now.Sub(pod.LockCondition(a.Lock.Metadata.Name).LastTransitionTime) >= timeout
	}
	if !isLongUnheld || !slices.ContainsFunc(a.Pods, isOverdue) {
		if delay, _ := time.ParseDuration(a.Lock.Spec.LockDelay); delay > 0 && len(a.Lock.Status.History) > 0 {
			return Assessment{Group: Idle, Why: "a pod is about to acquire it, but may have to wait for the lockDelay of " + FormatDuration(delay), HasCaveat: true}
		}
		return Assessment{Group: Idle, Why: "a pod is about to acquire it"}
	}
	if !slices.ContainsFunc(a.activePods, func(v PodVerdict) bool { return isStandby(v) && !a.mayBeInPostResignCooldown(v.Pod) }) {
		return Assessment{Group: Idle, Why: "each pod has resigned, and may be waiting for the end of its standDown", HasCaveat: true}
	}
	first := filterVerdicts(a.activePods, isStandby)[0].Pod
	return Assessment{Group: NeedsAttention, Why: "pods campaign, but none acquires it",
		NextStep: "kubectl -n " + a.Lock.Metadata.Namespace + " logs " + first + " -c " + cluster.SidecarName}
}

// mayBeInPostResignCooldown reports whether the pod may still be in its standDown period, in which it does not campaign
// after it has resigned. Pods do not report that period, so this checks whether the pod's last term in the lock's
// history ended recently by a resignation. The history records a resignation as Released, with an empty message.
func (a lockAssessor) mayBeInPostResignCooldown(pod string) bool {
	const maxStandDown = 24 * time.Hour
	var last cluster.Term
	for _, term := range a.Lock.Status.History {
		if term.Pod == pod && term.FencingToken > last.FencingToken {
			last = term
		}
	}
	return last.EndReason == cluster.EndedReleased && last.Message == "" && last.Until != nil && a.now.Sub(*last.Until) < maxStandDown
}

// assessWithoutCandidate assesses a lock that no pod can acquire now. Having no pods at all is not a fault, because a
// Job's lock has none for most of the day.
func (a lockAssessor) assessWithoutCandidate() Assessment {
	if len(a.activePods) == 0 {
		return Assessment{Group: Idle, Why: UnusedLockMessage}
	}
	if faulty := slices.Concat(a.podsInState(PodBroken), a.podsInState(PodPaused)); len(faulty) > 0 {
		why, next := a.mostCommonPodExplanation(faulty)
		return Assessment{Group: NeedsAttention, Why: why, NextStep: next}
	}
	why, _ := a.mostCommonPodExplanation(a.activePods)
	return Assessment{Group: Idle, Why: why}
}

// mostCommonPodExplanation returns the most frequent explanation among these verdicts, with its suggested command. The
// first one wins a tie.
func (a lockAssessor) mostCommonPodExplanation(verdicts []PodVerdict) (why, next string) {
	counts := map[string]int{}
	for _, verdict := range verdicts {
		counts[verdict.Why]++
	}
	most := slices.MaxFunc(verdicts, func(x, y PodVerdict) int { return counts[x.Why] - counts[y.Why] })
	if len(a.activePods) == 1 {
		return most.Why, most.NextStep
	}
	return fmt.Sprintf("%d of %d pods: %s", counts[most.Why], len(a.activePods), most.Why), most.NextStep
}

func (a lockAssessor) podsInState(state PodState) []PodVerdict {
	return filterVerdicts(a.activePods, func(v PodVerdict) bool { return v.State == state })
}

func (a lockAssessor) describeLockCommand() string {
	return "kubectl -n " + a.Lock.Metadata.Namespace + " describe dlock " + a.Lock.Metadata.Name
}

func (a lockAssessor) pluginCommand(arguments string) string {
	return "kubectl holdfast " + arguments + " -n " + a.Lock.Metadata.Namespace
}

// DescribeNodeSetCommand returns the kubectl describe command for a node set.
func DescribeNodeSetCommand(set cluster.NodeSet) string {
	return "kubectl -n " + set.Metadata.Namespace + " describe rns " + set.Metadata.Name
}

func isStandby(verdict PodVerdict) bool { return verdict.CanTakeOver || verdict.State == PodStandby }

func filterVerdicts(verdicts []PodVerdict, keep func(PodVerdict) bool) []PodVerdict {
	return slices.DeleteFunc(slices.Clone(verdicts), func(v PodVerdict) bool { return !keep(v) })
}

// GracePeriodForHolderToOpenPorts returns how long a new holder may take to open its ports. Some applications start
// listening only once they hold the lock.
func GracePeriodForHolderToOpenPorts(lock cluster.Lock) time.Duration {
	if lock.Spec.AppHealth == nil {
		return startupGracePeriod
	}
	timeout, _ := time.ParseDuration(lock.Spec.AppHealth.StartupTimeout)
	return max(startupGracePeriod, timeout)
}
