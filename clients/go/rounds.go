package holdfast

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	defaultHandOverTimeout = 30 * time.Second // of a sidecar that does not report it
	maxWarningInterval     = 10 * time.Minute
)

// A round is one running call of the work for one shard.
type round struct {
	shard int
	age   time.Duration
}

// longRounds decides when to warn of rounds that outlast the lock's hand-over timeout. One warning covers all shards,
// and the interval between warnings doubles, so that work whose rounds are always long does not flood the log.
type longRounds struct {
	interval time.Duration
	dueAt    time.Duration // a reading of clock.Now
}

// warning returns the text to log now, or "".
func (l *longRounds) warning(lock string, rounds []round, timeout, now time.Duration) string {
	var long []round
	for _, each := range rounds {
		if each.age > timeout {
			long = append(long, each)
		}
	}
	if len(long) == 0 || now < l.dueAt {
		return ""
	}
	if now-l.dueAt > maxWarningInterval {
		l.interval = 0 // No round was long for a while, so this is a new problem.
	}
	l.interval = min(max(2*l.interval, timeout), maxWarningInterval)
	l.dueAt = now + l.interval

	oldest := slices.MaxFunc(long, func(a, b round) int { return cmp.Compare(a.age, b.age) })
	text := fmt.Sprintf("shard %d of %s: a round has run for %d s, longer than spec.shardHandOverTimeout (%d s). "+
		"While a round hangs, nobody else works on its shard. If the shard must move and the round does not stop in time, two workers run at once. "+
		"Raise that field above the longest round, or give the round a timeout.",
		oldest.shard, lock, oldest.age/time.Second, timeout/time.Second)
	slices.SortFunc(long, func(a, b round) int { return cmp.Compare(a.shard, b.shard) })
	separator := " Other shards with long rounds: "
	for _, each := range long {
		if each != oldest {
			text += fmt.Sprintf("%s%d (%d s)", separator, each.shard, each.age/time.Second)
			separator = ", "
		}
	}
	return text
}
