//go:build !linux

package clock

import "time"

var start = time.Now()

// systemNow reads Go's monotonic clock.
func systemNow() time.Duration { return time.Since(start) }
