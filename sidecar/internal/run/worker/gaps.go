package worker

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/tombstones"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// gapGuard decides what a gap in a compacted input means.
//
// A table needs only the last record of each key, so it can miss only a tombstone, and only if it is
// behind for longer than delete.retention.ms. The job then stops, or reports damage if that setting is
// unknown. A stream needs each record, so any gap in what was written since its first start is damage.
// But the gap may have held only aborted records, and no command could bring others back, so a stream
// goes on. A table in a temporal join needs each record too, so both rules apply to it. A stream whose
// readers keep only the last record of each key has damage only where a table would stop.
type gapGuard struct {
	settings *settings.Settings
	plan     *topology.Plan
	deploy   *control.Deploy
	losses   *losses
	topics   *tombstones.Watcher
	// keyed tells for each source whether it is a stream whose readers need only the last records.
	keyed []bool
	// unknown limits the rate of the warning about settings that cannot be read.
	unknown seldom.Log
	// acknowledged is the last checkpoint for which a local subtask has reported its marks.
	acknowledged atomic.Int64
}

func newGapGuard(dep *Deployment) *gapGuard {
	var topics []string
	keyed := make([]bool, len(dep.plan.Sources))
	for i, s := range dep.plan.Sources {
		keyed[i] = !s.Table && topology.NeedsOnlyLastRecords(dep.env.Settings.Graph, subscription.SourceOf(s.Name))
		if s.Topic != "" { // a pattern may have no match
			topics = append(topics, s.Topic)
		}
	}
	slices.Sort(topics)
	return &gapGuard{
		settings: dep.env.Settings, plan: dep.plan, deploy: &dep.deploy, losses: &dep.losses,
		topics: tombstones.NewWatcher(dep.env.Kafka, slices.Compact(topics)), keyed: keyed,
	}
}

// check implements consumer.Options.Compacted.
func (g *gapGuard) check(gap consumer.Gap) error {
	s := &g.plan.Sources[gap.At.Source]
	lacksRecords := (!s.Table || s.ReadAsOf) && !gap.Initial && !gap.MayBeUnused
	if gap.Since.IsZero() || !lacksRecords && !g.needsTombstones(int(gap.At.Source)) || g.isCompared(s) {
		return nil
	}
	config, err := g.topics.Of(s.Topic)
	switch {
	case err != nil || tombstones.IsKnown(config) && !tombstones.IsCompacted(config):
		return err
	case s.Table:
		if err := g.checkTable(s, gap, config); err != nil {
			return err
		}
	case g.keyed[gap.At.Source] && tombstones.IsKnown(config):
		lacksRecords = tombstones.MayHaveExpired(config, gap.Since)
	}
	if lacksRecords {
		g.report(s, damage.Input, "source %s may lack records, because compaction has removed unread offsets of topic %s")
	}
	return nil
}

// needsTombstones reports whether delete.retention.ms decides about the gaps of a source.
func (g *gapGuard) needsTombstones(source int) bool {
	return g.plan.Sources[source].Table || g.keyed[source]
}

// isCompared reports whether a rebuild compares the replayed rows of a table with those of the job.
// That finds each row whose tombstone the replay has missed.
func (g *gapGuard) isCompared(s *topology.Source) bool {
	if !g.deploy.Repair.In(checkpoint.Replaying) {
		return false
	}
	_, found := g.deploy.Repair.JobRows[subscription.SourceOf(s.Name)]
	return found
}

func (g *gapGuard) checkTable(s *topology.Source, gap consumer.Gap, config kafka.Settings) error {
	const text = "table %s may have rows that were deleted, because compaction has removed unread offsets of topic %s"
	isLate := tombstones.MayHaveExpired(config, gap.Since)
	if !tombstones.IsKnown(config) {
		// The first read of a compacted topic always has gaps, so those count only by Kafka's default.
		if !gap.MayBeUnused && (isLate || !gap.Initial) {
			g.report(s, damage.Deletes, text+", and the job cannot tell how long that keeps its tombstones")
			g.unknown.Warn(g.settings.Logger, "the job cannot tell whether a topic has lost tombstones", "topic", s.Topic,
				"because", g.topics.WhyUnknown())
		}
		return nil
	}
	if !isLate {
		return nil
	}

	expired := &tombstones.ExpiredError{
		Table: subscription.SourceOf(s.Name), Topic: s.Topic, Partition: gap.At.Partition, Offset: gap.Offset,
		Since: gap.Since, Latest: g.deploy.Marks.Latest(s.Name, s.Topic),
		CanReload: repair.AllowsReload(g.settings, s) && !tombstones.MayBeTrimmed(config),
	}
	// A new table has no stored rows before its first checkpoint. Each start would begin it anew, and
	// stop again.
	isNew := expired.Latest.IsZero() && g.acknowledged.Load() == 0
	if !isNew && !expired.IsAccepted(g.settings.AcceptLoss) {
		return expired
	}
	g.report(s, damage.Deletes, text+" after its "+tombstones.RetentionKey)
	return nil
}

// report notes damage. format takes the source and its topic. The text names no offset, so that all
// gaps of a topic are one incident.
func (g *gapGuard) report(s *topology.Source, kind damage.Kind, format string) {
	name := subscription.SourceOf(s.Name)
	entry := damage.Entry{Kind: kind, Source: name, Text: fmt.Sprintf(format, name, s.Topic)}
	g.losses.put(fmt.Sprintf("%v gaps of %s", kind, s.Name), entry)
}

// marksOf returns the marks for the positions in a report. Unless it needs tombstones, a source needs
// one only until it has read what its topic had at the first start.
func (g *gapGuard) marksOf(c *consumer.Consumer, r *task.Report) (marks readmark.List) {
	g.acknowledged.Store(int64(r.Checkpoint))
	for _, p := range r.Positions {
		source := plans.SourceIndex(g.plan, p.Source)
		m := c.Mark(record.SourcePartition{Source: int32(source), Partition: p.Partition}, p.Offset)
		if g.needsTombstones(source) || m.Since.IsZero() || m.FirstEnd+m.From > 0 {
			marks = append(marks, m)
		}
	}
	return marks
}

// run keeps the settings of the topics, and the stored marks, current until ctx ends. endIdleness
// asks for a checkpoint after the given one.
func (g *gapGuard) run(ctx context.Context, endIdleness func(context.Context, record.CheckpointID) error) error {
	var running errgroup.Group
	running.Go(func() error {
		g.topics.Run(ctx, cmp.Or(g.settings.Discovery, consumer.DefaultDiscovery))
		return nil
	})
	running.Go(func() error { return g.refreshMarks(ctx, endIdleness) })
	return running.Wait()
}

// markRefreshes is the number of checkpoints that an idle job takes within delete.retention.ms.
const markRefreshes = 10

// refreshMarks ends the idleness of a job whose tables keep their tombstones only briefly. After a
// crash, the job would otherwise seem to have been behind for the whole time without checkpoints.
func (g *gapGuard) refreshMarks(
	ctx context.Context, endIdleness func(context.Context, record.CheckpointID) error,
) error {
	usual := g.settings.Checkpoint.IdleInterval
	for g.deploy.ReportIdle {
		wait := min(usual, g.shortestRetention()/markRefreshes)
		if sleep.For(ctx, max(wait, g.settings.Checkpoint.Interval)) != nil {
			break
		}
		if wait == usual {
			continue
		}
		if err := endIdleness(ctx, record.CheckpointID(g.acknowledged.Load())); err != nil {
			return err
		}
	}
	return nil //nolint:nilerr // the end of ctx is no failure
}

// shortestRetention returns the least time for which a compacted input keeps the tombstones that the job needs.
func (g *gapGuard) shortestRetention() time.Duration {
	shortest := time.Duration(math.MaxInt64)
	for i := range g.plan.Sources {
		s := &g.plan.Sources[i]
		if !g.needsTombstones(i) || s.Topic == "" {
			continue
		}
		config, _ := g.topics.Of(s.Topic) // an error means that the attempt has ended
		if retention := tombstones.Retention(config); retention != nil {
			shortest = min(shortest, *retention)
		}
	}
	return shortest
}
