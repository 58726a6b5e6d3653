package lsm

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// After a restart the blob index is empty. Each lookup then checks a filter in every uncompacted
// SSTable and rereads blocks, at three times the cost of the value itself, just when the job has
// the most to catch up on. Once a flush finds that a table is separated, flushes add the keys that
// they write to the index. A rebuild adds the table's other keys, by reading their value locations
// from the database in the background.

// rebuildBatch is the number of database entries between two updates of the index.
const rebuildBatch = 1024

// errRebuildEnds means that the database is closing, the index is full, or the index was cleared.
var errRebuildEnds = errors.New("index rebuild stopped")

// rebuilds tracks the index rebuilds of one database.
type rebuilds struct {
	// begun has the IDs of the tables whose rebuild was started. If the index is cleared because it
	// is full, no new rebuild begins: it would fill the index again.
	begun  map[uint32]bool
	all    sync.WaitGroup // lets Close wait for the goroutines
	active atomic.Int32   // the number of running rebuilds
}

// running reports whether a rebuild is under way. Any goroutine may call it.
func (r *rebuilds) running() bool { return r.active.Load() > 0 }

// rebuild reads the value locations of one table into the index.
type rebuild struct {
	db    *DB
	table uint32
	// limit is the size of the index at which the rebuild stops, in bytes.
	limit int64
	// epoch is the result of blob.Files.IndexEpoch at the start. It lets the rebuild notice that
	// the index was cleared.
	epoch int
}

// rebuildIndex starts a goroutine that reads the value locations of a table into the index, until
// the index has limit bytes. Flushes go on meanwhile, and put their changes into the index at once.
// A location that the index already has is therefore newer than the one that the rebuild finds, and
// blob.Files.Restore keeps it.
func (s *Set) rebuildIndex(d *DB, table uint32, limit int64) {
	r := rebuild{d, table, limit, d.blobs.IndexEpoch()}
	d.rebuilds.active.Add(1)
	d.rebuilds.all.Go(func() {
		defer d.rebuilds.active.Add(-1)
		for g := range s.config.Groups {
			group := record.KeyGroup(g) //nolint:gosec // few
			if s.at(group) == d && r.group(group) != nil {
				// The error can be dropped. Lookups ask Pebble for keys that the index lacks, and
				// Pebble reports a corrupt file through its event listener.
				return
			}
		}
	})
}

// group reads the value locations of one key group into the index, in batches.
func (r rebuild) group(group record.KeyGroup) error {
	batch, seen := make([]blob.Located, 0, rebuildBatch), 0
	err := r.db.scan(layout.AppendPrefix(nil, r.table, group), layout.UpperBound(r.table, group),
		func(key, entry []byte) error {
			if l, ok := r.db.blobs.Locate(key, entry); ok {
				batch = append(batch, l)
			}
			seen++
			if seen%rebuildBatch > 0 {
				return nil
			}
			err := r.restore(group, batch)
			batch = batch[:0]
			return err
		})
	if err != nil {
		return err
	}
	return r.restore(group, batch)
}

// restore adds a batch to the index, or returns errRebuildEnds.
func (r rebuild) restore(group record.KeyGroup, batch []blob.Located) error {
	if r.db.closing.Load() || r.db.blobs.IndexBytes() > r.limit || !r.db.blobs.Restore(group, batch, r.epoch) {
		return errRebuildEnds
	}
	return nil
}

// uncompacted returns the number of SSTables in level 0.
func (d *DB) uncompacted() int {
	levels, err := d.db.SSTables()
	if err != nil {
		return 0 // a wrong count only changes when background work is done
	}
	return len(levels[0])
}

// settling reports whether lookups are temporarily slow: level 0 has many SSTables, and an index
// rebuild is running or may begin with the next flush. d.tallies is nil until the first flush since
// the database was opened, which decides whether a rebuild begins. Blob garbage collection needs
// many lookups, so it is skipped while the database is settling.
func (d *DB) settling() bool {
	return (d.tallies == nil || d.rebuilds.running()) && d.uncompacted() > compactAfter
}
