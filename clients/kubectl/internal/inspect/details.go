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

// maxTermsInDetails is how many recent terms the status of a single lock shows.
const maxTermsInDetails = 5

func (p reportPrinter) printDetails(lock cluster.Lock) {
	out, s, snapshot, assessment := p.out, p.Survey, p.LockSnapshot(lock), p.Assess(lock)
	text.PrintLinef(out, "%s: %s", lock.Metadata.Name, headline(s, lock))
	if cause := p.FindingForLock(lock); assessment.Why != "" && (cause == nil || cause.Subject == findings.SubjectLocks) {
		p.printedFindings[cause] = true
		text.PrintLinef(out, "%s %s", p.severityMarkerOf(lock), assessment.Why)
		if assessment.NextStep != "" {
			text.PrintLinef(out, "   %s", assessment.NextStep)
		}
	}
	p.printUnprintedFindings()
	fmt.Fprintln(out)
	text.PrintTable(out, "  ", lockDetailRows(snapshot, assessment))
	if lock.IsMultiCluster() {
		fmt.Fprintln(out)
		printClusters(out, lock)
	}
	if len(assessment.Pods) > 0 {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", p.podRows(snapshot, assessment))
	}
	if lock.IsMutex() {
		return
	}
	if terms := rules.TermHistory(lock); len(terms) > 0 && lock.IsSharded() {
		moves := rules.GroupShardMoves(terms)
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", shardMoveRows(moves[max(0, len(moves)-maxTermsInDetails):], s.Now))
	} else if len(terms) > 0 {
		fmt.Fprintln(out)
		text.PrintTable(out, "  ", termRows(lock, terms[max(0, len(terms)-maxTermsInDetails):], s.Now))
	}
}

func headline(s *survey.Survey, lock cluster.Lock) string {
	switch by, since := formatHolderAndAge(s, lock); {
	case lock.IsMutex():
		return fmt.Sprintf("each key has its own holder; see kubectl holdfast keys %v", lock)
	case lock.IsSharded():
		return shardsHeadline(lock)
	case lock.IsStateOfOtherClustersUnknown():
		return "no pod of this cluster holds it"
	case isHolderUnknown(lock):
		return "no pod reports that it holds it"
	case since == "":
		return "nobody holds it"
	case len(lock.Holders()) > 1 || len(lock.Holders()) == 1 && lock.Spec.Holders > 1:
		return by + " are held"
	default:
		return by + " holds it" + formatInClusterSuffix(lock) + ", for " + since
	}
}

// lockDetailRows returns the label and value rows of a lock's details, such as its node set and fencing token.
func lockDetailRows(snapshot rules.LockSnapshot, assessment rules.Assessment) [][]string {
	lock := snapshot.Lock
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
	case lock.IsMutex() && lock.Spec.Holders > 1:
		rows = append(rows, []string{"slots", fmt.Sprintf("%d for each key; kubectl holdfast keys %v shows those in use", lock.Spec.Holders, lock)})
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
		rows = append(rows, shardDetailRows(snapshot, assessment)...)
	}
	return rows
}

func (p reportPrinter) podRows(snapshot rules.LockSnapshot, assessment rules.Assessment) [][]string {
	pods := map[string]cluster.Pod{}
	for _, pod := range snapshot.Pods {
		pods[pod.Metadata.Name] = pod
	}
	rows := [][]string{{"", "POD", "MACHINE", "", "STATE", "WHY"}}
	for _, verdict := range assessment.Pods {
		mark, rank, why := "", "", verdict.Why
		if verdict.Rank != nil {
			rows[0][3], rank = "RANK", rules.FormatRank(snapshot.Lock, *verdict.Rank)
		}
		if verdict.NeedsAttention {
			mark = "!!"
		}
		if p.FindingForPod(pods[verdict.Pod], snapshot.Lock.Metadata.Name) != nil {
			why = "see above"
		}
		if term, holds := snapshot.Lock.TermOf(verdict.Pod); holds && term.Slot != nil && !snapshot.Lock.IsSharded() && verdict.State == rules.PodHolding {
			why = fmt.Sprintf("slot %d with token %d, %s", *term.Slot, term.FencingToken, why)
		}
		rows = append(rows, []string{mark, verdict.Pod, pods[verdict.Pod].Spec.NodeName, rank, string(verdict.State), why})
	}
	return rows
}
