package chain

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// chain is the files of one checkpoint, in the order in which they were added.
type chain struct {
	dir   string // the local copy
	files []string
	blobs []record.Blob // the same files in the checkpoint store
}

func (c *chain) add(file string, stored record.Blob) {
	c.files, c.blobs = append(c.files, file), append(c.blobs, stored)
}

// without returns a chain in dir that lacks the obsolete files.
func (c *chain) without(obsolete func(file string) bool, dir string) chain {
	rest := chain{dir: dir}
	for i, file := range c.files {
		if !obsolete(file) {
			rest.add(file, c.blobs[i])
		}
	}
	return rest
}

// prune removes the obsolete files from the directory. A file that cannot be removed goes later,
// with the directory.
func (c *chain) prune(obsolete func(file string) bool) {
	for _, file := range c.files {
		if obsolete(file) {
			_ = os.Remove(filepath.Join(c.dir, file))
		}
	}
}

// linkFrom links the files from another directory into that of the chain.
func (c *chain) linkFrom(dir string) error {
	for _, file := range c.files {
		to := filepath.Join(c.dir, file)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.Link(filepath.Join(dir, file), to); err != nil {
			return err
		}
	}
	return nil
}

// ingestedAfter returns the number of ingested SSTables of checkpoints after n, and their size. The
// size leaves out the SSTables of separated tables; see ingestedPerBase for why.
func (c *chain) ingestedAfter(n record.CheckpointID) (count int, size int64) {
	for i, file := range c.files {
		if layout.IsIngested(file) && layout.CheckpointOf(file) > n {
			count++
			if !strings.HasSuffix(file, layout.SeparatedInfix+layout.IngestedSuffix) {
				size += c.blobs[i].Size
			}
		}
	}
	return count, size
}

// mergedEnd returns the index after the last merged delta, or 0. A merged delta replaces several
// earlier ones; see merge.go.
func (c *chain) mergedEnd() int {
	for i, file := range slices.Backward(c.files) {
		if strings.HasSuffix(file, layout.MergedSuffix) {
			return i + 1
		}
	}
	return 0
}

// singleDeltas returns the deltas after the last merged one. "Single" means that one checkpoint
// wrote the delta and no merge has taken it. A merge must not take such deltas from before a merged
// one, because that would change the order of changes. They exist there if a merge left them out
// for a background flush to replace, and a restart then lost that flush.
func (c *chain) singleDeltas() chain {
	from := c.mergedEnd()
	rest := chain{files: c.files[from:], blobs: c.blobs[from:]}
	return rest.without(func(file string) bool { return !layout.IsDelta(file) }, c.dir)
}

// deltaCount returns the number of deltas, merged or not.
func (c *chain) deltaCount() (count int) {
	for _, file := range c.files {
		if layout.IsDelta(file) {
			count++
		}
	}
	return count
}

// databaseBytes returns the size of the SSTables and blob files.
func (c *chain) databaseBytes() (size int64) {
	for i, file := range c.files {
		if layout.Immutable(file) && !layout.IsDelta(file) {
			size += c.blobs[i].Size
		}
	}
	return size
}
