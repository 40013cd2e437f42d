// Package clock provides the monotonic clock for lease deadlines.
package clock

import (
	"syscall"
	"time"
	"unsafe"
)

// systemNow returns the time of CLOCK_BOOTTIME. Go's monotonic clock stops while the host is suspended, but a lease
// keeps expiring during that time.
func systemNow() time.Duration {
	const boottime = 7
	var now syscall.Timespec
	if _, _, err := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, boottime, uintptr(unsafe.Pointer(&now)), 0); err != 0 {
		panic(err)
	}
	return time.Duration(now.Nano())
}
