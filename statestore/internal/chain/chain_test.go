package chain

import (
	"fmt"
	"path"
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
