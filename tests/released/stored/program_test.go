package stored

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/tests/released/internal/functions"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// program is a process.Process that has the Go function of the fixtures.
type program struct {
	output  process.Output
	args    []string
	signals chan os.Signal
	kill    func()
	// status is valid once ended is closed.
	status int
	ended  chan struct{}
}

func startProgram(t *testing.T, args []string) *program {
	verbs, err := weir.Verbs(functions.Count())
	must(t, err)

	network := virtual.NewProcess(t)
	ctx, cancel := context.WithCancel(context.Background())
	p := &program{args: args, signals: make(chan os.Signal, 1), ended: make(chan struct{})}
	p.kill = func() {
		network.Unplug()
		cancel()
		<-p.ended
	}
	t.Cleanup(p.kill)

	go func() {
		defer close(p.ended)
		current := cli.Program{Version: "current", Verbs: verbs, Network: network, Signals: p.signals}
		p.status = cli.Run(ctx, current, args, &p.output, &p.output)
	}()
	return p
}

func (p *program) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// wait returns an error unless the program ends with the status 0.
func (p *program) wait() error {
	<-p.ended
	if p.status != 0 {
		return p.failure()
	}
	return nil
}

func (p *program) stop() error {
	p.signals <- syscall.SIGTERM
	return p.wait()
}

func (p *program) failure() error {
	return fmt.Errorf("weir %s has ended with the status %d:\n%s", p.args[0], p.status, p.output.Tail())
}
