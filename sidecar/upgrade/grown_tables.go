package upgrade

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// Keys move when a topic gains partitions, so a replay can read the later changes of a key before
// the earlier ones. A rebuild finds out afterwards whether that has done harm, by comparing its
// tables with the job's. A rollback cannot stop after its replay, so it asks for consent beforehand.

// previewGrowth adds a risk for each replayed Debezium table whose topic has gained partitions since
// the savepoint. It needs r.Inputs.
func (r *Rollback) previewGrowth(ctx context.Context) error {
	const harm = "the replay can read an update before its row; if Debezium has left a large (TOAST) value out of " +
		"that update, the update is lost or stops the job"

	var checked []string
	for _, in := range r.Inputs {
		s := inputs.Node(r.job.Settings.Graph, in.Source)
		if !s.Shape.Table || !s.FromDebezium() || in.From >= in.To || slices.Contains(checked, in.Source) {
			continue
		}
		checked = append(checked, in.Source)

		grown, err := r.hasGrown(ctx, in)
		if err != nil {
			return fmt.Errorf("reading the partitions of topic %s: %w", in.Topic, err)
		}
		if grown {
			text := "topic " + in.Topic + " has gained partitions since the savepoint, so " + harm
			r.Risks = append(r.Risks, Risk{Kind: repair.LostHistory, Text: text})
		}
	}
	return nil
}

// hasGrown reports whether the topic of an input has more partitions than at the savepoint. It asks
// the brokers, because the job may not have found the new partitions yet.
func (r *Rollback) hasGrown(ctx context.Context, in Input) (grown bool, _ error) {
	saved := 0
	for _, other := range r.Inputs {
		if other.Source == in.Source && !other.added {
			saved++
		}
	}
	err := r.job.withKafka(ctx, func(ctx context.Context, brokers *kafka.Cluster) error {
		partitions, err := partitionsOf(ctx, brokers, in.Topic)
		grown = saved > 0 && len(partitions) > saved
		return err
	})
	return grown, err
}
