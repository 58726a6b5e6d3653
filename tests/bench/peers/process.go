package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"

	"github.com/weirstream/weir/internal/base/sleep"
)

// process is a running process of a measured system, such as Weir or Flink.
type process struct {
	cmd   *exec.Cmd
	began time.Time
	// said collects the standard output and the standard error.
	said strings.Builder
}

// start runs the system of c, pinned to the CPU core proc.SystemCore.
func (b *bench) start(ctx context.Context, c cell, j job) (*process, error) {
	args, err := b.command(c, j)
	if err != nil {
		return nil, err
	}
	p := &process{
		began: time.Now(), cmd: exec.CommandContext(ctx, "taskset", append([]string{"-c", proc.SystemCore}, args...)...),
	}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = j.dir, &p.said, &p.said
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	b.profile(ctx, c, p.cmd.Process.Pid)
	return p, nil
}

var errEnded = errors.New("the process has ended")

// during runs work with a context that is canceled if the process exits.
func (p *process) during(ctx context.Context, work func(context.Context) error) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		for sleep.For(ctx, 250*time.Millisecond) == nil {
			if _, running := proc.Used(p.cmd.Process.Pid); !running {
				cancel(errEnded)
			}
		}
	})
	return work(ctx)
}

// resting is the share of a core that a process without input stays below, checkpoints included.
const resting = 0.3

// awaitRest waits until the CPU use of the process averages less than resting over span.
func (p *process) awaitRest(ctx context.Context, span time.Duration) error {
	err := awaitBelow(ctx, span, resting, func() float64 {
		seconds, _ := proc.Used(p.cmd.Process.Pid)
		return seconds
	})
	if err != nil {
		return fmt.Errorf("the process kept using more than %v of a core without input: %w", resting, err)
	}
	return nil
}

// awaitBelow returns when a counter has grown by less than rate a second, on average over a span.
func awaitBelow(ctx context.Context, span time.Duration, rate float64, counter func() float64) error {
	for {
		before := counter()
		if err := sleep.For(ctx, span); err != nil || counter()-before < rate*span.Seconds() {
			return err
		}
	}
}

// end kills the process, which is safe because only committed results count. If fault is not nil,
// end returns it with the last output of the process.
func (p *process) end(fault error) error {
	_ = p.cmd.Process.Kill() // it may have ended by itself
	_ = p.cmd.Wait()         // the error only reports the kill
	if fault == nil {
		return nil
	}
	said := p.said.String()
	return fmt.Errorf("%w; it said: %s", fault, said[max(0, len(said)-1000):])
}

// profile starts perf, which samples Weir until Weir exits.
func (b *bench) profile(ctx context.Context, c cell, pid int) {
	if b.perf == "" || c.program != runsWeir {
		return
	}
	file := filepath.Join(b.perf, fmt.Sprintf("w%s-%s.data", c.id, c.interval))
	if _, err := proc.Profile(ctx, pid, file); err != nil {
		fmt.Fprintln(os.Stderr, "peers: no profile:", err)
	}
}

// freePort returns an unused TCP port on loopback.
func freePort(ctx context.Context) (int, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
