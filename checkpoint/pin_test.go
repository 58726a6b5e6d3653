package checkpoint_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// TestAPinIsKept checks that a pin lasts for an hour while its owner does other work, and is lost
// some time after the store fails permanently.
func TestAPinIsKept(t *testing.T) {
	store := &dying{Store: newStore(t), left: 45, kills: true} // one write for the pin, and two every three minutes
	synctest.Test(t, func(t *testing.T) {
		c := newCatalog(t, store)
		j := newJob(newCatalog(t, store.Store), 1, t.TempDir())
		first, err := j.checkpoint(1)
		if err != nil {
			t.Fatal(err)
		}
		pin, err := c.Pin(t.Context(), checkpoint.Ref{Checkpoint: 1, Run: j.run, Location: first.Name}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		kept, stop := pin.Keep(t.Context())
		for n := range record.CheckpointID(6) {
			time.Sleep(10 * time.Minute)
			if _, err := j.checkpoint(n + 2); err != nil {
				t.Fatal(err)
			}
			if _, err := j.catalog.Collect(t.Context(), checkpoint.Retention{Keep: 1, Committed: n + 2, Run: j.run},
				time.Now()); err != nil {
				t.Fatal(err)
			}
		}
		intact(t, c, first.Name)
		if kept.Err() != nil {
			t.Error(kept.Err())
		}
		<-kept.Done()
		stop()
		if lost := context.Cause(kept); !errors.Is(lost, checkpoint.ErrPinLost) {
			t.Errorf("it ends with %v", lost)
		}
		if err := pin.Renew(t.Context(), time.Now()); !errors.Is(err, checkpoint.ErrPinLost) {
			t.Errorf("renewed afterwards: %v", err)
		}
	})
}
