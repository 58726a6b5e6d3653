package checkpoint_test

import (
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestAnAutomaticSavepointKeepsItsCheckpoint(t *testing.T) {
	server := newS3Server(t)
	for kind, store := range map[string]checkpoint.Store{"dir": newStore(t), "s3": server.open(t, server.options())} {
		t.Run(kind, func(t *testing.T) {
			ctx, c := t.Context(), newCatalog(t, store)
			j := newJob(c, 1, t.TempDir())
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			commit := func(n record.CheckpointID) string {
				manifest, err := j.checkpoint(n)
				check(err)
				_, err = c.Collect(ctx, checkpoint.Retention{Keep: 1, Committed: n, Run: j.run}, time.Now())
				check(err)
				return manifest.Name
			}

			first := commit(1)
			m, err := c.Read(ctx, first, "")
			check(err)
			name, err := c.KeepAutomatic(ctx, m, "old")
			check(err)
			_, err = c.KeepAutomatic(ctx, m, "other")
			check(err)
			if kept, err := c.Automatic(ctx, name); kept == nil || kept.Revision != "old" {
				t.Errorf("the record is %+v (%v)", kept, err)
			}

			for n := range record.CheckpointID(6) {
				commit(n + 2)
			}
			intact(t, c, first)
			check(c.RemoveAutomatic(ctx, name))
			commit(8)
			listed(t, c, 8)
		})
	}
}
