//go:build !linux

package instance

import "syscall"

// ofItsOwnGroup makes a process the first of a group.
func ofItsOwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
