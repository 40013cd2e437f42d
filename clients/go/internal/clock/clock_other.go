//go:build !linux

package clock

import "time"

var start = time.Now()

// Now reads Go's monotonic clock.
func Now() time.Duration { return time.Since(start) }
