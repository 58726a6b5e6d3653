package lsm

import (
	"context"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/multiget"
)

// listing caches the list of a database's SSTables, because asking Pebble for that list takes as
// long as a lookup. Any goroutine may use it.
type listing struct {
	// version rises after each ingestion and excise, and when Pebble has deleted an SSTable.
	version atomic.Uint64
	last    atomic.Pointer[versionedList]
}

// versionedList has the SSTables as they were at a version, or later. It is never changed.
type versionedList struct {
	levels  tableList
	version uint64
}

// of returns the SSTables of db, from the cache if the version is unchanged. The list may be from
// before a compaction. It then still has the right data, but Pebble may delete a listed file at any
// moment.
func (l *listing) of(db multiget.Database) (tableList, error) {
	version := l.version.Load()
	if last := l.last.Load(); last != nil && last.version == version {
		return last.levels, nil
	}

	levels, err := db.SSTables()
	if err != nil {
		return nil, err
	}
	l.last.Store(&versionedList{levels, version})
	return levels, nil
}

// listedOnce is the multiget.Database for one batch of lookups. It returns the cached list on the
// first call. Later calls ask Pebble, because multiget asks again only if a listed SSTable is gone.
type listedOnce struct {
	db    *DB
	asked bool
}

// SSTables implements multiget.Database.
func (l *listedOnce) SSTables(options ...pebble.SSTablesOption) ([][]pebble.SSTableInfo, error) {
	if l.asked {
		return l.db.db.SSTables(options...)
	}
	l.asked = true
	return l.db.listing.of(l.db.db)
}

// versioned wraps a database, and raises listing.version before an ingestion or an excise returns.
// A flushed entry is evicted from memory only after its ingestion has returned. So a lookup that
// has to read the entry from disk never uses a cached list that lacks the entry's SSTable.
type versioned struct {
	ingesting
	version *atomic.Uint64
}

func (v versioned) Ingest(ctx context.Context, paths []string) error {
	defer v.version.Add(1)
	return v.ingesting.Ingest(ctx, paths)
}

func (v versioned) Excise(ctx context.Context, span pebble.KeyRange) error {
	defer v.version.Add(1)
	return v.ingesting.Excise(ctx, span)
}

// tableList is a fixed list of SSTables by level.
type tableList [][]pebble.SSTableInfo

// SSTables implements multiget.Database.
func (l *tableList) SSTables(...pebble.SSTablesOption) ([][]pebble.SSTableInfo, error) {
	return *l, nil
}
