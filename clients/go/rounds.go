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

// A runningRound is one running call of the work for one shard.
type runningRound struct {
	shard int
	age   time.Duration
}

// longRoundMonitor decides when to warn of rounds that outlast the lock's hand-over timeout. One warning covers all shards,
// and the interval between warnings doubles, so that work whose rounds are always long does not flood the log.
type longRoundMonitor struct {
	warningInterval time.Duration
	nextWarningAt   time.Duration // a reading of clock.Now
}

// nextWarning returns the text to log now, or "".
func (l *longRoundMonitor) nextWarning(lock string, rounds []runningRound, timeout, now time.Duration) string {
	var long []runningRound
	for _, each := range rounds {
		if each.age > timeout {
			long = append(long, each)
		}
	}
	if len(long) == 0 || now < l.nextWarningAt {
		return ""
	}
	if now-l.nextWarningAt > maxWarningInterval {
		l.warningInterval = 0 // No round was long for a while, so this is a new problem.
	}
	l.warningInterval = min(max(2*l.warningInterval, timeout), maxWarningInterval)
	l.nextWarningAt = now + l.warningInterval

	oldest := slices.MaxFunc(long, func(a, b runningRound) int { return cmp.Compare(a.age, b.age) })
	text := fmt.Sprintf("shard %d of %s: a round has run for %d s, longer than spec.shardHandOverTimeout (%d s). "+
		"While a round hangs, nobody else works on its shard. If the shard must move and the round does not stop in time, two workers run at once. "+
		"Raise that field above the longest round, or give the round a timeout.",
		oldest.shard, lock, oldest.age/time.Second, timeout/time.Second)
	slices.SortFunc(long, func(a, b runningRound) int { return cmp.Compare(a.shard, b.shard) })
	separator := " Other shards with long rounds: "
	for _, each := range long {
		if each != oldest {
			text += fmt.Sprintf("%s%d (%d s)", separator, each.shard, each.age/time.Second)
			separator = ", "
		}
	}
	return text
}
