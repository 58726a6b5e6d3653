package instance

import "syscall"

// ofItsOwnGroup makes a child the leader of a new process group. The child is killed if this
// process exits first, for example after a SIGKILL.
func ofItsOwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
