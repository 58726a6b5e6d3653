package lsm

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// Flusher writes frozen memory into the databases of a Set. One goroutine at a time uses it. Every
// method may be called again after an error.
//
// Flush is for a base, a checkpoint that copies the whole database, where only Pebble's own files
// are uploaded. Write and Ingest are for a checkpoint that uploads the ingested SSTables
// themselves.
type Flusher struct {
	set *Set
	// ingested is called when Pebble has ingested a pending SSTable.
	ingested func(SSTable)
	tries    int          // numbers the temporary files
	expiry   expiryCursor // where the next round of TTL cleanup begins
	cleaning cleaning     // the progress since BeginCleaning
}

// NewFlusher returns a Flusher for set. It calls ingested when Pebble ingests an SSTable that
// Ingest had left pending.
func NewFlusher(set *Set, ingested func(SSTable)) *Flusher {
	return &Flusher{set: set, ingested: ingested}
}

// Flush makes each database ingest its pending SSTables, and then one more SSTable with the entries
// of frozen. That is cheaper than writing the entries through Pebble's memtable, and they are on
// disk when Flush returns.
func (f *Flusher) Flush(ctx context.Context, frozen *memtable.Frozen) error {
	for _, d := range f.set.dbs {
		if err := f.flushInto(ctx, d, frozen); err != nil {
			return err
		}
	}
	frozen.MarkFlushed()
	return nil
}

// PrepareCheckpoint makes the databases ready for Set.Checkpoint after frozen was given to Ingest.
// A Pebble checkpoint would miss the pending SSTables, so they are ingested. A database that has
// ingested nothing since it was opened (DB.begun is false) gets an SSTable too. Pebble writes no
// MANIFEST before the first change, so the checkpoint would otherwise have an empty one.
func (f *Flusher) PrepareCheckpoint(ctx context.Context, frozen *memtable.Frozen) error {
	for _, d := range f.set.dbs {
		err := f.ingestPending(ctx, d)
		if err == nil && !d.begun { // no SSTable was written for it since it was opened
			err = f.flushInto(ctx, d, frozen)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// flushInto makes d ingest its pending SSTables, and then one with its share of frozen. That one is
// left out if it would add nothing: frozen has no changes for the key groups of d, and d already
// has its metadata. The metadata is the version of the format (DB.begun) and all table names.
func (f *Flusher) flushInto(ctx context.Context, d *DB, frozen *memtable.Frozen) error {
	if err := f.dropIndex(ctx, d); err != nil {
		return err
	}
	served, names := f.set.servedBy(d), frozen.TableNames()
	if d.begun && !frozen.Covers(served) && d.tables == len(names) {
		return nil
	}
	if err := f.set.CheckSpace(); err != nil {
		return err
	}
	path := f.ingestPath()
	w := f.newEntryWriter(d, frozen, func(sstableKind) (*sstable.Writer, error) {
		return f.beginSSTable(path, d, names, d.tables)
	})
	if err := w.writeAll(ctx, served); err != nil {
		return errors.Join(fmt.Errorf("writing state changes: %w", err), diskio.Remove(path))
	}
	return f.ingestChanges(ctx, d, path, len(names))
}

// ingestPath returns a new name for an SSTable that Pebble is to ingest.
func (f *Flusher) ingestPath() string {
	f.tries++
	return filepath.Join(f.set.config.Dir, fmt.Sprintf("ingest-%d.sst", f.tries))
}

// createSSTable creates an empty SSTable for a database.
func (f *Flusher) createSSTable(path string, d *DB) (*sstable.Writer, error) {
	file, err := f.set.Create(path)
	if err != nil {
		return nil, err
	}
	return sstable.NewWriter(objstorageprovider.NewFileWritable(file), d.write), nil
}

// beginSSTable creates an SSTable that starts with the metadata: the version of the format, and the
// names of those tables whose ID is at least the parameter from.
func (f *Flusher) beginSSTable(path string, d *DB, tables []string, from int) (*sstable.Writer, error) {
	w, err := f.createSSTable(path, d)
	if err != nil {
		return nil, err
	}
	return w, writeAbout(w, f.set.config.Groups, tables, from)
}

// ingestChanges makes the database ingest an SSTable that has metadata for the given number of
// tables. Ingesting the same content twice does no harm.
func (f *Flusher) ingestChanges(ctx context.Context, d *DB, path string, tables int) error {
	if err := f.ingest(ctx, d, path); err != nil {
		return fmt.Errorf("ingesting state changes into Pebble: %w", err)
	}
	d.tables, d.begun = tables, true
	return nil
}

// ingest makes the database ingest an SSTable. The file at path is gone afterwards, also after an
// error.
func (f *Flusher) ingest(ctx context.Context, d *DB, path string) error {
	err := f.trim(ctx, d)
	if err == nil {
		err = recovering(f.set.config.Err, func() error { return d.db.Ingest(context.WithoutCancel(ctx), []string{path}) })
	}
	if err != nil {
		return errors.Join(err, diskio.Remove(path))
	}
	return nil
}

// trim removes the key groups that a database does not serve, before its first ingestion.
// Compactions would otherwise rewrite them again and again.
func (f *Flusher) trim(ctx context.Context, d *DB) error {
	if d.trimmed {
		return nil
	}
	err := recovering(f.set.config.Err, func() error {
		_, err := d.trim(ctx, f.set.config.Groups, d.groups.Has)
		return err
	})
	d.trimmed = err == nil
	return err
}
