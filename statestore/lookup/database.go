package lookup

import (
	"context"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// database is a base with the SSTables that were ingested on top of it. Another SSTable makes it
// another database, which finds the ranges of the common files in the cache.
type database struct {
	cache  *Cache
	handle record.StateHandle
	groups int
	stored *lazy[lsm.Stored]
}

func newDatabase(c *Cache, h record.StateHandle, groups int) *database {
	return &database{cache: c, handle: h, groups: groups, stored: newLazy[lsm.Stored]()}
}

// databaseKey identifies the database of a result of layout.DatabasesOf.
func databaseKey(h record.StateHandle) string {
	var key strings.Builder
	for i, b := range h.Blobs {
		key.WriteString(h.Paths[i] + "\x00" + b.Name + "\x00")
	}
	return key.String()
}

func (d *database) load(ctx context.Context) (*lsm.Stored, error) {
	return d.stored.get(ctx, func(context.Context) (*lsm.Stored, error) {
		c := d.cache
		return lsm.OpenStored(c.ctx, d.handle, lsm.Config{Groups: d.groups, Shared: c.pebble, Log: c.log}, cachedFiles{c})
	})
}

// close closes the database. No read may be in progress.
func (d *database) close() {
	if s := d.stored.value.Load(); s != nil {
		if err := s.Close(); err != nil { // nothing was written
			d.cache.log.Debug("cannot close a state database after reading it", "error", err)
		}
	}
}
