// Package clock measures the time of leases.
package clock

import (
	"syscall"
	"time"
	"unsafe"
)

// systemNow reads CLOCK_BOOTTIME. Go's own clock stands still while the machine is suspended, but a lease runs on.
func systemNow() time.Duration {
	const boottime = 7
	var now syscall.Timespec
	if _, _, err := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, boottime, uintptr(unsafe.Pointer(&now)), 0); err != 0 {
		panic(err)
	}
	return time.Duration(now.Nano())
}
