package repair

import (
	"context"
	"hash/maphash"
	"strings"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/tablediff"
	"github.com/weirstream/weir/topology"
)

// A replay ends at the job's checkpoint. If a row changes after that, compaction can remove its earlier
// record before the replay has read it. The replayed table then differs from the job's, although nothing
// is wrong. This file tells such a table from one that differs in a key without a later record.

// TableDoubt describes a table whose rows after a replay differ from the job's.
type TableDoubt struct {
	// Keys counts the rows that differ.
	Keys int64
	// Overtaken is true if a compacted topic has a record after the job's checkpoint for each of them.
	Overtaken bool
}

// maxDifferingKeys limits a keySet. Each key takes about 20 bytes.
const maxDifferingKeys = 1 << 20

// keySet has the hashes of keys.
type keySet struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
	// isPartial is true once a key has found no room.
	isPartial bool
}

func newKeySet() *keySet { return &keySet{seed: maphash.MakeSeed(), hashes: map[uint64]struct{}{}} }

func (s *keySet) add(key []byte) {
	s.isPartial = len(s.hashes) == maxDifferingKeys
	if !s.isPartial {
		s.hashes[maphash.Bytes(s.seed, key)] = struct{}{}
	}
}

func (s *keySet) remove(key []byte) { delete(s.hashes, maphash.Bytes(s.seed, key)) }

// doubtOf describes the differences of a table. It uses up keys, which has their keys.
func (j *Job) doubtOf(ctx context.Context, table string, diff tablediff.Diff, keys *keySet) (TableDoubt, error) {
	doubt := TableDoubt{Keys: diff.Missing + diff.Extra + diff.Outdated + diff.Reread}
	if len(keys.hashes) == 0 || keys.isPartial {
		return doubt, nil
	}

	byTopic := map[string][]record.Position{}
	for _, p := range positionsOfTable(j.Last.Positions, table) {
		byTopic[p.Topic] = append(byTopic[p.Topic], p)
	}
	for topic, positions := range byTopic {
		if policy, _ := j.cleanupPolicy(ctx, topic); !strings.Contains(policy, "compact") {
			continue
		}
		if err := j.removeChanged(ctx, table, positions, keys); err != nil {
			return doubt, err
		}
	}
	doubt.Overtaken = len(keys.hashes) == 0
	return doubt, nil
}

// removeChanged takes out of keys those that have a record from the positions on, which are of one topic.
func (j *Job) removeChanged(ctx context.Context, table string, positions []record.Position, keys *keySet) error {
	decoder, err := topology.NewRowKeys(j.Settings.Graph, table)
	if err != nil {
		return err
	}
	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	t, err := client.Describe(ctx, positions[0].Topic)
	if err != nil {
		return err
	}
	spans := make([]scan.Span, len(t.Spans))
	for _, p := range positions {
		if int(p.Partition) < len(spans) {
			all := t.Spans[p.Partition]
			spans[p.Partition] = scan.Span{From: min(max(all.From, p.Offset), all.To), To: all.To}
		}
	}
	return client.Each(ctx, t, spans, func(later *scan.Record) error {
		return decoder.Visit(ctx, RecordOf(later), keys.remove)
	})
}

// RecordOf returns a record of a topic in the form that the steps of a job have. Both share their bytes.
func RecordOf(r *scan.Record) record.Record {
	out := record.Record{
		Key: r.Key, Value: r.Value, Timestamp: r.Timestamp.UnixMilli(), Partition: r.Partition, Offset: r.Offset,
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return out
}
