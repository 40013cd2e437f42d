//go:build !linux

package ui

import "syscall"

// endWithParent does nothing, because only Linux has a signal for that. The plugin ends its child unless it is killed.
func endWithParent() *syscall.SysProcAttr { return nil }
