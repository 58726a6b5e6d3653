package lsm

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
)

// MaxOpenFiles is about how many files one store holds open at most, however many databases it has.
const MaxOpenFiles = 2*maxTables + maxBlobFiles + MaxDatabases*otherFiles

const (
	// maxTables bounds the sorted tables that Pebble has open, and those that are open for look-ups of many keys. After a restart a look-up asks a filter in each layer that is not merged yet, so these have room
	// beside the rest.
	maxTables = 300 + MaxSSTables
	// maxBlobFiles bounds the files of values that are open. It is what a database has of them, so they are closed only where there are several.
	maxBlobFiles = blob.FilesPerSSTable * MaxSSTables
	// otherFiles is what a database has open beside those: its lock, manifest and folders, and what it writes just now.
	otherFiles = 10
)

// Shared is what the databases of one process share: the block cache, the open files and the
// compaction slots. The busiest database gets the largest part. Any goroutine may use it.
type Shared struct {
	blocks *pebble.Cache
	tables *pebble.FileCache
	// files are those of values, and sorted tables for multiget.
	files *diskio.FileCache
	turns *turns
}

// leastBlocks is the memory for blocks below which every look-up would read its file again.
const leastBlocks = 4 << 20

// NewShared returns a block cache of blockBytes in total, and room for the open files of the given
// number of stores.
func NewShared(blockBytes int64, stores int) *Shared {
	stores = max(stores, 1)
	return &Shared{
		blocks: pebble.NewCache(max(blockBytes, leastBlocks)),
		tables: pebble.NewFileCache(runtime.GOMAXPROCS(0), stores*maxTables),
		files:  diskio.NewFileCache(stores * (maxBlobFiles + maxTables)),
		turns:  newTurns(max(1, runtime.GOMAXPROCS(0)/2)),
	}
}

// Close releases the caches. Their memory is freed once the last store that uses them is closed.
func (s *Shared) Close() {
	s.tables.Unref()
	s.blocks.Unref()
}
