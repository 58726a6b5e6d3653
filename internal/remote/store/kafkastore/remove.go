package kafkastore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/record"
)

// Remove implements checkpoint.Store.
func (s *Store) Remove(ctx context.Context, name string) error {
	return s.RemoveAll(ctx, []string{name})
}

// RemoveAll removes many files, in no particular order. Their removals share requests.
func (s *Store) RemoveAll(ctx context.Context, names []string) error {
	var entries [firstChunkPartition][]*entry
	for _, name := range names {
		var found []*entry
		err := s.lookUp(ctx, name, Deciding, func(x *index) { found = slices.Clone(x.byName[name]) })
		if err != nil {
			return err
		}
		partition := partitionOf(name)
		entries[partition] = append(entries[partition], found...)
	}

	for partition := range int32(firstChunkPartition) {
		if err := s.removeEntries(ctx, partition, entries[partition]); err != nil {
			return err
		}
	}
	return nil
}

// removeEntries removes the entries first and their chunks afterwards, so that no file ever exists
// without its content (rule 6). In partition 1 a removal is a tombstone. In partition 0 it is a value
// that never expires, because a replica that missed a tombstone would bring the file back.
func (s *Store) removeEntries(ctx context.Context, partition int32, entries []*entry) error {
	removals := make([]record.Record, len(entries))
	for i, e := range entries {
		removals[i].Key = e.key[:]
		if partition == sharedPartition {
			removals[i].Value = []byte(removedValue)
		}
	}
	if err := s.appendRepeatable(ctx, partition, removals...); err != nil {
		return err
	}
	return s.removeChunks(ctx, entries...)
}

// removeChunks writes a tombstone for each chunk of the entries.
func (s *Store) removeChunks(ctx context.Context, entries ...*entry) error {
	tombstones := map[int32][]record.Record{}
	for _, e := range entries {
		for i := range e.offsets {
			tombstones[e.partition] = append(tombstones[e.partition], record.Record{Key: chunkKey(e.upload, i)})
		}
	}

	for partition, records := range tombstones {
		if err := s.appendRepeatable(ctx, partition, records...); err != nil {
			return err
		}
	}
	return nil
}

// removalsPerBatch keeps a batch of removals smaller than a chunk.
const removalsPerBatch = 4096

// appendRepeatable writes records whose duplicates do no harm, so that it can retry: removals, and
// the bookkeeping records that the function marker makes.
func (s *Store) appendRepeatable(ctx context.Context, partition int32, records ...record.Record) error {
	for batch := range slices.Chunk(records, removalsPerBatch) {
		err := retry(ctx, func() (err error) {
			if partition < firstChunkPartition {
				_, err = s.views[partition].append(ctx, batch...)
			} else {
				_, err = s.log.append(ctx, partition, batch...)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
