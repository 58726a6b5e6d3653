package lsm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// At a checkpoint, the changed entries are written as SSTables, which are both uploaded and given
// to Pebble. This file writes them (Write), and makes Pebble take them over (Ingest). doc.go
// explains separated tables and pending SSTables.

// sstableKind says what an SSTable of a Batch holds. The SSTables of one checkpoint are ingested in
// this order. Their names must sort in the same order, because a restore (DB.ingestRestored)
// ingests them by name.
type sstableKind int

const (
	deletions sstableKind = iota // deletions of expired entries
	separated                    // changes to separated tables
	mixed                        // changes to the other tables
	sstableKinds
)

// SSTable names a file that Weir wrote for Pebble to ingest. Both names are paths as in a handle.
type SSTable struct {
	// File is the name under which it was written.
	File string
	// PebbleFile is the name that Pebble gave to it. It is empty while the SSTable is pending.
	PebbleFile string
}

// Batch is the SSTables that Write has written for one checkpoint. They are written once, and serve
// both Pebble and the checkpoint store.
type Batch struct {
	frozen     *memtable.Frozen
	checkpoint record.CheckpointID
	dir        string
	files      []batchFile
}

// batchFile is one SSTable of a Batch.
type batchFile struct {
	SSTable
	// database is the index of the database that ingests the SSTable.
	database int
	kind     sstableKind
	// done is true once it is ingested or pending. A retry must not ingest it again, which would
	// undo later changes.
	done bool
	// moves are the updates of the blob index for the keys of the SSTable. They point into the blob
	// file in the field values, which is nil if all moves are deletions.
	moves  []blob.Move
	values *blob.File
}

// SSTables returns the files in the order of ingestion.
func (b *Batch) SSTables() []SSTable {
	list := make([]SSTable, len(b.files))
	for i, file := range b.files {
		list[i] = file.SSTable
	}
	return list
}

// name returns the path in a handle of the batch's SSTable of one kind for a database.
func (b *Batch) name(database int, kind sstableKind) string {
	infix := [...]string{deletions: "-deleted", separated: layout.SeparatedInfix, mixed: ""}[kind]
	return path.Join(layout.DatabaseDir(database), fmt.Sprintf("%08d%s%s", b.checkpoint, infix, layout.IngestedSuffix))
}

func (b *Batch) path(database int, kind sstableKind) string {
	return filepath.Join(b.dir, b.name(database, kind))
}

func (b *Batch) add(database int, kind sstableKind, moves []blob.Move, values *blob.File) {
	b.files = append(b.files, batchFile{
		SSTable: SSTable{File: b.name(database, kind)}, database: database, kind: kind, moves: moves, values: values,
	})
}

// Write writes the entries of frozen into dir, as the SSTables of checkpoint n, and links all blob
// files there. It also does a round of TTL cleanup and of blob garbage collection. After an error
// it removes its blob files, since the disk may be full and a retry writes them again.
func (f *Flusher) Write(
	ctx context.Context, frozen *memtable.Frozen, n record.CheckpointID, dir string,
) (*Batch, error) {
	// A checkpoint may be waiting for these files, so compactions that can wait slow down
	// meanwhile.
	urgent := &f.set.config.Shared.turns.urgent
	urgent.Add(1)
	defer urgent.Add(-1)
	// last has the highest blob file number of each database, to which an error rolls back.
	var last []uint64
	for _, d := range f.set.dbs {
		last = append(last, d.blobs.Last())
	}
	b := &Batch{frozen: frozen, checkpoint: n, dir: dir}
	err := f.write(ctx, b)
	if err == nil {
		f.advanceCleaning()
		return b, nil
	}
	for i, d := range f.set.dbs {
		err = errors.Join(err, d.blobs.Rollback(last[i], filepath.Join(dir, layout.DatabaseDir(i))))
	}
	return nil, err
}

// write adds the SSTables to b: first the deletions of expired entries, and then the changes to
// each database. Of several databases, one is skipped if b.frozen has none of its key groups. None
// is skipped during a cleaning, the series of flushes that removes dead data (cleaning.go), because
// writeChanges also does the blob garbage collection.
func (f *Flusher) write(ctx context.Context, b *Batch) error {
	for i, d := range f.set.dbs {
		if err := os.MkdirAll(filepath.Join(b.dir, layout.DatabaseDir(i)), 0o755); err != nil {
			return err
		}
		if err := f.trim(ctx, d); err != nil {
			return err
		}
		if err := f.classifyTables(ctx, d); err != nil {
			return err
		}
		d.compactions.patient.Store(f.compactionsCanWait(d))
	}
	written, err := f.writeExpired(ctx, b.frozen, func(database int) string { return b.path(database, deletions) })
	if err != nil {
		return err
	}
	for database, moves := range written {
		b.add(database, deletions, moves, nil)
	}
	for i, d := range f.set.dbs {
		if b.frozen.Covers(f.set.servedBy(d)) || len(f.set.dbs) == 1 || f.Cleaning() {
			if err := f.writeChanges(ctx, b, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeChanges writes the SSTables with the changes to one database. They also get new references
// for the live values that garbage collection moves. It then links the database's blob files into
// the directory of b.
func (f *Flusher) writeChanges(ctx context.Context, b *Batch, database int) error {
	d := f.set.dbs[database]
	live, err := f.pickForGC(d)
	if err != nil {
		return err
	}
	w := f.newEntryWriter(d, b.frozen, func(kind sstableKind) (*sstable.Writer, error) {
		return f.beginSSTable(b.path(database, kind), d, b.frozen.TableNames(), 0)
	})
	w.live, w.separated = live, d.separated
	if err := w.writeAll(ctx, f.set.servedBy(d)); err != nil {
		return errors.Join(err, diskio.Remove(b.path(database, separated)), diskio.Remove(b.path(database, mixed)))
	}
	if w.tables[separated] != nil {
		b.add(database, separated, w.moves, w.values.File())
	}
	if w.tables[mixed] != nil {
		b.add(database, mixed, nil, nil)
	}
	d.tallies = w.tallies
	return d.blobs.LinkTo(filepath.Join(b.dir, layout.DatabaseDir(database)))
}

// Ingest makes the entries of a batch visible to lookups in the databases. It then marks them as
// flushed, so that they may be evicted from memory. The files of the batch stay in place. A retry
// continues where the last call failed.
func (f *Flusher) Ingest(ctx context.Context, b *Batch) error {
	for i := range b.files {
		file := &b.files[i]
		if file.done {
			continue
		}
		pending, err := f.postpone(ctx, b, file)
		if err == nil && !pending {
			err = f.ingestNow(ctx, b, file)
		}
		if err != nil {
			return err
		}
		file.done = true
	}
	for _, d := range f.set.dbs {
		if err := d.blobs.DropCollected(); err != nil {
			return err
		}
	}
	b.frozen.MarkFlushed()
	return nil
}

// ingestNow makes Pebble ingest one SSTable of b, through a hard link, and records Pebble's name
// for it. An SSTable of separated tables bypasses the blob index here. So the older, pending
// SSTables are ingested first, and the index is cleared.
func (f *Flusher) ingestNow(ctx context.Context, b *Batch, file *batchFile) (err error) {
	d, link := f.set.dbs[file.database], f.ingestPath()
	if file.kind == separated {
		if err := f.dropIndex(ctx, d); err != nil {
			return err
		}
	}
	if err := os.Link(filepath.Join(b.dir, file.File), link); err != nil {
		return err
	}
	if file.kind == deletions {
		err = f.ingest(ctx, d, link)
	} else {
		err = f.ingestChanges(ctx, d, link, len(b.frozen.TableNames()))
	}
	if err != nil {
		return err
	}
	file.SSTable = d.lastIngested(file.File)
	if file.kind == deletions {
		d.blobs.UpdateIndex(file.moves, nil)
	}
	return nil
}

// lastIngested returns both names of file, which the database has just ingested.
func (d *DB) lastIngested(file string) SSTable {
	return SSTable{File: file, PebbleFile: path.Join(path.Dir(file), d.ingested)}
}
