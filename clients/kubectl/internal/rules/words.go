// Package rules says whether a lock needs a person, why each of its pods does or does not hold it, and who held it when.
// All functions are pure.
//
// The commands and the page show these verdicts. testdata/examples.json tests them, so begin a change there.
package rules

import (
	"fmt"
	"time"
)

// FormatDuration writes a duration with one unit, rounded down.
func FormatDuration(d time.Duration) string {
	switch seconds := max(0, int64(d/time.Second)); {
	case seconds < 100:
		return fmt.Sprintf("%d s", seconds)
	case seconds < 100*60:
		return fmt.Sprintf("%d min", seconds/60)
	case seconds < 48*3600:
		return fmt.Sprintf("%d h", seconds/3600)
	default:
		return fmt.Sprintf("%d days", seconds/86400)
	}
}

// FormatElapsed is the Span since a time. The API server does not require the time of a condition.
func FormatElapsed(then, now time.Time) string {
	if then.IsZero() {
		return "an unknown time"
	}
	return FormatDuration(now.Sub(then))
}

// FormatCount writes a number with a noun whose plural ends in s.
func FormatCount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// appendDetail appends a detail that may be empty.
func appendDetail(sentence, detail string) string {
	if detail == "" {
		return sentence
	}
	return sentence + ": " + detail
}
