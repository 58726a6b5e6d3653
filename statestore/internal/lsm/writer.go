package lsm

import (
	"cmp"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// entryWriter writes sorted entries for one database: into SSTables, and large values into a blob
// file. It implements memtable.Sink.
type entryWriter struct {
	// begin creates the SSTable of a kind: separated for the keys of separated tables, and mixed for
	// all others. tables has the SSTables created so far.
	begin  func(sstableKind) (*sstable.Writer, error)
	tables [sstableKinds]*sstable.Writer
	files  *blob.Files  // the blob files of the database
	values *blob.Writer // writes the new blob file
	// live are the values that garbage collection moves out of old blob files. They are merged with
	// the new entries in key order.
	live blob.LiveValues
	// separated are the tables whose values all go into the blob file, and whose keys go into an
	// SSTable of their own. moves are the index updates for those keys.
	separated map[uint32]bool
	moves     []blob.Move
	// tallies count the entries of each table.
	tallies map[uint32]*tally
	frozen  *memtable.Frozen
	stored  []byte // scratch
}

// tally counts all entries, and separately those with a large value.
type tally struct{ all, large int }

func (f *Flusher) newEntryWriter(
	d *DB, frozen *memtable.Frozen, begin func(sstableKind) (*sstable.Writer, error),
) *entryWriter {
	return &entryWriter{
		begin: begin, files: d.blobs, values: d.blobs.NewWriter(f.set.Create), tallies: map[uint32]*tally{}, frozen: frozen,
	}
}

// writeAll writes the unflushed entries of the wanted key groups, and closes the files. Once ctx
// is done, it fails after the current key group.
func (w *entryWriter) writeAll(ctx context.Context, wanted func(record.KeyGroup) bool) error {
	err := w.frozen.WriteSorted(w, func(g record.KeyGroup) bool { return ctx.Err() == nil && wanted(g) })
	return w.close(cmp.Or(err, ctx.Err()))
}

// table returns the SSTable for a key.
func (w *entryWriter) table(key []byte) (*sstable.Writer, error) {
	kind := mixed
	if w.separated[layout.TableOf(key)] {
		kind = separated
	}
	return w.tableFor(kind)
}

// tableFor returns the SSTable of a kind, and creates it on first use.
func (w *entryWriter) tableFor(kind sstableKind) (_ *sstable.Writer, err error) {
	if w.tables[kind] == nil {
		w.tables[kind], err = w.begin(kind)
	}
	return w.tables[kind], err
}

// Set adds a value. It goes into the blob file if it is large or its table is separated, and into
// the SSTable otherwise. An SSTable needs its keys in order, so Set first writes the values with
// smaller keys that garbage collection moves.
func (w *entryWriter) Set(key, value []byte) error {
	if err := w.live.Rewrite(key, w.values, w); err != nil {
		return err
	}
	count := w.tallies[layout.TableOf(key)]
	if count == nil {
		count = new(tally)
		w.tallies[layout.TableOf(key)] = count
	}
	count.all++
	if len(value) >= blob.SeparateFrom {
		count.large++
	} else if !w.separated[layout.TableOf(key)] {
		w.stored = blob.AppendInline(w.stored[:0], value)
		return w.add(key, w.stored)
	}
	at, err := w.values.Write(key, value)
	if err != nil {
		return err
	}
	if w.Stamped(key) {
		at.Stamp = layout.StampIn(value)
	}
	return w.Relocated(key, at)
}

// Stamped reports whether the table of key has a TTL. It implements blob.Relocator.
func (w *entryWriter) Stamped(key []byte) bool {
	return w.frozen.ExpiredBefore(layout.TableOf(key)) != 0
}

func (w *entryWriter) add(key, entry []byte) error {
	table, err := w.table(key)
	if err != nil {
		return err
	}
	return table.Set(key, entry)
}

// Relocated adds the entry for a value in the blob file. It implements blob.Relocator.
func (w *entryWriter) Relocated(key []byte, at blob.Reference) error {
	if w.separated[layout.TableOf(key)] {
		w.moves = append(w.moves, w.files.Moved(key, at))
	}
	w.stored = at.Append(w.stored[:0])
	return w.add(key, w.stored)
}

// Delete adds the deletion of a key. Like Set, it first writes the values with smaller keys that
// garbage collection moves.
func (w *entryWriter) Delete(key []byte) error {
	if err := w.live.Rewrite(key, w.values, w); err != nil {
		return err
	}
	if w.separated[layout.TableOf(key)] {
		w.moves = append(w.moves, w.files.Deleted(key))
	}
	table, err := w.table(key)
	if err != nil {
		return err
	}
	return table.Delete(key)
}

// close writes the remaining values that garbage collection moves, completes the files, and
// registers the blob file. If no entry was written, it still creates an SSTable, because the caller
// expects a file to ingest. err is the caller's error so far. If it is not nil, close only closes
// the files, removes the blob file and returns the error.
func (w *entryWriter) close(err error) error {
	if err == nil {
		err = w.live.Rewrite(nil, w.values, w)
	}
	if err == nil && w.tables[separated] == nil {
		_, err = w.tableFor(mixed)
	}
	err = errors.Join(err, w.live.Close())
	for _, table := range w.tables {
		if table != nil {
			err = errors.Join(err, table.Close())
		}
	}
	return w.values.Close(err)
}
