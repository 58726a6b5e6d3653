package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar/internal/run/ahead"
)

// Clients differ in how they partition keys. A record that somebody writes to an upsert topic by hand
// can therefore land in another partition than the job's rows of that key. This file calls it a stray.
// A replay compares each partition by itself, and so misses it. But a reader applies it to the row, if
// it reads the stray last. So a stray row, and a row with a stray tombstone, differ under a doubt.

// maxStrays limits the strays that are followed in one topic.
const maxStrays = 100_000

// strays has the last record of each key in each partition in which that key does not belong.
type strays map[string]map[int32]*scan.Record

// addStrays adds the keys with strays to the differences of a topic at the checkpoint last.
func (r *Rebuild) addStrays(ctx context.Context, d *Difference, last *checkpoint.Manifest) error {
	width := len(last.Written.Topic(d.Topic).Ends)
	if !slices.Contains(r.shared, d.Topic) || width == 0 {
		return nil
	}
	client, err := scan.Open(ctx, r.job.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	t, err := client.Describe(ctx, d.Topic)
	if err != nil {
		return err
	}
	sink := r.job.Settings.Graph.SinkOf(d.Topic)
	isHome := func(next *scan.Record) bool {
		home, known := sink.PartitionOf(next.Key, width)
		return next.Key == nil || !known || home == next.Partition
	}

	// The job's producer IDs are known only for the records that were stable before its checkpoint.
	found := strays{}
	err = client.Each(ctx, t, r.stable[d.Topic], func(next *scan.Record) error {
		if !isHome(next) && !slices.Contains(producersOf(last), next.ProducerID) {
			found.add(next)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		return err
	}
	if len(found) == maxStrays {
		d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("only %d keys with records in wrong partitions were checked",
			maxStrays))
	}

	rows := map[string]*scan.Record{}
	err = client.Each(ctx, t, t.Spans, func(next *scan.Record) error {
		if found[string(next.Key)] != nil && isHome(next) {
			rows[string(next.Key)] = sample(next, len(rows))
		}
		return nil
	})
	found.report(d, rows)
	return err
}

func (s strays) add(r *scan.Record) {
	key := string(r.Key)
	if s[key] == nil && len(s) < maxStrays {
		s[key] = map[int32]*scan.Record{}
	}
	if s[key] != nil {
		s[key][r.Partition] = sample(r, len(s))
	}
}

// wholeSamples is the number of keys up to which records are kept whole, for examples.
const wholeSamples = 100

// sample returns a copy of r. If too many are kept, it only tells whether r is a tombstone.
func sample(r *scan.Record, kept int) *scan.Record {
	if kept > wholeSamples {
		return &scan.Record{Value: bytes.Clone(r.Value[:0])}
	}

	whole := &scan.Record{Partition: r.Partition, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		whole.Headers = append(whole.Headers, scan.Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return whole
}

// report counts each stray row as extra, and each row with a stray tombstone as missing. rows has the
// last record of each key in its own partition.
func (s strays) report(d *Difference, rows map[string]*scan.Record) {
	var extra, missing int64
	note := func(count *int64, former, correction *scan.Record) {
		*count++
		if *count <= verification.ExamplesPerFault && former.Key != nil && correction.Key != nil {
			d.Examples = append(d.Examples, ahead.Example{Former: former, Correction: correction})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s)) {
		var tombstone *scan.Record
		for _, partition := range slices.Sorted(maps.Keys(s[key])) {
			if stray := s[key][partition]; stray.Value == nil {
				tombstone = stray
			} else {
				note(&extra, stray, &scan.Record{Key: stray.Key, Headers: stray.Headers})
			}
		}
		if row := rows[key]; tombstone != nil && row != nil && row.Value != nil {
			note(&missing, tombstone, row)
		}
	}

	d.Deleted += extra
	d.Added += missing
	doubt := func(count int64, f verification.Fault, because string) {
		if count > 0 {
			d.Doubts = append(d.Doubts, verification.Doubt{Because: because, Faults: []verification.Fault{f}, Rows: count})
		}
	}
	doubt(extra, verification.Extra, "another producer has written rows to partitions in which their keys do not "+
		"belong, so a reader may have them or not; no rebuild changes those partitions")
	doubt(missing, verification.Missing, "another producer has written tombstones to other partitions than those of "+
		"their rows, so a reader may have deleted these rows; it gets each back with the next result of its key, and "+
		"compaction removes the tombstones after delete.retention.ms")
}
