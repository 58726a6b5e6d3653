package kafkastore

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/record"
)

// refuseForeign fails if a partition of the topic begins with the records of another program. It
// writes nothing. It must run before the check of the topic's settings, whose error advises the user
// to turn compaction on. Compaction would delete the other program's records.
//
// A topic that has the files of a store is accepted, whatever its settings and its other records are.
//
// A topic is fit if its settings and partitions suit a store. If a fit topic begins with a store's
// records in partitions 0 and 1, the chunk partitions are not read.
func (s *Store) refuseForeign(ctx context.Context, topic *topicInfo) error {
	fit := topic.refusal() == nil
	for partition := range int32(topic.partitions) { //nolint:gosec // Kafka has the same type
		records, err := s.firstRecords(ctx, partition)
		if err != nil {
			return err
		}

		i := slices.IndexFunc(records, func(r record.Record) bool { return !isOwn(partition, &r) })
		if i < 0 {
			if fit && partition == ownedPartition && len(records) > 0 {
				return nil // a store need not download a chunk of each partition at every start
			}
			continue
		}

		// There is a foreign record. The topic is accepted all the same if a store already uses it.
		used, err := s.hasEntries(ctx, topic)
		// hasEntries reports damage if the start of the log is gone. In a topic that is not fit, that is
		// just ordinary retention, and no sign of a damaged store.
		if !fit && errors.As(err, new(*damagedError)) {
			err = nil
		}
		if used || err != nil {
			return err
		}
		return refusedf("topic %s holds the data of another application, such as offset %d of partition %d; "+
			"name a topic that does not exist, and Weir creates it", s.name, records[i].Offset, partition)
	}
	return nil
}

// firstRecords returns the first batch of a partition that has records, if there is one.
func (s *Store) firstRecords(ctx context.Context, partition int32) ([]record.Record, error) {
	for offset := int64(0); ; {
		p, err := s.fetchFrom(ctx, partition, offset, oneBatch)
		if err != nil || len(p.records) > 0 || p.next <= offset {
			return p.records, err
		}
		offset = p.next
	}
}

// fetchFrom reads a page of the log from offset on, and retries after errors. If offset is before the
// start of the log, it returns an empty page whose field next is that start.
func (s *Store) fetchFrom(ctx context.Context, partition int32, offset int64, maxBytes int32) (p page, err error) {
	err = retry(ctx, func() (err error) {
		p, err = s.log.fetch(ctx, partition, offset, maxBytes)
		if err == nil && p.outOfRange {
			p.next, err = s.log.start(ctx, partition)
			p.next = max(p.next, offset)
		}
		return err
	})
	return p, err
}

// isOwn reports whether a store could have written r to a partition. That is a sync record or the
// record of a sweep (sweep.go) anywhere, an entry or its removal in an entry partition, or a chunk or
// its tombstone in a chunk partition.
func isOwn(partition int32, r *record.Record) bool {
	switch key := string(r.Key); {
	case key == syncKey, key == sweptKey:
		return string(r.Value) == key
	case partition < firstChunkPartition:
		removal := len(r.Value) == 0 || string(r.Value) == removedValue
		return len(key) == len(id{}) && (removal || bytes.HasPrefix(r.Value, []byte(entryMagic)))
	}
	return partition < Partitions && len(r.Key) == chunkKeySize && (len(r.Value) == 0 || r.Value[0] <= zstdChunk)
}

// hasEntries reports whether the topic has a file of a checkpoint or a savepoint.
func (s *Store) hasEntries(ctx context.Context, topic *topicInfo) (found bool, err error) {
	if topic.partitions < Partitions {
		return false, nil
	}

	// s.topic is set only once the topic is accepted, so this read has a temporary view of its own.
	var unaccepted atomic.Pointer[topicInfo]
	unaccepted.Store(topic)
	v := newView(s.log, ownedPartition, &unaccepted)
	err = retry(ctx, func() error {
		return v.use(ctx, current, false, func(x *index) error {
			found = len(x.byKey) > 0
			return nil
		})
	})
	return found, err
}
