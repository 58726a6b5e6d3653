package lsm

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// A flush writes only the entries in memory, so it would never meet an expired entry that sits
// untouched in the database. Every flush therefore also does a round of TTL cleanup: it continues a
// scan of the database and deletes the expired entries. A round examines twice as many bytes as can
// have been added since the last one (Config.CleanupBytes), so the scan keeps up. A value in a blob
// file is not read, but counts with its full size, as it did when it was added.
//
// The deletions of a Batch are part of its checkpoint. A deleted entry may refer to a blob file
// that garbage collection then removes, so a restore must not bring that entry back.

// minCleanup is the least that a round examines, in bytes.
const minCleanup = 1 << 20

// expiryCursor is the table ID and the key group at which a scan continues. TTL cleanup has one,
// and so has a [Survey], which measures the live entries.
type expiryCursor struct{ table, group int }

// cleanup is one round. It writes one SSTable of deletions for each database that needs one.
type cleanup struct {
	flusher *Flusher
	frozen  *memtable.Frozen
	// path returns where the SSTable of a database goes.
	path func(database int) string
	// tables are the SSTables created so far, and moves their index updates, by database.
	tables map[int]*sstable.Writer
	moves  map[int][]blob.Move
}

// DeleteExpired does a round of TTL cleanup, and ingests the deletions. frozen.ExpiredBefore tells
// which entries of each table have expired. DeleteExpired does not update the blob index, so call
// it only after Flush, which clears that index.
func (f *Flusher) DeleteExpired(ctx context.Context, frozen *memtable.Frozen) error {
	path := f.ingestPath()
	of := func(database int) string { return fmt.Sprint(path, database) }
	written, err := f.writeExpired(ctx, frozen, of)
	for i := range written {
		err = errors.Join(err, f.ingest(ctx, f.set.dbs[i], of(i)))
	}
	return err
}

// writeExpired writes the deletions of one round. Its result has the index updates of each database
// for which it wrote an SSTable. If frozen has a newer version of a deleted entry, memory keeps
// that version until the database has it.
func (f *Flusher) writeExpired(
	ctx context.Context, frozen *memtable.Frozen, path func(database int) string,
) (map[int][]blob.Move, error) {
	c := cleanup{f, frozen, path, map[int]*sstable.Writer{}, map[int][]blob.Move{}}
	err := c.run(ctx, &f.expiry)
	for _, w := range c.tables {
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		for i := range c.tables {
			err = errors.Join(err, diskio.Remove(path(i)))
		}
		return nil, fmt.Errorf("deleting expired state: %w", err)
	}
	return c.moves, nil
}

// run examines whole key groups from the cursor on, and advances the cursor. It stops when it has
// seen the bytes of one round, or at the end of the last table. It skips tables without a TTL.
func (c *cleanup) run(ctx context.Context, at *expiryCursor) (err error) {
	config := &c.flusher.set.config
	for left := max(config.CleanupBytes, minCleanup); left > 0 && err == nil; at.group++ {
		if at.group == config.Groups {
			at.group = 0
			at.table++
		}
		if at.table >= len(c.frozen.TableNames()) {
			*at = expiryCursor{} // for the next round: an SSTable needs its keys in order
			break
		}
		table := uint32(at.table)               //nolint:gosec // tables are few
		if c.frozen.ExpiredBefore(table) == 0 { // the table has no TTL
			at.group = config.Groups - 1 // on to the next table
			continue
		}
		var seen int64
		seen, err = c.group(ctx, table, record.KeyGroup(at.group)) //nolint:gosec // key groups are few
		left -= seen
	}
	return err
}

// group writes a deletion for each expired entry in one key group of a table. It returns the bytes
// that it has examined, including the values in blob files.
func (c *cleanup) group(ctx context.Context, table uint32, group record.KeyGroup) (seen int64, err error) {
	i := c.flusher.set.indexOf(group)
	d := c.flusher.set.dbs[i]
	err = d.scan(layout.AppendPrefix(nil, table, group), layout.UpperBound(table, group), func(key, entry []byte) error {
		expired, size, err := d.blobs.Expired(key, entry, c.frozen.ExpiredBefore(table))
		seen += int64(len(key)+len(entry)) + size
		if err != nil || !expired {
			return errors.Join(err, ctx.Err())
		}
		w := c.tables[i]
		if w == nil {
			if w, err = c.flusher.createSSTable(c.path(i), d); err != nil {
				return err
			}
			// The key in moves tells the caller that this database has an SSTable, even without
			// moves.
			c.tables[i], c.moves[i] = w, nil
		}
		if d.separated[table] {
			c.moves[i] = append(c.moves[i], d.blobs.Deleted(key))
		}
		return w.Delete(key)
	})
	return seen, err
}
