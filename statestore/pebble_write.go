package statestore

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// entryWriter writes entries for a database in the order of their keys: into sorted tables, and larger values into a file beside them.
type entryWriter struct {
	// begin begins the sorted table for entries of a kind, tables are those that were begun.
	begin  func(layerKind) (*sstable.Writer, error)
	tables [layerKinds]*sstable.Writer
	values valueWriter
	// survivors come in between.
	survivors survivors
	// apart are the tables of the state that have all their values in that file, in a sorted table of their own; nil for none.
	apart map[uint32]bool
	// moves are where the values of those are now.
	moves []move
	// tallies count the entries of each table of the state.
	tallies map[uint32]*tally
	// frozen is the snapshot. Entries of its tables with a TTL keep their stamp in the blob reference.
	frozen *memtable.Frozen
	stored []byte // scratch
}

// tally counts entries, and those with a large value.
type tally struct{ all, large int }

func newEntryWriter(files *valueFiles, create func(path string) (vfs.File, error), begin func(layerKind) (*sstable.Writer, error)) *entryWriter {
	return &entryWriter{begin: begin, values: valueWriter{files: files, create: create}, tallies: map[uint32]*tally{}}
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
	if err := w.survive(key); err != nil {
		return err
	}
	count := w.tallies[layout.TableOf(key)]
	if count == nil {
		count = new(tally)
		w.tallies[layout.TableOf(key)] = count
	}
	count.all++
	if len(value) >= separateFrom {
		count.large++
	} else if !w.apart[layout.TableOf(key)] {
		w.stored = append(append(w.stored[:0], inlined), value...)
		return w.add(key, w.stored)
	}
	at, err := w.values.write(key, value)
	if w.stamped(key) {
		at.stamp = layout.StampIn(value)
	}
	return w.refer(key, at, err)
}

// stamped says whether the entries of the table of a key expire.
func (w *entryWriter) stamped(key []byte) bool {
	return w.frozen.ExpiredBefore(layout.TableOf(key)) != 0
}

func (w *entryWriter) add(key, entry []byte) error {
	table, err := w.table(key)
	if err != nil {
		return err
	}
	return table.Set(key, entry)
}

// refer adds an entry for a value that was written.
func (w *entryWriter) refer(key []byte, at reference, err error) error {
	if err != nil {
		return err
	}
	w.move(key, placeOf(at.at, at.size))
	w.stored = at.append(w.stored[:0])
	return w.add(key, w.stored)
}

// move notes the new place of a key.
func (w *entryWriter) move(key []byte, place uint64) {
	if w.apart[layout.TableOf(key)] {
		w.moves = append(w.moves, w.values.files.places.moveOf(key, place))
	}
}

// Delete adds the deletion of a key.
func (w *entryWriter) Delete(key []byte) error {
	if err := w.survive(key); err != nil {
		return err
	}
	w.move(key, nowhere)
	table, err := w.table(key)
	if err != nil {
		return err
	}
	return table.Delete(key)
}

// survive adds the survivors up to a key, but for that of the key itself, which is replaced. With nil it adds all that are left.
func (w *entryWriter) survive(to []byte) error {
	for {
		next := w.survivors.first()
		if next == nil || to != nil && bytes.Compare(next.key, to) > 0 {
			return nil
		}
		if !bytes.Equal(next.key, to) {
			at, err := w.values.add(next.stored)
			if err == nil && w.stamped(next.key) {
				at.stamp, err = next.stamp()
			}
			if err = w.refer(next.key, at, err); err != nil {
				return err
			}
		}
		if err := next.advance(); err != nil {
			return err
		}
	}
}

// close ends the files, of which there is one at least, and hands that of the values to the database.
func (w *entryWriter) close(err error) error {
	if err == nil {
		err = w.survive(nil)
	}
	if err == nil && w.tables[largeLayer] == nil {
		_, err = w.tableFor(mixedLayer)
	}
	err = errors.Join(err, w.survivors.close())
	for _, table := range w.tables {
		if table != nil {
			err = errors.Join(err, table.Close())
		}
	}
	return w.values.close(err)
}

// valueWriter writes a file of values. There is none before the first value.
type valueWriter struct {
	files  *valueFiles
	create func(path string) (vfs.File, error)
	file   vfs.File
	number uint64
	at     uint64
	stored []byte // scratch
	packer
	// written is the file once it is complete.
	written *valueFile
	// samples are the places of the values that have every so many-th byte, see valueSamples; due is the next such byte.
	samples []uint64
	due     uint64
	every   uint64
}

// write adds a value.
func (w *valueWriter) write(key, value []byte) (reference, error) {
	w.stored = slices.Grow(w.appendValue(w.stored[:0], key, value), valueUnit)
	return w.add(w.stored)
}

// add adds a value as it is stored. What lies behind it up to the next place is overwritten.
func (w *valueWriter) add(stored []byte) (reference, error) {
	if w.file == nil {
		w.files.last++
		w.number, w.every = w.files.last, valueUnit
		var err error
		if w.file, err = w.create(w.files.path(w.number)); err != nil {
			return reference{}, err
		}
	}
	r := reference{file: w.number, at: w.at, size: uint64(len(stored))}
	stored = append(stored, make([]byte, padded(len(stored))-len(stored))...)
	w.sample(uint64(len(stored)))
	w.at += uint64(len(stored))
	_, err := w.file.Write(stored)
	return r, err
}

// sample notes the place of the next value, of a size, once for each of the chosen bytes that it has: a large value counts for more. Whenever there are twice as
// many as wanted, every second one goes.
func (w *valueWriter) sample(size uint64) {
	for ; w.due < w.at+size; w.due += w.every {
		if len(w.samples) == 2*valueSamples {
			for i := range valueSamples {
				w.samples[i] = w.samples[2*i]
			}
			w.samples = w.samples[:valueSamples]
			w.every *= 2
		}
		w.samples = append(w.samples, w.at)
	}
}

// close ends the file, or removes it where something went wrong before.
func (w *valueWriter) close(err error) error {
	if w.file == nil {
		return err
	}
	if err == nil {
		_, err = w.file.Write(appendSamples(nil, w.samples))
	}
	if err = errors.Join(err, w.file.Close()); err == nil {
		w.written, err = w.files.add(w.number)
	}
	if err != nil {
		return errors.Join(err, diskio.Remove(w.files.path(w.number)))
	}
	return nil
}
