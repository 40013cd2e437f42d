package inspect

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/findings"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// lastTurns is how many turns the status of one lock shows.
const lastTurns = 5

func (v view) printDetails(api cluster.API, lock cluster.Lock) {
	out, s, situation, assessment := v.out, v.Survey, v.LockSnapshot(lock), v.Assess(lock)
	text.PrintLinef(out, "%s: %s", lock.Metadata.Name, headline(s, lock))
	if cause := v.CauseOfLock(lock); assessment.Why != "" && (cause == nil || cause.Subject == findings.SubjectLocks) {
		v.shown[cause] = true
		text.PrintLinef(out, "%s %s", v.mark(lock), assessment.Why)
		if assessment.Next != "" {
			text.PrintLinef(out, "   %s", assessment.Next)
		}
	}
	v.printRest()
	fmt.Fprintln(out)
	text.PrintTable(out, "  ", facts(situation, assessment))
	if lock.IsMultiCluster() {
		fmt.Fprintln(out)
		printClusters(out, lock)
	}
	if len(assessment.Pods) > 0 {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", v.podRows(situation, assessment))
	}
	if lock.IsMutex() {
		return
	}
	turns, err := turnsOf(api, lock)
	if err != nil {
		fmt.Fprintln(out)
		text.PrintLinef(out, "  Earlier terms are missing: %v", err)
	} else if len(turns) > 0 && lock.IsSharded() {
		moves := rules.GroupShardMoves(turns)
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", moveRows(moves[max(0, len(moves)-lastTurns):], s.Now))
	} else if len(turns) > 0 {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", turnRows(lock, turns[max(0, len(turns)-lastTurns):], s.Now))
	}
}

func headline(s *survey.Survey, lock cluster.Lock) string {
	switch by, since := heldBy(s, lock); {
	case lock.IsMutex():
		return fmt.Sprintf("each key has its own holder; see kubectl holdfast keys %v", lock)
	case lock.IsSharded():
		return shardsHeadline(lock)
	case lock.IsRemoteStateUnknown():
		return "no pod of this cluster holds it"
	case isHolderUnknown(lock):
		return "no pod reports that it holds it"
	case since == "":
		return "nobody holds it"
	case len(lock.Holders()) > 1 || len(lock.Holders()) == 1 && lock.Spec.Holders > 1:
		return by + " are held"
	default:
		return by + " holds it" + inCluster(lock) + ", for " + since
	}
}

func facts(situation rules.LockSnapshot, assessment rules.Assessment) [][]string {
	lock := situation.Lock
	nodes := "the cluster's Redis"
	if lock.Spec.NodeSet != "" {
		nodes = "RedisNodeSet " + lock.Spec.NodeSet
	}
	if votes := lock.Condition("NodeSetReady"); votes.Status == cluster.True && !strings.Contains(assessment.Why, votes.Message) {
		nodes += ": " + votes.Message
	}
	rows := [][]string{{"nodes", nodes}}
	crash := "free within " + lock.Spec.LeaseDuration
	if delay := lock.Spec.LockDelay; delay != "" && delay != "0s" {
		crash += " plus " + delay
	}
	rows = append(rows, []string{"after a crash", crash})
	if holders := lock.Holders(); len(holders) == 1 && !lock.IsSharded() {
		rows = append(rows, []string{"token", strconv.FormatInt(holders[0].FencingToken, 10)})
	}
	switch {
	case lock.IsMutex():
	case lock.IsMultiCluster():
		rows = append(rows, []string{"acquired", rules.FormatCount(lock.Status.Transitions, "time") + " in this cluster"})
	default:
		rows = append(rows, []string{"acquired", rules.FormatCount(lock.Status.Transitions, "time")})
	}
	if preferred := rules.FormatPreferredCondition(lock); preferred != "" && lock.Condition("Preferred").Status != cluster.False {
		rows = append(rows, []string{"preferred", preferred})
	}
	if lock.IsSharded() {
		rows = append(rows, shardFacts(situation, assessment)...)
	}
	return rows
}

func (v view) podRows(situation rules.LockSnapshot, assessment rules.Assessment) [][]string {
	pods := map[string]cluster.Pod{}
	for _, pod := range situation.Pods {
		pods[pod.Metadata.Name] = pod
	}
	rows := [][]string{{"", "POD", "MACHINE", "", "STATE", "WHY"}}
	for _, verdict := range assessment.Pods {
		mark, rank, why := "", "", verdict.Why
		if verdict.Rank != nil {
			rows[0][3], rank = "RANK", rules.FormatRank(situation.Lock, *verdict.Rank)
		}
		if verdict.NeedsPerson {
			mark = "!!"
		}
		if v.CauseOfPod(pods[verdict.Pod], situation.Lock.Metadata.Name) != nil {
			why = "see above"
		}
		if turn, holds := situation.Lock.TermOf(verdict.Pod); holds && turn.Slot != nil && !situation.Lock.IsSharded() && verdict.State == rules.PodHolding {
			why = fmt.Sprintf("slot %d with token %d, %s", *turn.Slot, turn.FencingToken, why)
		}
		rows = append(rows, []string{mark, verdict.Pod, pods[verdict.Pod].Spec.NodeName, rank, string(verdict.State), why})
	}
	return rows
}
