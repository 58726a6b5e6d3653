package lsm

import (
	"context"
	"math"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Expired entries and replaced values leave the disk only as a side effect of flushes, a little
// with each. This file lets a store ask for a whole pass over its dead data, and chooses the blob
// files whose live values a flush moves.

// cleaning is a series of flushes that removes dead data. It has two phases. In the first, the
// flushes delete expired entries, until TTL cleanup has visited all tables once. In the second,
// they collect blob files: they copy the live values out of a file and delete it. In the opposite
// order they would also copy values that have expired.
type cleaning struct {
	// expiring is true until TTL cleanup has been through all tables.
	expiring bool
	// collections is the number of flushes that remain in the second phase.
	collections int
}

// BeginCleaning makes the next calls of Write remove the dead data, each a limited part.
func (f *Flusher) BeginCleaning() {
	f.expiry = expiryCursor{}
	f.cleaning = cleaning{expiring: true}
}

// Cleaning reports whether the work of BeginCleaning needs more calls of Write.
func (f *Flusher) Cleaning() bool { return f.cleaning != cleaning{} }

// advanceCleaning counts a successful Write. TTL cleanup has been through all tables when its
// cursor is back at the start. The flushes that collect blob files begin then.
func (f *Flusher) advanceCleaning() {
	switch {
	case f.cleaning.collections > 0:
		f.cleaning.collections--
	case f.cleaning.expiring && f.expiry == expiryCursor{}:
		files := len(f.set.BlobFiles())
		// Allow one flush for every two files. A flush can collect two files if only a third of
		// their bytes are live.
		f.cleaning = cleaning{collections: (files + 1) / 2}
	}
}

// pickForGC selects the blob files whose live values the next SSTable of d will rewrite.
func (f *Flusher) pickForGC(d *DB) (blob.LiveValues, error) {
	// Finding the live values takes a lookup for each. While lookups are slow, as after a restart,
	// that could delay the checkpoint by a minute. While a cleaning is still deleting expired
	// entries, their values would be copied in vain.
	if d.settling() || f.cleaning.expiring {
		d.blobs.SkipGC()
		return blob.LiveValues{}, nil
	}
	return d.blobs.PickForGC(d.db, blob.FilesPerSSTable*f.set.config.SSTableLimit, f.Cleaning())
}

// IngestPending makes all databases ingest their pending SSTables.
func (f *Flusher) IngestPending(ctx context.Context) error {
	for _, d := range f.set.dbs {
		if err := f.ingestPending(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// Compact makes Pebble merge all levels of each database, which drops deleted and replaced entries.
// Any goroutine may call it. It must have returned before Close.
func (s *Set) Compact(ctx context.Context) error {
	// The range from the first metadata key to end covers all keys.
	end := layout.AppendPrefix(nil, math.MaxInt32, 0)
	for _, d := range s.dbs {
		if err := d.db.Compact(ctx, aboutKey(aboutFormat), end, false); err != nil {
			return err
		}
	}
	return nil
}
