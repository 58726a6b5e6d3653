package lsm

import (
	"context"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
)

// In a large state every ingested SSTable spans all keys, so compacting a few of them costs as much
// as compacting many. A separated table has all its values in blob files. Its SSTables therefore
// stay pending, which means that the database does not ingest them yet, and the blob index answers
// lookups for their keys. Checkpoints contain them all the same, and a restore ingests them.

// indexShare limits the blob indexes to Config.CacheBytes / indexShare. When memory is short, an
// index entry saves more time than a few cached values.
const indexShare = 2

// pendingSSTable is an SSTable that Pebble has not ingested yet.
type pendingSSTable struct {
	// path is a hard link to it. file is its name in a handle.
	path, file string
	// tables is the number of table names in its metadata.
	tables int
}

// postpone puts the changes of an SSTable into the blob index and leaves the SSTable pending. It
// reports whether that is possible. It is possible only for an SSTable of separated tables, and
// only if its blob file is among the limited number of files that the index can address. If the
// index would outgrow its memory, postpone first makes Pebble ingest the earlier SSTables, and
// clears the index.
func (f *Flusher) postpone(ctx context.Context, b *Batch, file *batchFile) (bool, error) {
	d := f.set.dbs[file.database]
	if file.kind != separated || file.values != nil && !file.values.Indexable() {
		return false, nil
	}
	// The index keeps some of its slots empty, so the estimate allows two slots for each move.
	full := d.blobs.IndexBytes()+int64(2*blob.SlotSize*len(file.moves)) > f.indexLimit()
	// SSTableLimit is the most SSTables that may be ingested between two bases, the checkpoints
	// that copy the whole database. At most three eighths of that stay pending, so that Pebble has
	// time to compact them before the limit forces the next base.
	if full || len(d.pending) >= f.set.config.SSTableLimit/8*3 {
		if err := f.ingestPending(ctx, d); err != nil {
			return false, err
		}
		if full {
			d.blobs.ClearIndex()
		}
	}
	p := pendingSSTable{path: f.ingestPath(), file: file.File, tables: len(b.frozen.TableNames())}
	if err := os.Link(filepath.Join(b.dir, p.file), p.path); err != nil {
		return false, err
	}
	d.pending = append(d.pending, p)
	d.blobs.UpdateIndex(file.moves, file.values)
	return true, nil
}

// compactionsCanWait reports whether the compactions of a database may be throttled without slowing
// its lookups. That is so if the blob index answers the lookups: SSTables are pending, and no
// rebuild is running. Level 0 must also hold little more than the last group of pending SSTables
// that was ingested.
func (f *Flusher) compactionsCanWait(d *DB) bool {
	return len(d.pending) > 0 && !d.rebuilds.running() && d.uncompacted() <= f.set.config.SSTableLimit/2
}

// indexLimit returns the memory that the blob index of one database may take.
func (f *Flusher) indexLimit() int64 {
	return f.set.config.CacheBytes / indexShare / int64(len(f.set.dbs))
}

// classifyTables decides which tables are separated. A table becomes separated if over three
// quarters of its entries in the last flush were large, and stays so while over half are. Its index
// rebuild then starts. When a table stops being separated, its changes bypass the index, so the
// index must be dropped first.
func (f *Flusher) classifyTables(ctx context.Context, d *DB) error {
	for table, n := range d.tallies {
		was := d.separated[table]
		is := n.large > n.all/4*3 || was && n.large > n.all/2
		if was && !is {
			if err := f.dropIndex(ctx, d); err != nil {
				return err // the table stays separated, so a retry comes here again
			}
		}
		d.separated[table] = is
		if is && !d.rebuilds.begun[table] {
			d.rebuilds.begun[table] = true
			f.set.rebuildIndex(d, table, f.indexLimit()/8*7) // the rest is for changes
		}
	}
	return nil
}

// ingestPending ingests the pending SSTables of a database, oldest first.
func (f *Flusher) ingestPending(ctx context.Context, d *DB) error {
	for len(d.pending) > 0 {
		// ingest removes its file even if it fails. It gets a second link, so that a retry still
		// finds p.path.
		p, link := d.pending[0], f.ingestPath()
		if err := os.Link(p.path, link); err != nil {
			return err
		}
		if err := f.ingest(ctx, d, link); err != nil {
			return err
		}
		d.tables, d.begun = max(d.tables, p.tables), true
		f.ingested(d.lastIngested(p.file))
		d.pending = d.pending[1:]
		if err := diskio.Remove(p.path); err != nil {
			return err
		}
	}
	return nil
}

// dropIndex ingests the pending SSTables and clears the blob index, so that all lookups ask Pebble.
func (f *Flusher) dropIndex(ctx context.Context, d *DB) error {
	err := f.ingestPending(ctx, d)
	if err == nil {
		d.blobs.ClearIndex()
		clear(d.rebuilds.begun)
	}
	return err
}
