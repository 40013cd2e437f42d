package ui

import "syscall"

// endWithParent also ends a child after SIGKILL, when the plugin cannot.
func endWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
