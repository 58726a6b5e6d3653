package proc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// Profile samples a process with perf into a file, until the parent has waited for that process.
// The channel is closed when the file is complete.
//
// perf first lists the threads of the process, and then attaches to them. It would miss those that
// start in between, as nearly all threads of a new Go program do. So the process is stopped until
// perf has attached, which is when perf runs its command.
func Profile(ctx context.Context, pid int, file string) (complete <-chan struct{}, err error) {
	const continueAndWait = `kill -CONT "$0" && exec tail --pid="$0" -f /dev/null`
	id := strconv.Itoa(pid)
	perf := exec.CommandContext(context.WithoutCancel(ctx), "taskset", "-c", BrokerCore,
		"perf", "record", "-q", "-F", "499", "-g", "-o", file, "-p", id, "--", "sh", "-c", continueAndWait, id)
	perf.Stderr = os.Stderr

	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return nil, fmt.Errorf("stop process %d for perf: %w", pid, err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := perf.Run(); err != nil {
			fmt.Fprintf(os.Stderr, "no profile in %s: %v\n", file, err)
			_ = syscall.Kill(pid, syscall.SIGCONT) // it may have ended
		}
	}()
	return done, nil
}
