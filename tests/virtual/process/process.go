// Package process runs command lines of weir as if they were processes, in a test of package virtual.
package process

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/tests/virtual"
)

// patience is the virtual time for which Wait waits.
const patience = 5 * time.Minute

// Process is a command that runs or has ended.
type Process struct {
	Stdout, Stderr Output

	t       testing.TB
	args    []string
	network *virtual.Network
	signals chan os.Signal
	cancel  context.CancelFunc
	// status is valid once ended is closed.
	status int
	ended  chan struct{}
}

// Start starts weir with args. log gets a copy of its output. The end of the test kills it.
func Start(t testing.TB, log io.Writer, args ...string) *Process {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Process{
		t: t, args: args, network: virtual.NewProcess(t), signals: make(chan os.Signal, 1), cancel: cancel,
		ended: make(chan struct{}),
	}
	go func() {
		defer close(p.ended)
		defer p.network.Unplug()
		program := cli.Program{Version: "v1", Network: p.network, Signals: p.signals}
		p.status = cli.Run(ctx, program, args, io.MultiWriter(&p.Stdout, log), io.MultiWriter(&p.Stderr, log))
	}()
	t.Cleanup(p.Kill)
	return p
}

// Ended reports whether the command has returned.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Wait returns the exit status. It fails the test if the command does not end.
func (p *Process) Wait() int {
	p.t.Helper()
	select {
	case <-p.ended:
	case <-time.After(patience):
		p.t.Fatalf("weir %v has not ended within %v:\n%s", p.args, patience, p.Stderr.Tail())
	}
	return p.status
}

// Stop sends SIGTERM, and returns the exit status. Call it at most once.
func (p *Process) Stop() int {
	p.t.Helper()
	p.signals <- syscall.SIGTERM
	return p.Wait()
}

// Kill ends the command. To brokers and peers that looks like SIGKILL, but the command still closes
// its files.
func (p *Process) Kill() {
	p.t.Helper()
	p.network.Unplug()
	p.cancel()
	p.Wait()
}

// Output is the text that a command has printed. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

// String returns the whole text.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Tail returns the last lines of the text.
func (o *Output) Tail() string {
	lines := strings.SplitAfter(o.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-12):], "")
}
