package kafkastore

import (
	"bytes"
	"context"
	"math"
	"time"

	"github.com/weirstream/weir/record"
)

// An upload writes the chunks of a file first, and then the entry that lists them. If the process
// dies in between, no entry refers to those chunks, and compaction would keep them forever. A sweep
// finds such chunks, and deletes them with tombstones.

// sweepAge is the time between two sweeps, and the age of the chunks that a sweep deletes.
const sweepAge = 24 * time.Hour

// sweep is what one sweep knows of the entries.
type sweep struct {
	// uploads has the IDs of the uploads that an entry names. Their chunks are live.
	uploads map[id]bool
	// offsets has the offsets of live chunks by partition.
	offsets [Partitions]map[int64]bool
	// void has a tombstone for each entry in partition 0 that does not count (rule 3).
	void []record.Record
	// before is the brokers' time minus sweepAge, in Unix milliseconds. A later record is young: it
	// may belong to an upload that is still running.
	before int64
	// last is the time of the previous sweep by any process.
	last int64
}

// Sweep implements checkpoint.Store (rule 8). A chunk does not tell its file's name, so Sweep covers
// the whole topic and not only folder. It goes by the brokers' clocks and ignores the caller's time.
// It looks for chunks at most once a day.
func (s *Store) Sweep(ctx context.Context, folder string, _ time.Time) error {
	if err := s.begin(ctx, folder); err != nil {
		return err
	}
	if err := s.topic.Load().refusal(); err != nil {
		return err
	}

	if err := s.rollSegments(ctx); err != nil {
		return err
	}

	w := &sweep{uploads: map[id]bool{}, before: math.MaxInt64}
	for partition := range w.offsets {
		w.offsets[partition] = map[int64]bool{}
	}
	for _, v := range s.views {
		if err := s.read(ctx, v.partition, current, Deciding, w.add); err != nil {
			return err
		}
	}
	// Some process has swept within the last sweepAge.
	if w.last > w.before {
		return nil
	}

	for partition := int32(firstChunkPartition); partition < Partitions; partition++ {
		if err := s.sweepChunks(ctx, w, partition); err != nil {
			return err
		}
	}
	// A void entry has lost the race for its offset. Unlike other entries of partition 0, it can be
	// removed with a tombstone, because a replica that misses the tombstone brings no file back.
	if err := s.appendRepeatable(ctx, sharedPartition, w.void...); err != nil {
		return err
	}
	return s.appendRepeatable(ctx, ownedPartition, marker(sweptKey))
}

// rollSegments writes to each chunk partition. Kafka closes an old segment only at a write, and
// tombstones in the active segment free nothing.
func (s *Store) rollSegments(ctx context.Context) error {
	for partition := int32(firstChunkPartition); partition < Partitions; partition++ {
		if err := s.appendRepeatable(ctx, partition, marker(syncKey)); err != nil {
			return err
		}
	}
	return nil
}

// add takes in the entries of one partition. The time of its last sync record, which the read has
// just written, serves as the brokers' clock.
func (w *sweep) add(x *index) {
	w.before = min(w.before, x.synced-sweepAge.Milliseconds())
	w.last = max(w.last, x.swept)
	for _, e := range x.byKey {
		w.uploads[e.upload] = true
		for _, offset := range e.offsets {
			w.offsets[e.partition][offset] = true
		}
	}
	for key := range x.void {
		w.void = append(w.void, record.Record{Key: key[:]})
	}
}

// sweepChunks reads the offsets between the live chunks of a partition, up to the first young record.
func (s *Store) sweepChunks(ctx context.Context, w *sweep, partition int32) error {
	for offset := int64(0); ; {
		for w.offsets[partition][offset] {
			offset++
		}

		p, err := s.fetchFrom(ctx, partition, offset, chunkSize)
		if err != nil || p.next == offset {
			return err
		}

		tombstones, young := w.abandoned(p.records)
		if err := s.appendRepeatable(ctx, partition, tombstones...); err != nil || young {
			return err
		}
		offset = p.next
	}
}

// abandoned returns a tombstone for each old chunk without an entry. It stops at a young record.
func (w *sweep) abandoned(records []record.Record) (tombstones []record.Record, young bool) {
	for i := range records {
		r := &records[i]
		if r.Timestamp >= w.before {
			return tombstones, true
		}
		// The record is a chunk and not a tombstone, and the upload ID that begins its key has no
		// entry.
		if len(r.Key) == chunkKeySize && r.Value != nil && !w.uploads[id(r.Key)] {
			tombstones = append(tombstones, record.Record{Key: bytes.Clone(r.Key)})
		}
	}
	return tombstones, false
}
