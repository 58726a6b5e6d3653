package sidecar

import (
	"context"
	"errors"
	"testing"

	"github.com/weirstream/weir/raftcoord"
)

// TestTheAnswerToACommitIsWaitedFor checks that both the next commit and the reuse of the
// transactional ID wait for the response.
func TestTheAnswerToACommitIsWaitedFor(t *testing.T) {
	answers := make(chan error)
	a := &agreement{agree: func(context.Context, ...raftcoord.Command) error { return <-answers }}
	if err := a.heard(t.Context()); err != nil {
		t.Errorf("before the first: %v", err)
	}
	a.committed(t.Context(), raftcoord.Committed{Checkpoint: 1})
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.heard(over); !errors.Is(err, context.Canceled) {
		t.Errorf("without an answer: %v", err)
	}
	answers <- raftcoord.ErrNotLeader
	if err := a.prepared(t.Context(), raftcoord.Prepared{Checkpoint: 2}); !errors.Is(err, raftcoord.ErrNotLeader) {
		t.Errorf("after the answer: %v", err)
	}
	if err := a.heard(t.Context()); !errors.Is(err, raftcoord.ErrNotLeader) {
		t.Errorf("asked again: %v", err)
	}
}
