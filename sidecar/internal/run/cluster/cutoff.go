package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// A network fault may cut one instance off from a broker that the others still reach. That instance
// can neither restore nor take a final checkpoint, so its attempt is aborted instead of drained. If
// it is the coordinator, it also gives up the leadership, because the coordinator commits the
// transactions.
//
// Both happen only once the job has made no progress for half of cluster.service_timeout
// (Node.stalled). Node.compare then collects the results of the connection tests of all instances,
// and probe.Cluster.CutOff decides whether one of them is cut off. Its second argument tells it
// that the job is stalled, and so is always true here.

// ErrCutOff ends an attempt in which an instance lacks a broker that another instance reaches.
var ErrCutOff = errors.New("an instance is cut off from Kafka")

// CutOff returns an error that wraps ErrCutOff if the attempt of team should be aborted because a
// worker other than the coordinator is cut off from a broker.
func (c *Node) CutOff(team worker.Team) error {
	if !c.stalled() {
		return nil
	}

	all, _ := c.registry.present()
	view := c.compare(all)
	// The first member is the coordinator, which handOverIfCutOff covers.
	for _, m := range team.Members[1:] {
		if lost := view.CutOff(m.ID, true).Brokers(); len(lost) > 0 {
			return fmt.Errorf("%w: %s cannot reach %s", ErrCutOff, m.ID, lost[0].Name)
		}
	}
	return nil
}

// whileConnected calls coordinate. If this leader is cut off meanwhile, it cancels that call and
// returns a *raftcoord.HandOverError.
func (c *Node) whileConnected(ctx context.Context, coordinate func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)

	watching.Go(func() {
		for sleep.ForTick(ctx, statusInterval) == nil {
			if err := c.handOverIfCutOff(); err != nil {
				cancel(err)
			}
		}
	})

	err := coordinate(ctx)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, errLeaderCutOff) {
		c.opts.Status.SetCause(jobstatus.Recovering, cause)
		return cause
	}
	return err
}

var errLeaderCutOff = errors.New("the coordinator is cut off from Kafka")

// handOverIfCutOff returns a *raftcoord.HandOverError if this leader is cut off from some brokers,
// and a voter reaches more of them. The error names that voter as the next leader. It returns nil
// during a shutdown, in which the coordinator ends its term through Node.resign instead.
func (c *Node) handOverIfCutOff() error {
	if !c.stalled() || c.opts.Shutdown.Requested() {
		return nil
	}

	all, _ := c.registry.present()
	view := c.compare(all)
	lost := view.CutOff(c.port.Instance(), true).Brokers()
	if len(lost) == 0 {
		return nil
	}

	for _, s := range c.raft.Status().Servers {
		if s.Voter && view.Replaces(s.Instance, lost) {
			cause := fmt.Errorf("%w: it cannot reach %s; transferring leadership", errLeaderCutOff, lost[0].Name)
			return &raftcoord.HandOverError{To: s.Instance, Cause: cause}
		}
	}
	return nil
}
