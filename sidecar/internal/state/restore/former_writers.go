package restore

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
)

// Suppose that an edit removes an upsert topic while a row for key K still waits in the state, and
// that another job now writes that topic. If the other job has written K, its row is newer, and the
// waiting row must not overwrite it. This file prevents that in two steps.
//
// During the restore, visitLater reads the records that the topic has received since the state was
// stored, so that the waiting rows which they replace are left out. Before the commit, CheckOrder
// reads the records since the restore. It fails the attempt if another producer has written one of
// the same keys, and the next attempt then compares again.

// locate sets o.left to the end offsets that the topic had at the restored checkpoint m, and
// o.isTable to whether the topic holds upserts. A checkpoint has those offsets only if the job uses
// transactions and the pipeline declares upserts. If it has none, a compacted topic is taken to
// hold upserts.
func (o *formerOutput) locate(ctx context.Context, cluster *kafka.Cluster, m *checkpoint.Manifest) error {
	o.left, o.leftAt = m.Written.Topic(o.was.Topic).Ends, m.Created
	o.isTable = o.isTable || o.left != nil
	if o.isTable {
		return nil
	}

	const policy = "cleanup.policy"
	all, err := cluster.TopicSettings(ctx, []string{o.was.Topic}, policy)
	o.isTable = strings.Contains(all[o.was.Topic][policy], "compact")
	return err
}

// replacesUpTo decides which waiting rows with the key of r are outdated by r, a record in the
// topic. It returns the latest timestamp that such a row can have.
//
// A record of this job replaces the rows up to its own timestamp. For a record of another producer
// there are two cases. If o.left has the partition's end offset at the checkpoint, visitLater reads
// from there, so the record is newer than all waiting rows. Otherwise only its timestamp can tell.
// The record then replaces the rows with an earlier timestamp, or none if the timestamp is the
// broker's append time and lies before the checkpoint.
func (o *formerOutput) replacesUpTo(r *scan.Record) int64 {
	hasAppendTime := r.Attrs.TimestampType() > 0
	switch {
	case slices.Contains(o.producers, r.ProducerID): // the job writes each key in the order of time
		return r.Timestamp.UnixMilli()
	case int(r.Partition) < len(o.left):
		return math.MaxInt64
	case hasAppendTime && r.Timestamp.Before(o.leftAt):
		return math.MinInt64
	}
	return r.Timestamp.UnixMilli() - 1
}

// offsets returns, for each partition, the first offset at or after the timestamp at, which may
// also be kafka.Latest. The offset is math.MaxInt64 if no record is that late.
func (o *formerOutput) offsets(ctx context.Context, cluster *kafka.Cluster, at int64) ([]int64, error) {
	var partitions []kafka.TopicPartition
	for p := range int32(o.partitions) {
		partitions = append(partitions, kafka.TopicPartition{Topic: o.was.Topic, Partition: p})
	}

	found, err := cluster.ListOffsets(ctx, partitions, at, kafka.ReadUncommitted)
	offsets := make([]int64, len(partitions))
	for p, offset := range found {
		if offset < 0 {
			offset = math.MaxInt64
		}
		offsets[p.Partition] = offset
	}
	return offsets, err
}

// cursor returns a reader of the topic. from and to have an offset for each partition.
func (o *formerOutput) cursor(client *scan.Client, from, to []int64) *scan.Cursor {
	spans := make([]scan.Span, o.partitions)
	for p := range spans {
		spans[p] = scan.Span{From: min(from[p], to[p]), To: to[p]}
	}
	return client.Cursor(&scan.Topic{Name: o.was.Topic, ID: o.was.ID}, spans)
}

// visitLater visits the upserts that the topic has got since the state was stored. It passes each
// to visit with the result of replacesUpTo. oldest is the earliest timestamp of a waiting row.
// Reading begins at that time in a partition for which the checkpoint has no end offset. It stops at
// o.seen, the end offsets during this restore, and waits for open transactions of other writers.
func (o *formerOutput) visitLater(
	ctx context.Context, s *settings.Settings, oldest int64, visit func(*record.Record, int64) error,
) error {
	client, err := scan.Open(ctx, s.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	from, err := o.offsets(ctx, client.Cluster, max(oldest, 0))
	if err != nil {
		return wrapFormer(err, o.was.Topic, o.step)
	}
	copy(from, o.left)

	err = o.cursor(client, from, o.seen).Each(ctx, func(r *scan.Record) error {
		return visit(&record.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp.UnixMilli()}, o.replacesUpTo(r))
	})
	if err != nil {
		return wrapFormer(err, o.was.Topic, o.step)
	}
	return nil
}

// maxOvertaken limits the attempts that may fail with errOvertaken. Such an attempt commits nothing
// to any output, so endless retries would stall the whole job.
const maxOvertaken = 3

var errOvertaken = errors.New("another writer has just written one of their keys, so the next attempt compares again")

// CheckOrder fails if committing this attempt's transaction could overwrite a row that another
// writer has added since the restore. The parameter own identifies that transaction. The brokers
// must have acknowledged all its writes, because CheckOrder reads them back from the topics.
func (f FormerOutputs) CheckOrder(ctx context.Context, s *settings.Settings, own record.Identity) error {
	for topic, o := range f {
		if !o.isTable {
			continue
		}
		scratch, err := statedir.NewScratch(s)
		if err != nil {
			return err
		}

		writes := spill.NewSorter(scratch.Path(""))
		if err = o.collectWrites(ctx, s, own, writes); err == nil {
			err = checkWrites(writes)
		}
		if errors.Is(err, errOvertaken) && o.overtaken.Add(1) >= maxOvertaken {
			err = formerOutputError("another writer keeps writing their keys; pause that writer until this job has started")
		}
		if err := errors.Join(err, scratch.Close()); err != nil {
			return wrapFormer(err, topic, o.step)
		}
	}
	return nil
}

// collectWrites adds the key of each record since the restore to writes, which sorts them. Records
// of this attempt's transaction (own) get a suffix, so that they follow those of other producers
// with the same key, and a value that marks them. Offsets cannot tell which record came first,
// because another producer may write the key to another partition.
func (o *formerOutput) collectWrites(
	ctx context.Context, s *settings.Settings, own record.Identity, writes *spill.Sorter,
) error {
	client, err := scan.Open(ctx, s.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()
	ends, err := o.offsets(ctx, client.Cluster, kafka.Latest)
	if err != nil {
		return err
	}

	cursor := o.cursor(client, o.seen, ends)
	cursor.Uncommitted = true
	return cursor.Each(ctx, func(r *scan.Record) error {
		item := spill.Item{Key: sized.Append(nil, r.Key)}
		if r.ProducerID == own.ProducerID {
			item.Key, item.Value = append(item.Key, 1), []byte{1}
		}
		return writes.Add(item)
	})
}

// checkWrites returns errOvertaken if both this attempt and another producer have written a key. It
// relies on the order from collectWrites: the items of other producers have no value, and come
// right before this attempt's items with the same key.
func checkWrites(writes *spill.Sorter) error {
	var foreign []byte
	return writes.Drain(func(item spill.Item) error {
		key, _, _ := sized.Cut(item.Key)
		if len(item.Value) == 0 {
			foreign = key
		} else if foreign != nil && bytes.Equal(key, foreign) {
			return errOvertaken
		}
		return nil
	})
}
