// Package rules diagnoses locks and pods: whether a lock needs attention, why each pod does or does not hold it, and
// who held it when. All functions are pure.
//
// The commands and the web page display these results. testdata/examples.json has the test cases, so start a change
// there.
package rules

import (
	"fmt"
	"time"
)

// FormatDuration formats a duration in a single unit, rounded down, such as "5 min".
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

// FormatElapsed formats the time from then until now. It returns "an unknown time" if then is zero, because the API
// server does not require a condition to have a timestamp.
func FormatElapsed(then, now time.Time) string {
	if then.IsZero() {
		return "an unknown time"
	}
	return FormatDuration(now.Sub(then))
}

// FormatCount formats a number with a noun, such as "1 pod" or "2 pods". The noun's plural must end in s.
func FormatCount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// appendDetail returns "sentence: detail", or only the sentence if the detail is empty.
func appendDetail(sentence, detail string) string {
	if detail == "" {
		return sentence
	}
	return sentence + ": " + detail
}
