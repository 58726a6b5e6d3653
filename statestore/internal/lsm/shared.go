package lsm

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/multiget"
)

// MaxOpenFiles is the approximate limit of one store's open files, however many databases it has.
const MaxOpenFiles = 2*maxTables + maxBlobFiles + MaxDatabases*otherFiles

const (
	// maxTables limits the SSTables that Pebble has open, and separately those that multiget has
	// open. After a restart a lookup checks the Bloom filter of every uncompacted SSTable. There can
	// be MaxSSTables of those, so the limit lets them all stay open in addition to 300 others.
	maxTables = 300 + MaxSSTables
	// maxBlobFiles limits the open blob files. One database has no more blob files than this, so
	// only a store with several databases has to close and reopen some.
	maxBlobFiles = blob.FilesPerSSTable * MaxSSTables
	// otherFiles is the number of a database's other open files: its lock, manifest and
	// directories, and the files being written.
	otherFiles = 10
)

// Shared is what the databases of one process share: the block cache, the open files and the
// compaction slots. The busiest database gets the largest part. Any goroutine may use it.
type Shared struct {
	// caches is a *pebbleCaches, hidden behind an interface to save build time. The options of
	// every store refer to a Shared, and Go compiles Pebble's generic types again in each package
	// that can reach them, even through a private field.
	caches interface{ release() }
	// files are the blob files, and the SSTables that multiget reads.
	files *diskio.FileCache
	turns *turns // the compaction slots
}

// pebbleCaches are the parts of a Shared whose types come from Pebble.
type pebbleCaches struct {
	blocks *pebble.Cache
	pins   *multiget.Pins
	tables *pebble.FileCache
}

// cachesOf is not a method, because its signature would make Pebble reachable from a Shared.
func cachesOf(s *Shared) *pebbleCaches { return s.caches.(*pebbleCaches) }

func (c *pebbleCaches) release() {
	c.tables.Unref()
	c.blocks.Unref()
}

// leastBlocks is the memory for blocks below which every lookup would read its file again.
const leastBlocks = 4 << 20

// NewShared returns a block cache of blockBytes in total, and room for the open files of the given
// number of stores.
func NewShared(blockBytes int64, stores int) *Shared {
	stores = max(stores, 1)
	blocks := pebble.NewCache(max(blockBytes, leastBlocks))
	return &Shared{
		caches: &pebbleCaches{
			blocks: blocks,
			pins:   multiget.NewPins(blocks),
			tables: pebble.NewFileCache(runtime.GOMAXPROCS(0), stores*maxTables),
		},
		files: diskio.NewFileCache(stores * (maxBlobFiles + maxTables)),
		turns: newTurns(max(1, runtime.GOMAXPROCS(0)/2)),
	}
}

// Close releases the caches. Their memory is freed once the last store that uses them is closed.
func (s *Shared) Close() { s.caches.release() }
