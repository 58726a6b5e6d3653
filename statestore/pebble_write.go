package statestore

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// entryWriter writes entries for a database in the order of their keys: into sorted tables, and larger values into a file beside them.
type entryWriter struct {
	// begin begins the sorted table for entries of a kind, tables are those that were begun.
	begin  func(layerKind) (*sstable.Writer, error)
	tables [layerKinds]*sstable.Writer
	files  *blob.Files
	values *blob.Writer
	// survivors come in between.
	survivors blob.LiveValues
	// apart are the tables of the state that have all their values in that file, in a sorted table of their own; nil for none.
	apart map[uint32]bool
	// moves are where the values of those are now.
	moves []blob.Move
	// tallies count the entries of each table of the state.
	tallies map[uint32]*tally
	// frozen is the snapshot. Entries of its tables with a TTL keep their stamp in the blob reference.
	frozen *memtable.Frozen
	stored []byte // scratch
}

// tally counts entries, and those with a large value.
type tally struct{ all, large int }

func newEntryWriter(files *blob.Files, create func(path string) (vfs.File, error), begin func(layerKind) (*sstable.Writer, error)) *entryWriter {
	return &entryWriter{begin: begin, files: files, values: files.NewWriter(create), tallies: map[uint32]*tally{}}
}

// table returns the sorted table for a key.
func (w *entryWriter) table(key []byte) (*sstable.Writer, error) {
	kind := mixedLayer
	if w.apart[layout.TableOf(key)] {
		kind = largeLayer
	}
	return w.tableFor(kind)
}

func (w *entryWriter) tableFor(kind layerKind) (_ *sstable.Writer, err error) {
	if w.tables[kind] == nil {
		w.tables[kind], err = w.begin(kind)
	}
	return w.tables[kind], err
}

// Set adds a value.
func (w *entryWriter) Set(key, value []byte) error {
	if err := w.survivors.Rewrite(key, w.values, w); err != nil {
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
	} else if !w.apart[layout.TableOf(key)] {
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

// Stamped says whether the entries of the table of a key expire.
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
	if w.apart[layout.TableOf(key)] {
		w.moves = append(w.moves, w.files.Moved(key, at))
	}
	w.stored = at.Append(w.stored[:0])
	return w.add(key, w.stored)
}

// Delete adds the deletion of a key.
func (w *entryWriter) Delete(key []byte) error {
	if err := w.survivors.Rewrite(key, w.values, w); err != nil {
		return err
	}
	if w.apart[layout.TableOf(key)] {
		w.moves = append(w.moves, w.files.Deleted(key))
	}
	table, err := w.table(key)
	if err != nil {
		return err
	}
	return table.Delete(key)
}

// close ends the files, of which there is one at least, and hands that of the values to the database.
func (w *entryWriter) close(err error) error {
	if err == nil {
		err = w.survivors.Rewrite(nil, w.values, w)
	}
	if err == nil && w.tables[largeLayer] == nil {
		_, err = w.tableFor(mixedLayer)
	}
	err = errors.Join(err, w.survivors.Close())
	for _, table := range w.tables {
		if table != nil {
			err = errors.Join(err, table.Close())
		}
	}
	return w.values.Close(err)
}
