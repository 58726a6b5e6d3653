package chain

import (
	"fmt"
	"path"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// TestSSTablesSinceABase leaves out those from before it was begun: they say nothing of how long it
// takes.
func TestSSTablesSinceABase(t *testing.T) {
	c := chain{files: []string{"0/000004.sst"}, blobs: []record.Blob{{Size: 1000}}}
	for n := record.CheckpointID(1); n <= 9; n++ {
		for database := range 2 {
			c.files = append(c.files, path.Join(layout.DatabaseDir(database), fmt.Sprintf("%08d.layer", n)))
			c.blobs = append(c.blobs, record.Blob{Size: 10})
		}
	}
	if count, size := c.ingestedAfter(0); count != 18 || size != 180 {
		t.Errorf("%d SSTables of %d bytes, want 18 of 180", count, size)
	}
	c.files, c.blobs = append(c.files, "00000010-large.layer"), append(c.blobs, record.Blob{Size: 10})
	if count, size := c.ingestedAfter(0); count != 19 || size != 180 {
		t.Errorf("%d SSTables of %d bytes, want 19 of 180 without large values", count, size)
	}
	if count, _ := c.ingestedAfter(7); count != 5 {
		t.Errorf("%d SSTables since checkpoint 7, want 5", count)
	}
}

func TestAMergeTakesNoDeltaFromBeforeAMergedOne(t *testing.T) {
	files := []string{layout.DeltaFile(1), layout.MergedFile(66), layout.DeltaFile(67), layout.DeltaFile(68)}
	c := chain{files: files, blobs: make([]record.Blob, len(files))}
	if got := c.singleDeltas().files; !slices.Equal(got, files[2:]) {
		t.Errorf("a merge takes %v", got)
	}
}

func TestDeltasToKeep(t *testing.T) {
	small, large := record.Blob{Size: 100}, record.Blob{Size: 3 * largeDelta}
	for _, c := range []struct {
		deltas      []record.Blob
		limit, want int
	}{
		{[]record.Blob{small, large, large, small}, 9, 3},
		{[]record.Blob{large, small, small, small, large}, 9, 1},
		{[]record.Blob{large, large, large}, 2, 2},
		{[]record.Blob{large}, -1, 0},
	} {
		if got := deltasToKeep(c.deltas, c.limit); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
