package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// ShardSummary is the overall state of a lock's shards. PodVerdict.Shards lists the shards of each pod.
type ShardSummary struct {
	// ShardCount is the shard count currently in effect.
	ShardCount int `json:"of"`
	// PendingShardCount is spec.shards if that differs from ShardCount, and otherwise 0. The new count takes effect
	// when all pods that use the old one have terminated.
	PendingShardCount int   `json:"waiting,omitempty"`
	UnownedShards     []int `json:"withoutOwner"`
	// FlappingShards are the shards that keep changing owner, possibly because a poison message crashes each one.
	FlappingShards []int `json:"restless"`
}

// FormatRanges formats ascending numbers as ranges, such as "0-3, 7".
func FormatRanges(numbers []int) string {
	var parts []string
	for first, last := 0, 0; first < len(numbers); first = last + 1 {
		for last = first; last+1 < len(numbers) && numbers[last+1] == numbers[last]+1; {
			last++
		}
		part := strconv.Itoa(numbers[first])
		if last > first {
			part += "-" + strconv.Itoa(numbers[last])
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

// FormatShards formats shard numbers, such as "shard 3" or "shards 0-3, 7".
func FormatShards(numbers []int) string {
	if len(numbers) == 1 {
		return "shard " + FormatRanges(numbers)
	}
	return strings.TrimSpace("shards " + FormatRanges(numbers))
}

func formatShardsWithHasOrHave(numbers []int) string {
	if len(numbers) == 1 {
		return FormatShards(numbers) + " has"
	}
	return FormatShards(numbers) + " have"
}

// DescribeHolding returns the rest of a sentence that starts with a holder's name, such as "holds it for 5 min".
func DescribeHolding(lock cluster.Lock, verdict PodVerdict) string {
	if lock.IsSharded() {
		return "holds " + verdict.Why
	}
	return "holds it " + verdict.Why
}

// UnownedShards returns the shards that have no owner according to the lock's status.
func UnownedShards(lock cluster.Lock) []int {
	free := []int{}
	for shard := range lock.ShardCount() {
		if !slices.ContainsFunc(lock.Holders(), func(term cluster.Term) bool { return term.SlotNumber() == shard }) {
			free = append(free, shard)
		}
	}
	return free
}

func (a lockAssessor) shardSummary() *ShardSummary {
	if !a.Lock.IsSharded() {
		return nil
	}
	shards := ShardSummary{ShardCount: a.Lock.ShardCount(), UnownedShards: UnownedShards(a.Lock)}
	shards.FlappingShards, _ = a.flappingShards()
	if a.Lock.Spec.Shards != shards.ShardCount {
		shards.PendingShardCount = a.Lock.Spec.Shards
	}
	return &shards
}

// A shard is flapping if, within flappingWindow, it loses its owner more than maxShardOwnerChangesPerWindow times (as
// in the Helm chart's alert), or its owner crashes more than maxShardOwnerCrashesPerWindow times.
//
// Crashes need their own, lower limit, because they are counted in status.history, which has a limited length. One
// crash adds an entry for every shard of the pod. So old entries may be dropped before any one shard has more than
// maxShardOwnerChangesPerWindow of them.
const (
	flappingWindow                = 10 * time.Minute
	maxShardOwnerChangesPerWindow = 5
	maxShardOwnerCrashesPerWindow = 2
)

// rebalancingWindow is how close in time a shard's move is to the moves that even out the load again.
const rebalancingWindow = 5 * time.Second

// flappingShards returns the shards that keep losing their owner, and how often they did. If several do, it returns only
// those with the most crashes, or else with the most changes. Terms that ended by a pod deletion, as in a rollout, by a
// pause, or by the rebalancing that followed another shard's failure do not count.
func (a lockAssessor) flappingShards() (shards []int, times int) {
	recent := slices.DeleteFunc(slices.Clone(a.Lock.Status.History), func(term cluster.Term) bool {
		return term.Until == nil || term.EndReason == cluster.EndedPodDeleted || term.EndReason == cluster.EndedSuspended || a.now.Sub(*term.Until) > flappingWindow
	})
	changes, crashes := map[int]int{}, map[int]int{}
	for _, term := range recent {
		if a.endedInCrash(term) {
			crashes[term.SlotNumber()]++
		}
		if !slices.ContainsFunc(recent, func(other cluster.Term) bool { return mayHaveDisplaced(other, term) }) {
			changes[term.SlotNumber()]++
		}
	}
	if shards, times = a.shardsWithHighestCount(crashes); times > maxShardOwnerCrashesPerWindow {
		return shards, times
	} else if shards, times = a.shardsWithHighestCount(changes); times > maxShardOwnerChangesPerWindow {
		return shards, times
	}
	return []int{}, 0
}

func (a lockAssessor) shardsWithHighestCount(countByShard map[int]int) (shards []int, highest int) {
	for shard := range a.Lock.ShardCount() {
		if count := countByShard[shard]; count > highest {
			shards, highest = []int{shard}, count
		} else if count == highest {
			shards = append(shards, shard)
		}
	}
	return shards, highest
}

// mayHaveDisplaced reports whether the end of one term may have ended another by rebalancing. A pod that gets a shard too
// many hands over its highest one (see the Java class ShardPlan), so a failing shard displaces only higher ones, and
// none that its pod had at the same time.
func mayHaveDisplaced(cause, term cluster.Term) bool {
	wereHeldTogether := cause.Pod == term.Pod && term.Since.Before(*cause.Until)
	return cause.SlotNumber() < term.SlotNumber() && !wereHeldTogether && term.Until.Sub(*cause.Until).Abs() <= rebalancingWindow
}

// endedInCrash reports whether a finished term ended because its holder crashed. The term's end reason is not enough:
// if only the application crashes, the sidecar releases the shards gracefully. So a container that exited with a
// non-zero code during the term also counts as a crash.
func (a lockAssessor) endedInCrash(term cluster.Term) bool {
	crashedDuringTerm := func(state corev1.ContainerState) bool {
		end := state.Terminated
		return end != nil && end.ExitCode != 0 && !end.FinishedAt.Time.Before(term.Since) && !end.FinishedAt.After(*term.Until)
	}
	return term.EndReason == cluster.EndedVanished || term.EndReason == cluster.EndedUnhealthy || slices.ContainsFunc(a.Pods, func(pod cluster.Pod) bool {
		return pod.Metadata.Name == term.Pod && slices.ContainsFunc(pod.Status.ContainerStatuses, func(container corev1.ContainerStatus) bool {
			return crashedDuringTerm(container.State) || crashedDuringTerm(container.LastTerminationState)
		})
	})
}

func (a lockAssessor) assessShardCountChange() Assessment {
	return Assessment{Group: NeedsAttention,
		Why:      a.Lock.Condition("Ready").Message,
		NextStep: "kubectl -n " + a.Lock.Metadata.Namespace + " wait --for=condition=Ready --timeout=5m dlock/" + a.Lock.Metadata.Name}
}

// assessShards assesses a sharded lock that is Ready.
func (a lockAssessor) assessShards() Assessment {
	if flapping, times := a.flappingShards(); len(flapping) > 0 {
		return Assessment{Group: NeedsAttention, NextStep: a.pluginCommand(fmt.Sprintf("history %s --shard %d", a.Lock.Metadata.Name, flapping[0])),
			Why: fmt.Sprintf("%s lost an owner %d times in 10 min, which points to a poison message", formatShardsWithHasOrHave(flapping), times)}
	}
	free := UnownedShards(a.Lock)
	if a.PodsUnknown {
		return a.assessShardsFromStatus(free)
	} else if fault, exists := a.findHolderFault(); exists {
		return fault
	} else if len(free) > 0 {
		return a.assessUnownedShards(free)
	}
	if broken := a.podsInState(PodBroken); len(broken) > 0 {
		why, next := a.mostCommonPodExplanation(broken)
		return Assessment{Group: Healthy, Why: "all shards have an owner; " + why, NextStep: next}
	}
	result := a.assessHealthy()
	if pollers := len(a.holdersAndStandbys()); result.Why == "" && pollers > a.Lock.ShardCount() {
		result.Why = fmt.Sprintf("%d pods share %d shards, so more pods add no speed", pollers, a.Lock.ShardCount())
	}
	return result
}

// assessShardsFromStatus assesses a sharded lock whose pods could not be read. If no shard has an owner, the lock
// counts as idle, because it may simply have no pods.
func (a lockAssessor) assessShardsFromStatus(unowned []int) Assessment {
	switch {
	case len(a.Lock.Holders()) == 0:
		return Assessment{Group: Idle, Why: "its pods are unknown"}
	case len(unowned) > 0 && a.now.Sub(a.Lock.UnheldSince()) >= a.failoverTimeout():
		return Assessment{Group: NeedsAttention, Why: formatShardsWithHasOrHave(unowned) + " no owner; its pods are unknown", NextStep: a.describeLockCommand()}
	}
	return Assessment{Group: Healthy, Why: "its pods are unknown"}
}

func (a lockAssessor) holdersAndStandbys() []PodVerdict {
	return slices.Concat(a.podsInState(PodHolding), a.podsInState(PodStandby))
}

func (a lockAssessor) assessUnownedShards(unowned []int) Assessment {
	lack, pollers := formatShardsWithHasOrHave(unowned)+" no owner", a.holdersAndStandbys()
	if len(unowned) == a.Lock.ShardCount() {
		lack = "no shard has an owner"
	}
	if len(pollers) == 0 {
		result := a.assessWithoutCandidate()
		if result.Group == NeedsAttention {
			result.Why = lack + "; " + result.Why
		}
		return result
	}
	hasHadTime := func(pod cluster.Pod) bool {
		return slices.ContainsFunc(pollers, func(v PodVerdict) bool { return v.Pod == pod.Metadata.Name }) &&
			a.now.Sub(pod.LockCondition(a.Lock.Metadata.Name).LastTransitionTime) >= a.failoverTimeout()
	}
	if a.now.Sub(a.Lock.UnheldSince()) < a.failoverTimeout() || !slices.ContainsFunc(a.Pods, hasHadTime) {
		if len(a.Lock.Holders()) == 0 {
			return Assessment{Group: Idle, Why: "pods are about to acquire its shards"}
		}
		return Assessment{Group: Healthy, Why: "pods are about to acquire " + FormatShards(unowned)}
	}
	// A shard stays unowned despite running pods for one of two reasons: the applications decline more shards by
	// polling with more=false, or the sidecars are too slow. Nothing records whether they send more=false, so the
	// message names both causes.
	why, next := lack+"; the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit", a.describeLockCommand()
	if broken := a.podsInState(PodBroken); len(broken) > 0 {
		var fault string
		fault, next = a.mostCommonPodExplanation(broken)
		why = lack + "; " + fault + "; the others send more=false, or their sidecars lack CPU"
	}
	return Assessment{Group: NeedsAttention, Why: why, NextStep: next}
}

// diagnoseWithoutShard diagnoses a pod that owns no shard from its lock condition.
func (d podDiagnoser) diagnoseWithoutShard(report cluster.Condition) PodVerdict {
	cause, text := report.NotHeldCause()
	switch {
	case report.Reason == cluster.Campaigning:
		return d.markBrokenIfAppContainerFails(PodVerdict{State: PodStandby, Why: "takes part, and has no shard"})
	case cause == cluster.NotHeldNotPolling:
		return d.markBrokenIfAppContainerFails(d.startingOrBroken("its application does not ask for shards with GET /v1/locks/"+d.lock.Metadata.Name,
			d.kubectlCommand("logs "+d.pod.Metadata.Name)))
	}
	return d.startingOrBroken(text, d.logsCommand(cluster.SidecarName))
}
