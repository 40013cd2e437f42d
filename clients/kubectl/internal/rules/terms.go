package rules

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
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

// HasCurrentHistory reports whether status.history is up to date. An older operator writes no history, and after a
// rollback it leaves the newer operator's history unchanged.
func HasCurrentHistory(lock cluster.Lock) bool {
	// A sharded lock always has a history, because every operator version that supports mode Shards writes one. Its
	// Events would be no substitute, because they do not cover each term.
	if lock.IsSharded() {
		return true
	}
	isMissing := func(holder cluster.Term) bool { return !slices.ContainsFunc(lock.Status.History, isSameTermAs(holder)) }
	return len(lock.Status.History) > 0 && !slices.ContainsFunc(lock.Holders(), isMissing)
}

// TermHistory returns the lock's terms, oldest first. It uses the Events only if HasCurrentHistory is false.
func TermHistory(lock cluster.Lock, events []cluster.ObjectEvent) []TermWithGap {
	known := slices.Clone(lock.Status.History)
	if !HasCurrentHistory(lock) {
		known = termsFromEvents(lock, events)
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

var acquiredEventPattern = regexp.MustCompile(`^(\S+) holds (?:slot (\d+) )?with fencing token (\d+)$`)

func termsFromEvents(lock cluster.Lock, events []cluster.ObjectEvent) []cluster.Term {
	terms := slices.Clone(lock.Holders())
	releases := map[string][]time.Time{}
	for _, event := range events {
		found := acquiredEventPattern.FindStringSubmatch(event.Message)
		switch {
		case !event.IsAbout(lock):
		case event.Reason == cluster.EventReleased:
			releases[event.Message] = append(releases[event.Message], event.LastTimestamp)
		case event.Reason == cluster.EventAcquired && found != nil:
			term := cluster.Term{Pod: found[1], Since: event.LastTimestamp}
			term.FencingToken, _ = strconv.ParseInt(found[3], 10, 64)
			if slot, err := strconv.Atoi(found[2]); err == nil {
				term.Slot = &slot
			}
			if !slices.ContainsFunc(terms, isSameTermAs(term)) {
				terms = append(terms, term)
			}
		}
	}
	// Sort by fencing token, which always increases. Timestamps have only whole seconds, and come from several clocks.
	slices.SortFunc(terms, func(a, b cluster.Term) int {
		return cmp.Or(cmp.Compare(a.FencingToken, b.FencingToken), a.SlotNumber()-b.SlotNumber())
	})
	for i, term := range terms {
		if !slices.ContainsFunc(lock.Holders(), isSameTermAs(term)) {
			terms[i].Until = inferTermEnd(lock, term, terms[i+1:], releases[term.Pod+" no longer holds the lock"])
		}
	}
	return terms
}

// inferTermEnd estimates when a past term ended. It returns the first of these that applies:
//   - the time of the first Released Event between the term's start and the next term in the same slot;
//   - nil (unknown), if there is a next term in the same slot;
//   - the last transition of the lock's Held condition, or the term's start if that is later.
func inferTermEnd(lock cluster.Lock, term cluster.Term, laterTerms []cluster.Term, releaseTimes []time.Time) *time.Time {
	next := slices.IndexFunc(laterTerms, func(other cluster.Term) bool { return other.SlotNumber() == term.SlotNumber() })
	slices.SortFunc(releaseTimes, time.Time.Compare)
	for _, release := range releaseTimes {
		// Allow one second of tolerance, because the next term's start time, which its holder records, may be that much
		// earlier than this term's Released Event.
		if !release.Before(term.Since) && (next < 0 || !release.After(laterTerms[next].Since.Add(time.Second))) {
			return &release
		}
	}
	if next >= 0 {
		return nil
	}
	if changed := lock.Condition("Held").LastTransitionTime; changed.After(term.Since) {
		return &changed
	}
	return &term.Since
}

func isSameTermAs(term cluster.Term) func(cluster.Term) bool {
	return func(other cluster.Term) bool { return other.Pod == term.Pod && other.FencingToken == term.FencingToken }
}
