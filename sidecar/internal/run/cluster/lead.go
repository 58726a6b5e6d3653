package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/remote/fleet"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
)

// This file runs one term of an instance as the coordinator: from its election until it steps down,
// hands the job to another instance, or ends the job with an error.

// lead coordinates the job while this instance is the Raft leader.
//
// When a shutdown has drained the job or has failed, this instance resigns: lead returns, and the
// instance stays as a follower until another one takes over. If Raft calls lead again instead, no
// other instance has done so, and this one ends with the result of its shutdown.
func (c *Node) lead(ctx context.Context, coordinate func(context.Context) error) error {
	if result := c.resigned.Load(); result != nil {
		c.end(*result)
		return nil
	}
	// A shutdown is requested, and all that this instance has processed is committed. There is
	// nothing to drain, so it need not begin a term.
	if c.stopsSettled() {
		c.end(gracefulStop(endingSettled))
		return nil
	}
	// Forget the moves of an earlier term, and let the other instances connect and leave. beginTerm
	// may wait for them, so the registry must be open by then.
	c.moves.reset()
	c.registry.open(ctx)
	defer c.registry.close()
	stopReleasing := c.releaseSpares()
	defer stopReleasing()
	// errStopping means that a shutdown has ended a wait in beginTerm. endTerm then resigns.
	err := c.transfers.beginTerm(ctx)
	if err == nil {
		err = c.whileConnected(ctx, func(ctx context.Context) error { return c.coordinateOncePaused(ctx, coordinate) })
	} else if !errors.Is(err, errStopping) {
		return err
	}
	// This revision cannot continue the job, and the cause is not local to this instance. Another
	// revision may still be able to.
	if cannotRun(err) && !failure.IsLocal(err) && ctx.Err() == nil {
		err = c.transfers.handBack(ctx, err)
	}
	if ctx.Err() != nil {
		c.log().Info("this instance no longer coordinates the job", "because", context.Cause(ctx))
		return context.Cause(ctx)
	}
	return c.endTerm(ctx, err)
}

// coordinateOncePaused calls coordinate, and repeats that while a rebuild cannot begin because the
// previous pipeline has not paused for it. Between the calls it waits for an instance with that
// pipeline, and transfers the leadership to it so that it can pause. The last such instance may
// have crashed, and the job must then wait for its restart instead of failing. If this revision
// made the last checkpoint itself (HasState), there is no previous pipeline to wait for, and the
// error is returned.
func (c *Node) coordinateOncePaused(ctx context.Context, coordinate func(context.Context) error) error {
	for {
		cause := coordinate(ctx)
		if !errors.As(cause, new(*failure.NotPausedError)) || revision.Stored(c.raft.State()).HasState(c.revision) {
			return cause
		}

		c.check.attemptFailed(cause)
		c.log().Warn("waiting for an instance with the former pipeline", "because", cause)
		c.opts.Status.SetCause(jobstatus.Recovering, cause)
		if _, err := c.gather(ctx, maxCheckPause, func([]*remote) bool { return c.Outvoted() }); err != nil {
			return err
		}
		if err := c.TransferIfOutvoted(ctx); err != nil {
			return err
		}
	}
}

// endTerm decides what follows when coordinating has ended with err while this instance still
// leads. After a shutdown, the instance resigns. If it steps down or transfers the leadership, it
// stays in the cluster. Any other error ends this instance, and also the others if the error would
// keep each of them from running the job too.
func (c *Node) endTerm(ctx context.Context, err error) error {
	if err == nil || c.stopsSettled() && !failure.IsFinal(err) {
		c.resign(ctx, gracefulStop(EndingDrained))
		if err := c.TransferIfOutvoted(ctx); err != nil {
			return err
		}
		return c.nameSuccessor()
	}
	if errors.Is(err, errStepDown) || errors.Is(err, errTransfer) || errors.Is(err, errLeaderCutOff) {
		return err
	}
	if errors.Is(err, raftcoord.ErrNotLeader) || errors.Is(err, raftcoord.ErrUncertain) {
		// The leadership is lost, so ctx is about to end. That can also happen during a shutdown,
		// if the other instances have stopped first.
		return err
	}
	if c.opts.Shutdown.Requested() && !failure.IsFinal(err) {
		c.resign(ctx, err)
		return err
	}
	// An instance whose version cannot read the last checkpoint stops alone, because newer ones can
	// continue. So does one whose --seek is refused.
	lost := (*failure.LostCheckpointError)(nil)
	alone := failure.IsLocal(err) || seek.IsRefusal(err) || errors.As(err, &lost) && lost.OtherVersion()
	if cannotRun(err) && !alone {
		c.endJob(ctx, err)
	}
	c.end(err)
	return err
}

// endJob tells the other instances why the job ends. It first waits for those that are still
// connecting, for cluster.wait at most. Once the majority has exited, nobody could tell them.
func (c *Node) endJob(ctx context.Context, cause error) {
	own := c.opts.Settings.Instance
	// An error only ends the wait. The instances that are connected by then still get the cause.
	_, _ = c.gather(ctx, c.settings.Wait, func(all []*remote) bool {
		connecting, _ := c.registry.missing(own, c.raft.Status().Servers, all)
		return connecting == 0 || c.opts.Shutdown.Requested()
	})
	c.registry.endJob(failure.ToFault(own, cause))
}

// expected returns the other instances that this coordinator waits for before its next attempt.
// Those that were preloading state during the last attempt count as participants of that attempt,
// if the latest preload order is of that attempt. They are added only if this instance took part
// itself. Otherwise it expects all servers, and must not become a participant by being a receiver.
// A fleet does not wait for a lost server, because a new pod will take its place.
func (c *Node) expected() []string {
	var servers []string
	for _, s := range c.raft.Status().Servers {
		if s.Lost == 0 || !fleet.Is(c.settings.Ephemeral, c.settings.Expect) {
			servers = append(servers, s.Instance)
		}
	}

	state := c.raft.State()
	if order := c.opts.Host.Preloads().Order(); order.Attempt == state.Attempt && tookPart(c.port.Instance(), state) {
		state.Participants = slices.Concat(state.Participants, order.Receivers) // they have state too
	}
	return expectedMembers(c.port.Instance(), c.coordinated, state, servers)
}
