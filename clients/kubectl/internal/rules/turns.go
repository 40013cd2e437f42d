package rules

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// Turn is a turn with the gap before it.
type Turn struct {
	cluster.Term
	// GapSeconds is for how long nobody held the slot before. It is nil if that is not known.
	GapSeconds *int64 `json:"gapSeconds,omitempty"`
	// AfterPause is whether the gap was wanted.
	AfterPause bool `json:"afterPause,omitempty"`
}

// HasHistory reports whether status.history is up to date. An older operator writes none, and after a rollback it
// leaves that of a newer one as it is.
func HasHistory(lock cluster.Lock) bool {
	if lock.IsSharded() { // Each operator that knows this mode writes a history, and its Events do not name each turn.
		return true
	}
	isMissing := func(holder cluster.Term) bool { return !slices.ContainsFunc(lock.Status.History, sameAs(holder)) }
	return len(lock.Status.History) > 0 && !slices.ContainsFunc(lock.Holders(), isMissing)
}

// Turns returns who held a lock when, newest last. It needs the Events only without HasHistory.
func Turns(lock cluster.Lock, events []cluster.ObjectEvent) []Turn {
	known := slices.Clone(lock.Status.History)
	if !HasHistory(lock) {
		known = fromEvents(lock, events)
	}
	turns := []Turn{}
	last := map[int]int{}
	for i, next := range known {
		next.Cluster = lock.ClusterOf(next)
		turn := Turn{Term: next}
		if index, exists := last[next.SlotNumber()]; exists && turns[index].Until == nil {
			// Nobody saw that turn end. Its pod may have vanished long before the next one began.
			turns[index].Until = &known[i].Since
		} else if exists && !endsUnseen(lock, turns[index].Term, next) {
			gap := max(0, int64(next.Since.Sub(*turns[index].Until)/time.Second))
			turn.GapSeconds, turn.AfterPause = &gap, turns[index].Ended == cluster.EndedSuspended
		}
		last[next.SlotNumber()] = i
		turns = append(turns, turn)
	}
	return turns
}

var acquired = regexp.MustCompile(`^(\S+) holds (?:slot (\d+) )?with fencing token (\d+)$`)

func fromEvents(lock cluster.Lock, events []cluster.ObjectEvent) []cluster.Term {
	turns := slices.Clone(lock.Holders())
	releases := map[string][]time.Time{}
	for _, event := range events {
		found := acquired.FindStringSubmatch(event.Message)
		switch {
		case !event.IsAbout(lock):
		case event.Reason == cluster.EventReleased:
			releases[event.Message] = append(releases[event.Message], event.LastTimestamp)
		case event.Reason == cluster.EventAcquired && found != nil:
			turn := cluster.Term{Pod: found[1], Since: event.LastTimestamp}
			turn.FencingToken, _ = strconv.ParseInt(found[3], 10, 64)
			if slot, err := strconv.Atoi(found[2]); err == nil {
				turn.Slot = &slot
			}
			if !slices.ContainsFunc(turns, sameAs(turn)) {
				turns = append(turns, turn)
			}
		}
	}
	// Times have whole seconds, and come from several clocks. Tokens always rise.
	slices.SortFunc(turns, func(a, b cluster.Term) int {
		return cmp.Or(cmp.Compare(a.FencingToken, b.FencingToken), a.SlotNumber()-b.SlotNumber())
	})
	for i, turn := range turns {
		if !slices.ContainsFunc(lock.Holders(), sameAs(turn)) {
			turns[i].Until = end(lock, turn, turns[i+1:], releases[turn.Pod+" no longer holds the lock"])
		}
	}
	return turns
}

// end is nil if only the next turn shows that this one is over.
func end(lock cluster.Lock, turn cluster.Term, later []cluster.Term, releases []time.Time) *time.Time {
	next := slices.IndexFunc(later, func(other cluster.Term) bool { return other.SlotNumber() == turn.SlotNumber() })
	slices.SortFunc(releases, time.Time.Compare)
	for _, release := range releases {
		// A holder's own time may be a second before the Event of the release.
		if !release.Before(turn.Since) && (next < 0 || !release.After(later[next].Since.Add(time.Second))) {
			return &release
		}
	}
	if next >= 0 {
		return nil
	}
	if changed := lock.Condition("Held").LastTransitionTime; changed.After(turn.Since) {
		return &changed
	}
	return &turn.Since
}

func sameAs(turn cluster.Term) func(cluster.Term) bool {
	return func(other cluster.Term) bool { return other.Pod == turn.Pod && other.FencingToken == turn.FencingToken }
}
