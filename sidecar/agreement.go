package sidecar

import (
	"context"
	"sync/atomic"

	"github.com/weirstream/weir/raftcoord"
)

// agreement replicates checkpoint progress through Raft. The command raftcoord.Prepared is
// replicated before a commit, so that a coordinator without a majority commits nothing. The command
// raftcoord.Committed is replicated afterward, in the background, while the next checkpoint
// proceeds. The coordinator's commits never overlap, so at most one such replication runs at a
// time.
type agreement struct {
	// agree returns once a quorum has the commands. It is membership.Replicate.
	agree func(context.Context, ...raftcoord.Command) error
	// last is the latest replication of Committed, or nil before the first.
	last atomic.Pointer[word]
}

// word is the outcome of one background replication of Committed. told is closed when the
// replication has ended, and err is valid from then on.
type word struct {
	told chan struct{}
	err  error
}

// prepared replicates step, after the Committed of the previous checkpoint has been replicated.
func (a *agreement) prepared(ctx context.Context, step raftcoord.Prepared) error {
	if err := a.heard(ctx); err != nil {
		return err
	}
	return a.agree(ctx, step)
}

// committed starts to replicate step, and does not wait. heard returns the result.
func (a *agreement) committed(ctx context.Context, step raftcoord.Committed) {
	w := &word{told: make(chan struct{})}
	a.last.Store(w)
	go func() {
		w.err = a.agree(ctx, step)
		close(w.told)
	}()
}

// heard waits for the result of the latest replication of Committed. Any goroutine may call it.
func (a *agreement) heard(ctx context.Context) error {
	w := a.last.Load()
	if w == nil {
		return nil
	}
	select {
	case <-w.told:
		return w.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
