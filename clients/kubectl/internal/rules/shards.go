package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// ShardSummary says where the shards of a lock are. Verdict.Shards has those of each pod.
type ShardSummary struct {
	// Of is the number in force.
	Of int `json:"of"`
	// Waiting is another number in the spec, which waits for the end of all pods.
	Waiting      int   `json:"waiting,omitempty"`
	WithoutOwner []int `json:"withoutOwner"`
	// Restless are the shards that a poison message may drive from pod to pod.
	Restless []int `json:"restless"`
}

// FormatRanges writes rising numbers such as 0-3, 7.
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

// FormatShards writes the numbers of one or more shards.
func FormatShards(numbers []int) string {
	if len(numbers) == 1 {
		return "shard " + FormatRanges(numbers)
	}
	return strings.TrimSpace("shards " + FormatRanges(numbers))
}

func formatShardsWithVerb(numbers []int) string {
	if len(numbers) == 1 {
		return FormatShards(numbers) + " has"
	}
	return FormatShards(numbers) + " have"
}

// DescribeHolding continues a sentence about a pod in the state Holds.
func DescribeHolding(lock cluster.Lock, verdict PodVerdict) string {
	if lock.IsSharded() {
		return "holds " + verdict.Why
	}
	return "holds it " + verdict.Why
}

// UnownedShards returns the shards that the status gives to no pod.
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
	shards := ShardSummary{Of: a.Lock.ShardCount(), WithoutOwner: UnownedShards(a.Lock)}
	shards.Restless, _ = a.flappingShards()
	if a.Lock.Spec.Shards != shards.Of {
		shards.Waiting = a.Lock.Spec.Shards
	}
	return &shards
}

// The first two are those of the chart's alert. The history is short, and a crash moves all shards of a pod. So it may
// never show that many changes of one shard, and fewer are enough if they were crashes.
const (
	flappingWindow  = 10 * time.Minute
	maxOwnerChanges = 5
	maxOwnerCrashes = 2
)

// flappingShards returns the suspects that have lost their owner most often, and how often. Rollouts and pauses do not count.
func (a lockAssessor) flappingShards() (shards []int, times int) {
	shards = []int{}
	for shard := range a.Lock.ShardCount() {
		changes, crashes := 0, 0
		for _, term := range a.Lock.Status.History {
			if term.SlotNumber() != shard || term.Until == nil || term.Ended == cluster.EndedPodDeleted || term.Ended == cluster.EndedSuspended || a.now.Sub(*term.Until) > flappingWindow {
				continue
			}
			if changes++; a.endedInCrash(term) {
				crashes++
			}
		}
		switch {
		case changes <= maxOwnerChanges && crashes <= maxOwnerCrashes:
		case changes > times:
			shards, times = []int{shard}, changes
		case changes == times:
			shards = append(shards, shard)
		}
	}
	return shards, times
}

// endedInCrash also asks the pod, because a sidecar that outlives its application releases the shards in good order.
func (a lockAssessor) endedInCrash(term cluster.Term) bool {
	crashedDuringTerm := func(state cluster.ContainerState) bool {
		end := state.Terminated
		return end != nil && end.ExitCode != 0 && !end.FinishedAt.Before(term.Since) && !end.FinishedAt.After(*term.Until)
	}
	return term.Ended == cluster.EndedVanished || term.Ended == cluster.EndedUnhealthy || slices.ContainsFunc(a.Pods, func(pod cluster.Pod) bool {
		return pod.Metadata.Name == term.Pod && slices.ContainsFunc(pod.Status.ContainerStatuses, func(container cluster.ContainerStatus) bool {
			return crashedDuringTerm(container.State) || crashedDuringTerm(container.LastState)
		})
	})
}

func (a lockAssessor) assessShardCountChange() Assessment {
	return Assessment{Group: NeedsAttention,
		Why:  a.Lock.Condition("Ready").Message,
		Next: "kubectl -n " + a.Lock.Metadata.Namespace + " wait --for=condition=Ready --timeout=5m dlock/" + a.Lock.Metadata.Name}
}

// assessShards is about a Shards lock that is Ready.
func (a lockAssessor) assessShards() Assessment {
	if flapping, times := a.flappingShards(); len(flapping) > 0 {
		return Assessment{Group: NeedsAttention, Next: a.pluginCommand(fmt.Sprintf("history %s --shard %d", a.Lock.Metadata.Name, flapping[0])),
			Why: fmt.Sprintf("%s lost an owner %d times in 10 min, which points to a poison message", formatShardsWithVerb(flapping), times)}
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
		why, next := a.mostCommonReason(broken)
		return Assessment{Group: Healthy, Why: "all shards have an owner; " + why, Next: next}
	}
	result := a.assessHealthy()
	if pollers := len(a.pollingPods()); result.Why == "" && pollers > a.Lock.ShardCount() {
		result.Why = fmt.Sprintf("%d pods share %d shards, so more pods add no speed", pollers, a.Lock.ShardCount())
	}
	return result
}

// assessShardsFromStatus has only the status. A lock without any owner may have no pods.
func (a lockAssessor) assessShardsFromStatus(free []int) Assessment {
	switch {
	case len(a.Lock.Holders()) == 0:
		return Assessment{Group: Idle, Why: "its pods are unknown"}
	case len(free) > 0 && a.now.Sub(a.Lock.FreeSince()) >= a.failoverTimeout():
		return Assessment{Group: NeedsAttention, Why: formatShardsWithVerb(free) + " no owner; its pods are unknown", Next: a.describeLockCommand()}
	}
	return Assessment{Group: Healthy, Why: "its pods are unknown"}
}

func (a lockAssessor) pollingPods() []PodVerdict {
	return slices.Concat(a.podsInState(PodHolding), a.podsInState(PodStandby))
}

func (a lockAssessor) assessUnownedShards(free []int) Assessment {
	lack, pollers := formatShardsWithVerb(free)+" no owner", a.pollingPods()
	if len(free) == a.Lock.ShardCount() {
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
	if a.now.Sub(a.Lock.FreeSince()) < a.failoverTimeout() || !slices.ContainsFunc(a.Pods, hasHadTime) {
		if len(a.Lock.Holders()) == 0 {
			return Assessment{Group: Idle, Why: "pods are about to acquire its shards"}
		}
		return Assessment{Group: Healthy, Why: "pods are about to acquire " + FormatShards(free)}
	}
	// Nothing records more=false. But a pod that asks without it takes any number of shards, unless it is too slow.
	why, next := lack+"; the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit", a.describeLockCommand()
	if broken := a.podsInState(PodBroken); len(broken) > 0 {
		var fault string
		fault, next = a.mostCommonReason(broken)
		why = lack + "; " + fault + "; the others send more=false, or their sidecars lack CPU"
	}
	return Assessment{Group: NeedsAttention, Why: why, Next: next}
}

// diagnoseWithoutShard reads the condition of a pod that has no shard.
func (d podDiagnoser) diagnoseWithoutShard(report cluster.Condition) PodVerdict {
	cause, text := report.NotHeldCause()
	switch {
	case report.Reason == cluster.Campaigning:
		return d.unlessContainerFails(PodVerdict{State: PodStandby, Why: "takes part, and has no shard"})
	case cause == cluster.NotPolling:
		return d.unlessContainerFails(d.startingOrBroken("its application does not ask for shards with GET /v1/locks/"+d.lock.Metadata.Name,
			d.kubectlCommand("logs "+d.pod.Metadata.Name)))
	}
	return d.startingOrBroken(text, d.logsCommand(cluster.SidecarName))
}
