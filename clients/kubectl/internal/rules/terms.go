package rules

import (
	"slices"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// TermWithGap is a term, plus the time without a holder that preceded it.
type TermWithGap struct {
	cluster.Term
	// GapSeconds is how long the slot had no holder before this term, or nil if that is unknown.
	GapSeconds *int64 `json:"gapSeconds,omitempty"`
	// AfterPause is whether the gap was intended, because the lock was paused.
	AfterPause bool `json:"afterPause,omitempty"`
}

// TermHistory returns the lock's terms, oldest first. A status of format 0 or 1 has no history until the operator
// rewrites it, so only its current terms are known.
func TermHistory(lock cluster.Lock) []TermWithGap {
	known := slices.Clone(lock.Status.History)
	if len(known) == 0 {
		known = slices.SortedStableFunc(slices.Values(lock.Holders()), func(a, b cluster.Term) int { return a.Since.Compare(b.Since) })
	}
	terms := []TermWithGap{}
	last := map[int]int{}
	for i, next := range known {
		next.Cluster = lock.ClusterOf(next)
		term := TermWithGap{Term: next}
		if index, exists := last[next.SlotNumber()]; exists && terms[index].Until == nil {
			// The end of the previous term was not recorded, so the gap is unknown: its pod may have crashed long
			// before.
			terms[index].Until = &known[i].Since
		} else if exists && !mayHaveUnrecordedRemoteTermsBetween(lock, terms[index].Term, next) {
			gap := max(0, int64(next.Since.Sub(*terms[index].Until)/time.Second))
			term.GapSeconds, term.AfterPause = &gap, terms[index].EndReason == cluster.EndedSuspended
		}
		last[next.SlotNumber()] = i
		terms = append(terms, term)
	}
	return terms
}
