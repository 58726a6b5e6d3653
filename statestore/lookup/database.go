package lookup

import (
	"context"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// database is a stored Pebble database, which is opened at its first use: a base with the SSTables
// that were ingested on top of it. If a later checkpoint adds an SSTable, that checkpoint gets a
// database of its own. The two share the cached pages of their common files.
type database struct {
	cache  *Cache
	handle record.StateHandle
	groups int
	stored *lazy[openDatabase]
}

// openDatabase is always an *lsm.Stored. The interface only saves build time: with the concrete
// type, each package that uses a Cache would compile Pebble's generic types again.
type openDatabase interface {
	Get(table string, group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	Scan(table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error) error
	Close() error
}

func newDatabase(c *Cache, h record.StateHandle, groups int) *database {
	return &database{cache: c, handle: h, groups: groups, stored: newLazy[openDatabase]()}
}

// databaseKey returns the key under which States share a database: the paths and names of all its
// files. h describes one database, as returned by layout.DatabasesOf.
func databaseKey(h record.StateHandle) string {
	var key strings.Builder
	for i, b := range h.Blobs {
		key.WriteString(h.Paths[i] + "\x00" + b.Name + "\x00")
	}
	return key.String()
}

func (d *database) load(ctx context.Context) (openDatabase, error) {
	db, err := d.stored.get(ctx, d.open)
	if err != nil {
		return nil, err
	}
	return *db, nil
}

// open opens the database with the context of the Cache, because the database outlives the read
// that needs it first.
func (d *database) open(context.Context) (*openDatabase, error) {
	c := d.cache
	db, err := lsm.OpenStored(c.ctx, d.handle, lsm.Config{Groups: d.groups, Shared: c.pebble, Log: c.log}, cachedFiles{c})
	if err != nil {
		return nil, err
	}
	return new(openDatabase(db)), nil
}

// close closes the database. No read may be in progress.
func (d *database) close() {
	if s := d.stored.value.Load(); s != nil {
		if err := (*s).Close(); err != nil { // the database was only read, so no data is at risk
			d.cache.log.Debug("cannot close a state database after reading it", "error", err)
		}
	}
}
