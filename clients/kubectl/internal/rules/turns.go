package rules

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// TermWithGap is a turn with the gap before it.
type TermWithGap struct {
	cluster.Term
	// GapSeconds is for how long nobody held the slot before. It is nil if that is not known.
	GapSeconds *int64 `json:"gapSeconds,omitempty"`
	// AfterPause is whether the gap was wanted.
	AfterPause bool `json:"afterPause,omitempty"`
}

// HasCurrentHistory reports whether status.history is up to date. An older operator writes none, and after a rollback it
// leaves that of a newer one as it is.
func HasCurrentHistory(lock cluster.Lock) bool {
	if lock.IsSharded() { // Each operator that knows this mode writes a history, and its Events do not name each turn.
		return true
	}
	isMissing := func(holder cluster.Term) bool { return !slices.ContainsFunc(lock.Status.History, isSameTermAs(holder)) }
	return len(lock.Status.History) > 0 && !slices.ContainsFunc(lock.Holders(), isMissing)
}

// TermHistory returns who held a lock when, newest last. It needs the Events only without HasHistory.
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
			// Nobody saw that turn end. Its pod may have vanished long before the next one began.
			terms[index].Until = &known[i].Since
		} else if exists && !mayHideRemoteTerms(lock, terms[index].Term, next) {
			gap := max(0, int64(next.Since.Sub(*terms[index].Until)/time.Second))
			term.GapSeconds, term.AfterPause = &gap, terms[index].Ended == cluster.EndedSuspended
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
	// Times have whole seconds, and come from several clocks. Tokens always rise.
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

// inferTermEnd is nil if only the next turn shows that this one is over.
func inferTermEnd(lock cluster.Lock, term cluster.Term, later []cluster.Term, releases []time.Time) *time.Time {
	next := slices.IndexFunc(later, func(other cluster.Term) bool { return other.SlotNumber() == term.SlotNumber() })
	slices.SortFunc(releases, time.Time.Compare)
	for _, release := range releases {
		// A holder's own time may be a second before the Event of the release.
		if !release.Before(term.Since) && (next < 0 || !release.After(later[next].Since.Add(time.Second))) {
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
