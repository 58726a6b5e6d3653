package checkpoint_test

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// BenchmarkCheckpoint stores one file of state and a manifest in a directory. To simulate a busy
// disk, run it under strace -f -e trace=fsync -e inject=fsync:delay_exit=50ms.
func BenchmarkCheckpoint(b *testing.B) {
	store, err := checkpoint.NewDir(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	j := newJob(newCatalog(b, store), 1, b.TempDir())
	if _, err := j.checkpoint(1); err != nil { // it makes the directories
		b.Fatal(err)
	}
	for n := record.CheckpointID(2); b.Loop(); n++ {
		if _, err := j.checkpoint(n); err != nil {
			b.Fatal(err)
		}
	}
}
