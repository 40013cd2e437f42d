package holdfast

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// warningTimes polls once a second, while all 16 shards have rounds of the given age. It returns the seconds with a warning.
func warningTimes(l *longRoundMonitor, from, until int, age func(second int) int) (times []int) {
	for second := from; second < until; second++ {
		var rounds []runningRound
		for shard := range 16 {
			rounds = append(rounds, runningRound{shard, time.Duration(age(second)) * time.Second})
		}
		if l.nextWarning("outbox", rounds, 0, time.Duration(second)*time.Second) != "" {
			times = append(times, second)
		}
	}
	return times
}

func TestWarningIntervalDoublesUpToTenMinutesAndResetsAfterAQuietPeriod(t *testing.T) {
	var l longRoundMonitor
	for _, start := range []int{0, 4000} {
		got := warningTimes(&l, start, start+2200, func(second int) int { return second - start })
		for i := range got {
			got[i] -= start
		}
		if want := []int{31, 61, 121, 241, 481, 961, 1561, 2161}; !slices.Equal(got, want) {
			t.Errorf("warnings at %v, want %v", got, want)
		}
	}
}

func TestLongBatchesShareTheWarningInterval(t *testing.T) {
	if got := warningTimes(&longRoundMonitor{}, 0, 3600, func(second int) int { return second % 51 }); len(got) != 10 {
		t.Errorf("warnings at %v, want ten in the first hour", got)
	}
}

func TestWarningNamesTheOldestRoundFirst(t *testing.T) {
	rounds := []runningRound{{7, 40 * time.Second}, {3, time.Hour}, {2, time.Second}, {1, 31 * time.Second}}
	got := new(longRoundMonitor).nextWarning("outbox", rounds, 0, 0)
	if !strings.HasPrefix(got, "shard 3 of outbox: a round has run for 3600 s") || !strings.HasSuffix(got, "rounds: 1 (31 s), 7 (40 s)") {
		t.Error(got)
	}
}
