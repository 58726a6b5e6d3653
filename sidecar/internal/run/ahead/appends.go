package ahead

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/topology"
)

// The replay of a rebuild drops its results for an append topic, which has them already. weir verify
// compares them with that topic instead; see package appended. This file passes them on.

// Expect takes the results for an append topic, and keeps none of their memory. Record.Source is an
// index in sources. Several subtasks may call it at once.
type Expect func(sources []topology.Source, records []record.Record) error

// showAppends makes a round produce all results of the topics in Options.Appends.
func (r *Replay) showAppends(at *restore.Point) {
	isCompared := func(topic string) bool { return r.opts.Appends[topic] != nil }
	r.outputs.appends, r.outputs.sources = r.opts.Appends, at.Plan.Sources
	at.Repair.Silent = slices.DeleteFunc(slices.Clone(at.Repair.Silent), isCompared)
	at.Repair.Horizons = maps.Clone(at.Repair.Horizons)
	for topic := range r.opts.Appends {
		delete(at.Repair.Horizons, topic)
	}
}

// skipToFloor moves the start of each stream past records whose times are before Options.Floor.
func (r *Replay) skipToFloor(ctx context.Context, at *restore.Point) error {
	at.GroupOffsets = slices.Clone(at.GroupOffsets)
	for _, s := range at.Plan.Sources {
		if s.Table || s.Topic == "" {
			continue
		}
		// Kafka finds records by their timestamps, which an event time can exceed.
		floor, ends := r.opts.Floor, at.Ends[s.Name]
		if s.Time.IsEventTime() {
			floor = floor.Add(-s.Time.Ahead)
		}
		var partitions []kafka.TopicPartition
		for p := range int32(len(ends)) {
			partitions = append(partitions, kafka.TopicPartition{Topic: s.Topic, Partition: p})
		}
		found, err := r.env.Kafka.ListOffsets(ctx, partitions, max(floor.UnixMilli(), 0), kafka.ReadUncommitted)
		if err != nil {
			return fmt.Errorf("source %s: find where the replay begins: %w", s.Name, err)
		}

		for i := range at.GroupOffsets {
			p := &at.GroupOffsets[i]
			if p.Source != s.Name || int(p.Partition) >= len(ends) {
				continue
			}
			first := ends[p.Partition]
			if recent := found[partitions[p.Partition]]; recent >= 0 {
				first = min(first, recent)
			}
			if first > p.Offset {
				p.Offset, p.LeaderEpoch = first, -1
			}
		}
	}
	at.Repair.Starts = at.StartPositions()
	return nil
}
