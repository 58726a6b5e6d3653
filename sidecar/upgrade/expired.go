package upgrade

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/tombstones"
	"github.com/weirstream/weir/topology"
)

// A job stops at a gap in the compacted topic of a table if it is behind there for longer than the
// topic keeps its tombstones. This file finds such a gap before the roll of an upgrade.

// checkExpired adds a refusal if the job would stop at such a gap.
func (u *Upgrade) checkExpired(ctx context.Context) error {
	expired, err := u.job.findExpired(ctx, u.last)
	if err != nil {
		return fmt.Errorf("looking for gaps in the topics of the tables: %w", err)
	}
	if expired != nil {
		u.refuse(expired)
	}
	return nil
}

// findExpired returns the error with which a start from last would stop at a gap, or nil.
func (j *Job) findExpired(ctx context.Context, last *checkpoint.Manifest) (*tombstones.ExpiredError, error) {
	from := stored.Checkpoint{Manifest: last}
	marks := stored.ReadMarks(from)
	var guarded []int
	for i, p := range last.Positions {
		isStored := p.Offset > 0 && stored.TableStep(from, subscription.SourceOf(p.Source)) != nil
		if isStored && inputs.Continues(j.Settings.Graph, p) {
			guarded = append(guarded, i)
		}
	}
	if len(guarded) == 0 {
		return nil, nil
	}

	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var topics []string
	for _, i := range guarded {
		topics = append(topics, marks[i].Topic)
	}
	slices.Sort(topics)
	// Without the settings of a topic, the job does not stop either.
	configs, _ := client.Cluster.TopicSettings(ctx, slices.Compact(topics), tombstones.PolicyKey, tombstones.RetentionKey)

	for _, i := range guarded {
		m, offset := marks[i], max(last.Positions[i].Offset, marks[i].From)
		config := configs[m.Topic]
		expired := &tombstones.ExpiredError{
			Table: subscription.SourceOf(m.Source), Topic: m.Topic, Partition: m.Partition, Offset: offset, Since: m.Since,
		}
		if !tombstones.IsCompacted(config) || !tombstones.MayHaveExpired(config, m.Since) ||
			expired.IsAccepted(j.Settings.AcceptLoss) {
			continue
		}
		if found, err := hasGapFrom(ctx, client, m, offset); err != nil {
			return nil, err
		} else if found {
			expired.Latest = marks.Latest(m.Source, m.Topic)
			expired.CanReload = !tombstones.MayBeTrimmed(config) && j.canReload(last, m.Source)
			return expired, nil
		}
	}
	return nil, nil
}

// canReload reports whether a source of the plan that continues from last could be reloaded.
func (j *Job) canReload(last *checkpoint.Manifest, source string) bool {
	plan, err := inputs.StoredPlan(&j.Settings, last.Positions, 1, last.Outputs...)
	return err == nil && slices.ContainsFunc(plan.Sources, func(s topology.Source) bool {
		return s.Name == source && repair.AllowsReload(&j.Settings, &s)
	})
}

// hasGapFrom reports whether compaction has removed records from an offset on, in the partition of m.
func hasGapFrom(ctx context.Context, client *scan.Client, m readmark.Mark, offset int64) (bool, error) {
	t, err := client.Describe(ctx, m.Topic)
	if err != nil {
		return false, err
	}
	unread := Input{Partition: m.Partition, From: offset, To: math.MaxInt64}
	return client.FindsCompaction(ctx, t, replayedSpans(t.Spans, []Input{unread}))
}
