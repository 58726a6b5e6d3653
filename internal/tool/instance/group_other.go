//go:build !linux

package instance

import "syscall"

// ofItsOwnGroup makes a child the leader of a new process group.
func ofItsOwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
