package statestore

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
)

// MaxOpenFiles is about how many files one store holds open at most, however many databases it has.
const MaxOpenFiles = 2*maxTables + maxValueFiles + maxDatabases*otherFiles

const (
	// maxTables bounds the sorted tables that Pebble has open, and those that are open for look-ups of many keys. After a restart a look-up asks a filter in each layer that is not merged yet, so these have room
	// beside the rest.
	maxTables = 300 + maxLayers
	// maxValueFiles bounds the files of values that are open. It is what a database has of them, so they are closed only where there are several.
	maxValueFiles = blob.FilesPerSSTable * maxLayers
	// otherFiles is what a database has open beside those: its lock, manifest and folders, and what it writes just now.
	otherFiles = 10
)

// Shared is what the databases of one process have in common: the memory for blocks of their files, the files that are open, and the processors for
// compactions. So the one that is asked most gets most of it. It is for stores with the Pebble back end; any goroutine may use it.
type Shared struct {
	blocks *pebble.Cache
	tables *pebble.FileCache
	// files are those of values, and sorted tables for multiget.
	files *diskio.FileCache
	turns *turns
}

// leastBlocks is the memory for blocks below which every look-up would read its file again.
const leastBlocks = 4 << 20

// NewShared returns room for blocks of so many bytes in all, and for the files of so many stores (MaxOpenFiles).
func NewShared(blockBytes int64, stores int) *Shared {
	stores = max(stores, 1)
	return &Shared{
		blocks: pebble.NewCache(max(blockBytes, leastBlocks)),
		tables: pebble.NewFileCache(runtime.GOMAXPROCS(0), stores*maxTables),
		files:  diskio.NewFileCache(stores * (maxValueFiles + maxTables)),
		turns:  newTurns(max(1, runtime.GOMAXPROCS(0)/2)),
	}
}

// Close gives the memory back once the last store is closed that uses it.
func (s *Shared) Close() {
	s.tables.Unref()
	s.blocks.Unref()
}
