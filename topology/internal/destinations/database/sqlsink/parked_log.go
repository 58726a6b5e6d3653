package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// The database stores only the offsets of parked changes, which are the changes that wait for a
// conflict to end. This file reads their records back from the topic, for a writer that needs the
// parked changes of other partitions: to resolve a cycle, or because a key has moved to its
// partition.

const (
	// maxReadGap is the distance in offsets from which two parked changes are read separately.
	maxReadGap = 10_000
	// maxLookAhead limits the offsets in which a search looks for later changes of the parked keys.
	maxLookAhead = 100_000
)

// parkingPartitions returns the partitions of the sink's topic that have parked changes, which
// weir_offsets marks by a negative value in the column partitions. The result includes topics of
// the same name in other Kafka clusters. Position.Topic is the name as that table stores it, which
// is TOPIC or TOPIC@TOPIC_ID.
func (s *Sink) parkingPartitions(ctx context.Context, c *conn, t *table) ([]record.Position, error) {
	o := offsets{conn: c, of: t.name}
	rows, err := o.query(ctx, `SELECT topic, topic_id, "partition" FROM `+o.name()+o.ofTopic()+
		" AND partitions < 0 ORDER BY 3", s.topic)

	found := make([]record.Position, len(rows))
	for i, r := range rows {
		partition, _ := strconv.ParseInt(r[2], 10, 32) // an integer
		found[i] = record.Position{Topic: r[0], Partition: int32(partition)}
		_ = found[i].TopicID.UnmarshalText([]byte(r[1])) // the writer of the partition reports an invalid one
	}
	return found, err
}

// readParked reads the parked changes of each partition from the topic, and passes them to visit
// until it returns false. partitions come from parkingPartitions. It skips those whose topic ID is
// not that of the sink's present topic, because their records cannot be read from it.
func (s *Sink) readParked(
	ctx context.Context, c *conn, t *table, partitions []record.Position, visit func(offsets, *parkedKeys) bool,
) error {
	if len(partitions) == 0 {
		return nil
	}
	log, err := s.openLog(ctx)
	if err != nil {
		return fmt.Errorf("read parked changes from topic %s: %w", s.topic, err)
	}
	defer log.Close()

	for _, p := range partitions {
		if log.TopicID().Replaces(p.TopicID) {
			continue
		}
		stored, keys := offsets{conn: c, of: t.name, topic: p.Topic}, newParkedKeys(p.Partition)
		at, parked, err := stored.parkedOffsets(ctx, p)
		if err != nil {
			return err
		}
		if err = keys.read(ctx, log, t, parked); err == nil {
			err = keys.lookAhead(ctx, log, t, at.taken, min(log.End(p.Partition), at.taken+maxLookAhead))
		}
		if err != nil {
			return fmt.Errorf("read the parked changes of %s-%d: %w", s.topic, p.Partition, err)
		}
		if !visit(stored, keys) {
			break
		}
	}
	return nil
}

// read adds the records at the sorted offsets that the topic still has. Offsets that are close to
// each other share one read.
func (p *parkedKeys) read(ctx context.Context, log sqltable.Log, t *table, offsets []int64) error {
	var scratch batch
	for rest := offsets; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n]-rest[n-1] < maxReadGap {
			n++
		}
		err := log.Read(ctx, p.partition, rest[0], rest[n-1]+1, func(r *record.Record) {
			p.restore(t, &scratch, offsets, r)
		})
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// lookAhead reads the records in [from, to), which the writer has not taken yet. It sets isOutdated
// for each parked key that has such a record, because that record will replace the parked change.
// For a key that is not parked, k has no changes, and put stores nothing.
func (p *parkedKeys) lookAhead(ctx context.Context, log sqltable.Log, t *table, from, to int64) error {
	if from >= to {
		return nil
	}
	var scratch batch
	return log.Read(ctx, p.partition, from, to, func(r *record.Record) {
		row, _ := scratch.rowOf(t, r.Key)
		k := p.byRow[row]
		k.row, k.isOutdated = row, true
		p.put(k)
	})
}

// restore adds a record of the topic if it is among the sorted offsets.
func (p *parkedKeys) restore(t *table, scratch *batch, offsets []int64, r *record.Record) {
	if _, isParked := slices.BinarySearch(offsets, r.Offset); isParked {
		row, _ := scratch.rowOf(t, r.Key)
		p.put(p.of(row).followedBy(t, r))
	}
}
