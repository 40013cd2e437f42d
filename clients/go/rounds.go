package holdfast

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	defaultLongRoundThreshold   = 30 * time.Second
	maxLongRoundWarningInterval = 10 * time.Minute
)

// A runningRound is a call of a shard's work function that has not returned yet.
type runningRound struct {
	shard int
	age   time.Duration
}

// A longRoundMonitor decides when to warn about rounds (calls of a shard's work function) that run longer than the
// lock's hand-over timeout, or than 30 seconds if it has none. One warning covers all shards. The interval between
// warnings doubles, so that an application whose rounds are always long does not flood the log.
type longRoundMonitor struct {
	warningInterval time.Duration
	nextWarningAt   time.Duration // a clock.Now value
}

// nextWarning returns the warning to log now, or "" if no round is long or the next warning is not due yet.
func (l *longRoundMonitor) nextWarning(lock string, rounds []runningRound, timeout, now time.Duration) string {
	threshold := cmp.Or(timeout, defaultLongRoundThreshold)
	var long []runningRound
	for _, each := range rounds {
		if each.age > threshold {
			long = append(long, each)
		}
	}
	if len(long) == 0 || now < l.nextWarningAt {
		return ""
	}
	if now-l.nextWarningAt > maxLongRoundWarningInterval {
		l.warningInterval = 0 // Reset the backoff, because no round has been long for a while.
	}
	l.warningInterval = min(max(2*l.warningInterval, threshold), maxLongRoundWarningInterval)
	l.nextWarningAt = now + l.warningInterval

	oldest := slices.MaxFunc(long, func(a, b runningRound) int { return cmp.Compare(a.age, b.age) })
	text := fmt.Sprintf("shard %d of %s: a round has run for %d s. "+
		"While a round hangs, nobody else works on its shard, and a hand-over has to wait. Keep rounds short, or give them a timeout.",
		oldest.shard, lock, oldest.age/time.Second)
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
