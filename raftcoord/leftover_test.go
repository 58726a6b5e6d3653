package raftcoord

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/tests/virtual"
)

// TestAnInstanceOfTheClusterBeforeEndsNobody: it was lost when the others were recovered without
// it, and comes back when they are all down. It is the one to be refused, as soon as there is a
// leader again.
func TestAnInstanceOfTheClusterBeforeEndsNobody(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		c.attempts(1)
		for i := range 3 {
			c.stop(id(i))
		}
		if _, err := Recover(RecoverOptions{
			Job: "job", Instance: id(0), Address: c.addresses[0], Dir: filepath.Join(c.dir, id(0)),
		}); err != nil {
			t.Fatal(err)
		}
		c.start(id(0), c.addresses[0])
		c.leader()
		if err := os.RemoveAll(filepath.Join(c.dir, id(2))); err != nil {
			t.Fatal(err)
		}
		c.start(id(2), c.addresses[2])
		c.voters(2)
		c.stop(id(2))
		c.stop(id(0))
		left := c.start(id(1), c.addresses[1])
		delete(c.instances, id(1)) // it is none of the cluster's
		c.start(id(0), c.addresses[0])
		c.start(id(2), c.addresses[2])
		c.leader()
		var refusal *RefusedError
		if err := c.result(left); !errors.As(err, &refusal) {
			t.Errorf("the one that is left over ends with %v", err)
		}
	})
}
