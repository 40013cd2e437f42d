//go:build !linux

package clock

import "time"

var start = time.Now()

// systemNow returns the time since the process started, by Go's monotonic clock.
func systemNow() time.Duration { return time.Since(start) }
