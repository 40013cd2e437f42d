package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// ShardMap says where the shards of a lock are. Verdict.Shards has those of each pod.
type ShardMap struct {
	// Of is the number in force.
	Of int `json:"of"`
	// Waiting is another number in the spec, which waits for the end of all pods.
	Waiting      int   `json:"waiting,omitempty"`
	WithoutOwner []int `json:"withoutOwner"`
	// Restless are the shards that a poison message may drive from pod to pod.
	Restless []int `json:"restless"`
}

// Ranges writes rising numbers such as 0-3, 7.
func Ranges(numbers []int) string {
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

// Shards writes the numbers of one or more shards.
func Shards(numbers []int) string {
	if len(numbers) == 1 {
		return "shard " + Ranges(numbers)
	}
	return strings.TrimSpace("shards " + Ranges(numbers))
}

func shardsHave(numbers []int) string {
	if len(numbers) == 1 {
		return Shards(numbers) + " has"
	}
	return Shards(numbers) + " have"
}

// Holding continues a sentence about a pod in the state Holds.
func Holding(lock cluster.Lock, verdict Verdict) string {
	if lock.IsSharded() {
		return "holds " + verdict.Why
	}
	return "holds it " + verdict.Why
}

// WithoutOwner returns the shards that the status gives to no pod.
func WithoutOwner(lock cluster.Lock) []int {
	free := []int{}
	for shard := range lock.ShardCount() {
		if !slices.ContainsFunc(lock.Holders(), func(turn cluster.Term) bool { return turn.SlotNumber() == shard }) {
			free = append(free, shard)
		}
	}
	return free
}

func (a assessed) shardMap() *ShardMap {
	if !a.Lock.IsSharded() {
		return nil
	}
	shards := ShardMap{Of: a.Lock.ShardCount(), WithoutOwner: WithoutOwner(a.Lock)}
	shards.Restless, _ = a.restless()
	if a.Lock.Spec.Shards != shards.Of {
		shards.Waiting = a.Lock.Spec.Shards
	}
	return &shards
}

// The first two are those of the chart's alert. The history is short, and a crash moves all shards of a pod. So it may
// never show that many changes of one shard, and fewer are enough if they were crashes.
const (
	restlessWindow = 10 * time.Minute
	mostChanges    = 5
	mostCrashes    = 2
)

// restless returns the suspects that have lost their owner most often, and how often. Rollouts and pauses do not count.
func (a assessed) restless() (shards []int, times int) {
	shards = []int{}
	for shard := range a.Lock.ShardCount() {
		changes, crashes := 0, 0
		for _, turn := range a.Lock.Status.History {
			if turn.SlotNumber() != shard || turn.Until == nil || turn.Ended == cluster.EndedPodDeleted || turn.Ended == cluster.EndedSuspended || a.now.Sub(*turn.Until) > restlessWindow {
				continue
			}
			if changes++; a.endedInCrash(turn) {
				crashes++
			}
		}
		switch {
		case changes <= mostChanges && crashes <= mostCrashes:
		case changes > times:
			shards, times = []int{shard}, changes
		case changes == times:
			shards = append(shards, shard)
		}
	}
	return shards, times
}

// endedInCrash also asks the pod, because a sidecar that outlives its application releases the shards in good order.
func (a assessed) endedInCrash(turn cluster.Term) bool {
	isInTurn := func(state cluster.ContainerState) bool {
		end := state.Terminated
		return end != nil && end.ExitCode != 0 && !end.FinishedAt.Before(turn.Since) && !end.FinishedAt.After(*turn.Until)
	}
	return turn.Ended == cluster.EndedVanished || turn.Ended == cluster.EndedUnhealthy || slices.ContainsFunc(a.Pods, func(pod cluster.Pod) bool {
		return pod.Metadata.Name == turn.Pod && slices.ContainsFunc(pod.Status.ContainerStatuses, func(container cluster.ContainerStatus) bool {
			return isInTurn(container.State) || isInTurn(container.LastState)
		})
	})
}

func (a assessed) anotherNumber() Assessment {
	return Assessment{Group: NeedsYou,
		Why:  a.Lock.Condition("Ready").Message,
		Next: "kubectl -n " + a.Lock.Metadata.Namespace + " wait --for=condition=Ready --timeout=5m dlock/" + a.Lock.Metadata.Name}
}

// shards is about a Shards lock that is Ready.
func (a assessed) shards() Assessment {
	if restless, times := a.restless(); len(restless) > 0 {
		return Assessment{Group: NeedsYou, Next: a.plugin(fmt.Sprintf("history %s --shard %d", a.Lock.Metadata.Name, restless[0])),
			Why: fmt.Sprintf("%s lost an owner %d times in 10 min, which points to a poison message", shardsHave(restless), times)}
	}
	free := WithoutOwner(a.Lock)
	if a.PodsUnknown {
		return a.shardsAlone(free)
	} else if fault, exists := a.holderFault(); exists {
		return fault
	} else if len(free) > 0 {
		return a.unowned(free)
	}
	if broken := a.in(Cannot); len(broken) > 0 {
		why, next := a.commonest(broken)
		return Assessment{Group: Fine, Why: "all shards have an owner; " + why, Next: next}
	}
	result := a.fine()
	if askers := len(a.askers()); result.Why == "" && askers > a.Lock.ShardCount() {
		result.Why = fmt.Sprintf("%d pods share %d shards, so more pods add no speed", askers, a.Lock.ShardCount())
	}
	return result
}

// shardsAlone has only the status. A lock without any owner may have no pods.
func (a assessed) shardsAlone(free []int) Assessment {
	switch {
	case len(a.Lock.Holders()) == 0:
		return Assessment{Group: Idle, Why: "its pods are unknown"}
	case len(free) > 0 && a.now.Sub(a.Lock.FreeSince()) >= a.patience():
		return Assessment{Group: NeedsYou, Why: shardsHave(free) + " no owner; its pods are unknown", Next: a.describe()}
	}
	return Assessment{Group: Fine, Why: "its pods are unknown"}
}

func (a assessed) askers() []Verdict { return slices.Concat(a.in(Holds), a.in(Ready)) }

func (a assessed) unowned(free []int) Assessment {
	lack, askers := shardsHave(free)+" no owner", a.askers()
	if len(free) == a.Lock.ShardCount() {
		lack = "no shard has an owner"
	}
	if len(askers) == 0 {
		result := a.withoutCandidate()
		if result.Group == NeedsYou {
			result.Why = lack + "; " + result.Why
		}
		return result
	}
	hasHadTime := func(pod cluster.Pod) bool {
		return slices.ContainsFunc(askers, func(v Verdict) bool { return v.Pod == pod.Metadata.Name }) &&
			a.now.Sub(pod.LockCondition(a.Lock.Metadata.Name).LastTransitionTime) >= a.patience()
	}
	if a.now.Sub(a.Lock.FreeSince()) < a.patience() || !slices.ContainsFunc(a.Pods, hasHadTime) {
		if len(a.Lock.Holders()) == 0 {
			return Assessment{Group: Idle, Why: "pods are about to acquire its shards"}
		}
		return Assessment{Group: Fine, Why: "pods are about to acquire " + Shards(free)}
	}
	// Nothing records more=false. But a pod that asks without it takes any number of shards, unless it is too slow.
	why, next := lack+"; the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit", a.describe()
	if broken := a.in(Cannot); len(broken) > 0 {
		var fault string
		fault, next = a.commonest(broken)
		why = lack + "; " + fault + "; the others send more=false, or their sidecars lack CPU"
	}
	return Assessment{Group: NeedsYou, Why: why, Next: next}
}

// withoutShard reads the condition of a pod that has no shard.
func (j judged) withoutShard(report cluster.Condition) Verdict {
	cause, text := report.NotHeldCause()
	switch {
	case report.Reason == cluster.Campaigning:
		return j.unlessStuck(Verdict{State: Ready, Why: "takes part, and has no shard"})
	case cause == cluster.NotPolling:
		return j.unlessStuck(j.notYet("its application does not ask for shards with GET /v1/locks/"+j.lock.Metadata.Name,
			j.kubectl("logs "+j.pod.Metadata.Name)))
	}
	return j.notYet(text, j.logs(cluster.SidecarName))
}
