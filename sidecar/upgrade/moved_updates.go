package upgrade

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// Keys also move without new partitions, as when a producer gets another partitioner. A replay puts the
// changes of a key in order by their timestamps. But an update from which Debezium has left out a large
// value needs an earlier row of its key, and the replay may read that later. Only the records show such
// a key, so a rollback looks for one in its input.

// maxPartialUpdates limits the keys that the search follows. Each takes about 20 bytes. With more, it
// assumes that one of them has moved.
const maxPartialUpdates = 4 << 20

var errMovedUpdate = errors.New("the key of an update without its large value has moved")

// previewMovedUpdates adds a risk for each Debezium topic whose replayed input has such a key. It needs
// r.Inputs.
func (r *Rollback) previewMovedUpdates(ctx context.Context) error {
	byTopic := map[string][]Input{}
	for _, in := range r.Inputs {
		if !in.Gone && in.From < in.To && !r.job.isStream(in) && r.job.isFromDebezium(in) {
			byTopic[in.Topic] = append(byTopic[in.Topic], in)
		}
	}
	// The same consent covers any further loss of history.
	hasRisk := slices.ContainsFunc(r.Risks, func(risk Risk) bool { return risk.Kind == repair.LostHistory })
	maps.DeleteFunc(byTopic, func(_ string, replayed []Input) bool { return len(replayed) < 2 })
	if len(byTopic) == 0 || hasRisk {
		return nil
	}

	client, err := scan.Open(ctx, r.job.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		switch err := checkPartialUpdates(ctx, client, topic, byTopic[topic]); {
		case errors.Is(err, errMovedUpdate):
			r.Risks = append(r.Risks, Risk{Kind: repair.LostHistory, Text: "keys of topic " + topic + " have moved to " +
				"other partitions since the savepoint, so the replay can read an update without its large (TOAST) " +
				"value too early; the update is then lost or stops the job"})
		case err != nil:
			return fmt.Errorf("checking topic %s for moved keys: %w", topic, err)
		}
	}
	return nil
}

// checkPartialUpdates returns errMovedUpdate if the replayed parts of a topic have an update without its
// large value, and another record of that key in another partition.
func checkPartialUpdates(ctx context.Context, client *scan.Client, topic string, replayed []Input) error {
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return err
	}
	spans, seed, partitionOf := replayedSpans(t.Spans, replayed), maphash.MakeSeed(), map[uint64]int32{}
	err = client.Each(ctx, t, spans, func(r *scan.Record) error {
		if envelope.ContainsPlaceholder(r.Value) {
			partitionOf[maphash.Bytes(seed, r.Key)] = r.Partition
		}
		if len(partitionOf) > maxPartialUpdates {
			return errMovedUpdate
		}
		return nil
	})
	if err != nil || len(partitionOf) == 0 {
		return err
	}

	return client.Each(ctx, t, spans, func(r *scan.Record) error {
		if partition, found := partitionOf[maphash.Bytes(seed, r.Key)]; found && partition != r.Partition {
			return errMovedUpdate
		}
		return nil
	})
}
