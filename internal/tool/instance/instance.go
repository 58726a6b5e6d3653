// Package instance runs an instance of a job as a process of its own, which can be stopped and killed.
package instance

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Instance is a process that can be started repeatedly. It has its own process group, so Ctrl-C at
// a terminal reaches only the parent. One goroutine uses an Instance.
type Instance struct {
	command []string
	flags   []string
	env     []string
	log     *os.File
	// logStart is the offset in log at which the output of the process started last begins.
	logStart atomic.Int64
	process  *exec.Cmd
	// exited delivers the result of Wait once. It is nil while there is no process.
	exited chan error
}

// New prepares a command whose output goes to a file at logPath. env is added to this process's environment.
func New(logPath string, env []string, command ...string) (*Instance, error) {
	log, err := os.Create(logPath)
	if err != nil {
		return nil, fmt.Errorf("log of the instance: %w", err)
	}
	return &Instance{command: command, env: append(os.Environ(), env...), log: log}, nil
}

// Close closes the log. The process must have ended.
func (i *Instance) Close() error { return i.log.Close() }

// SetFlags gives later starts these arguments after those of the command.
func (i *Instance) SetFlags(flags ...string) { i.flags = flags }

// Start starts the process. None may be running. env is added to its environment for this time only.
func (i *Instance) Start(env ...string) error {
	end, err := i.log.Seek(0, io.SeekCurrent)
	if err != nil {
		return fmt.Errorf("log of the instance: %w", err)
	}
	i.logStart.Store(end)
	args := slices.Concat(i.command[1:], i.flags)
	i.process = exec.Command(i.command[0], args...) //nolint:noctx // its life is ended by Stop and Kill
	i.process.Env, i.process.Stdout, i.process.Stderr = slices.Concat(i.env, env), i.log, i.log
	i.process.SysProcAttr = ofItsOwnGroup()
	if err := i.process.Start(); err != nil {
		return fmt.Errorf("starting the instance: %w", err)
	}
	i.exited = make(chan error, 1)
	go func(p *exec.Cmd, exited chan<- error) { exited <- p.Wait() }(i.process, i.exited)
	return nil
}

// Exited returns a channel that receives the result if the process exits by itself. Pass that
// result to Ended.
func (i *Instance) Exited() <-chan error { return i.exited }

// Ended notes that the process ended by itself, and returns an error that says how, with the last lines of its log.
func (i *Instance) Ended(err error) error {
	i.exited = nil
	if err == nil {
		err = errExitedZero
	}
	return fmt.Errorf("the instance ended by itself: %w\n%s", err, i.LastLines())
}

var errExitedZero = errors.New("exit status 0")

// Pid is the id of the process that was started last, and of its group.
func (i *Instance) Pid() int { return i.process.Process.Pid }

// Signal sends a signal to the running process, such as SIGSTOP to pause it or SIGCONT to resume
// it.
func (i *Instance) Signal(s os.Signal) error {
	if err := i.process.Process.Signal(s); err != nil {
		return fmt.Errorf("sending %v to the instance: %w", s, err)
	}
	return nil
}

// Kill sends SIGKILL to the whole process group. That includes the job, if the process is a tool
// that runs one.
func (i *Instance) Kill() error {
	if i.exited == nil {
		return nil
	}
	if err := syscall.Kill(-i.Pid(), syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("killing the instance: %w", err)
	}
	<-i.exited //nolint:errcheck // it was killed
	i.exited = nil
	return nil
}

// Stop sends SIGTERM, and kills the process if it has not exited within the given time. Stop does
// nothing if the process is already known to have ended.
func (i *Instance) Stop(within time.Duration) error {
	if i.exited == nil {
		return nil
	}
	if err := i.process.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stopping the instance: %w", err)
	}
	select {
	case err := <-i.exited:
		if err != nil {
			return i.Ended(err)
		}
		i.exited = nil
		return nil
	case <-time.After(within):
		return errors.Join(fmt.Errorf("the instance did not stop within %v:\n%s",
			duration.Format(within), i.LastLines()), i.Kill())
	}
}

const lastLines = 15

// LastLines returns the end of the log.
func (i *Instance) LastLines() []byte {
	text, err := os.ReadFile(i.log.Name())
	if err != nil {
		return []byte(err.Error())
	}
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	return bytes.Join(lines[max(0, len(lines)-lastLines):], []byte("\n"))
}
