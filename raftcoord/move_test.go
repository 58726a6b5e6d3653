package raftcoord

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestAnAddressChangesOnlyWhileNoResponseIsHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newMoveGate()
		request := func(id raft.ServerID, to raft.ServerAddress, want error) {
			t.Helper()
			if err := g.replicate(id, to, func() error { return nil }); !errors.Is(err, want) {
				t.Errorf("a request to %s at %s returned %v, want %v", id, to, err, want)
			}
		}
		request("a", "old", nil)
		began, commit, moved := make(chan struct{}, 1), make(chan error), make(chan error)
		go func() {
			moved <- g.move(t.Context(), raft.Server{ID: "a", Address: "new"}, func() error {
				began <- struct{}{}
				return <-commit
			})
		}()
		synctest.Wait()
		if len(began) > 0 {
			t.Error("the address changed while a response was being handled")
		}
		request("a", "old", errMoving)
		<-began
		request("b", "old", nil)
		request("a", "new", nil)
		commit <- ErrUncertain
		if err := <-moved; !errors.Is(err, ErrUncertain) {
			t.Errorf("the move returned %v", err)
		}
		request("a", "old", nil)
	})
}
