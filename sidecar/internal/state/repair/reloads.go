package repair

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/reload"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// A reload reads the topic of a table from the point at which the table has begun again; see package
// reload. For the queries, that is like a compaction which has also removed the stale rows. This file
// gives a replay those starts, and keeps them for later rebuilds.

// ReloadsOf returns the starts of the tables that were reloaded up to a checkpoint.
func ReloadsOf(m *checkpoint.Manifest) tablestart.Set {
	if m.Written == nil {
		return nil
	}
	return m.Written.TableStarts
}

// AllowsReload reports whether a job with these settings can ever reload a source.
func AllowsReload(s *settings.Settings, source *topology.Source) bool {
	return AllowsRebuild(s) && !needsEachRecord(source)
}

// TableInputs describes the topics of the table sources. g is the pipeline that decodes their values.
func (j *Job) TableInputs(ctx context.Context, g *topology.Graph) (list []reload.Input, _ error) {
	lost, err := j.lostTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, s := range j.Sources {
		if !s.Table || s.Topic == "" {
			continue
		}
		node := inputs.Node(g, s.Name)
		in := reload.Input{
			Table: node.Name, Topic: s.Topic, SkipsErrors: node.OnError.Policy != topology.Fail,
			Lost: slices.Contains(lost, node.Name), Reloaded: ReloadsOf(j.Last),
		}
		in.MissedDeletes = slices.ContainsFunc(j.Last.Damage, func(e damage.Entry) bool {
			return e.Kind == damage.Deletes && e.Source == node.Name
		})
		in.Values, in.HasEvents = node.ChangeEvents()
		list = append(list, in)
	}
	return list, nil
}

// CheckReaders adds an obstacle to f if a query may need more of the table than its current rows.
func (j *Job) CheckReaders(f *reload.Finding) {
	isReadAsOf := func(s topology.Source) bool { return subscription.SourceOf(s.Name) == f.Table && s.ReadAsOf }
	switch e := j.edit(); {
	case slices.ContainsFunc(j.Sources, isReadAsOf):
		f.Forbid("a temporal join needs the earlier versions of its rows, so only tombstones can delete rows")
	case f.Obstacle == "" && e.keepsOptions(f.Table) && !e.canUseRows(f.Table):
		f.Obstacle = "a query may need its earlier changes"
	}
}

// tableStarts returns the starts for the replay of a request: its own, and those of earlier reloads.
func (j *Job) tableStarts(request *checkpoint.Rebuild) tablestart.Set {
	all := tablestart.Set{}
	maps.Copy(all, ReloadsOf(j.Last))
	for topic, start := range request.Reloads {
		start.After = j.Last.Checkpoint
		all[topic] = start
	}
	return all
}

// startsAtReload reports whether a replay has all that it needs of a table source from the start of
// a reload on. It then notes those offsets in l. isReloaded is true if the source has such a start.
func (j *Job) startsAtReload(
	ctx context.Context, s *topology.Source, all tablestart.Set, l *losses,
) (isReloaded, isWhole bool, _ error) {
	if _, found := all[s.Topic]; !found || !s.Table {
		return false, false, nil
	}
	t, err := j.Kafka.Topic(ctx, s.Topic)
	if err != nil {
		return false, false, err
	}
	start, found := all.Of(s.Topic, t.ID)
	if !found {
		return false, false, nil
	}
	if needsEachRecord(s) {
		l.add(s.Name, record.EndOfTime, "table %s was reloaded", subscription.SourceOf(s.Name))
	}

	partitions := partitionsOf(s.Topic, len(s.Owner))
	first, err := j.Kafka.StartOffsets(ctx, partitions, inputs.StartOf(StartOf(s.Start)))
	if err != nil {
		return true, false, err
	}
	var offsets []int64
	for _, p := range partitions {
		if first[p] > start.Offset(p.Partition) {
			return true, false, nil
		}
		offsets = append(offsets, start.Offset(p.Partition))
	}
	l.starts[s.Name] = offsets
	return true, true, nil
}

// reloads reports whether a request reloads a source of the pipeline.
func (j *Job) reloads(request *checkpoint.Rebuild, table string) bool {
	return slices.ContainsFunc(j.Sources, func(s topology.Source) bool {
		_, found := request.Reloads[s.Topic]
		return found && s.Table && subscription.SourceOf(s.Name) == table
	})
}

// TableStarts returns the starts of the reloaded tables for a new attempt. began is nil unless the
// attempt begins a repair. A savepoint from before a reload has the stale rows, and so undoes it.
func (j *Job) TableStarts(began *Beginning) tablestart.Set {
	all, used := tablestart.Set{}, ReloadsOf(j.Last)
	if began != nil && began.From == nil {
		used = began.TableStarts
	}
	for _, s := range j.Sources {
		start, found := used[s.Topic]
		isUndone := began != nil && began.From != nil && began.From.Checkpoint <= start.After &&
			!topology.Division{Topics: began.Kept}.Unused(j.Settings.Graph.Blueprint())[subscription.SourceOf(s.Name)]
		if found && s.Table && !isUndone {
			all[s.Topic] = start
		}
	}
	return all
}

// isReloadedBy reports whether the replay with the checkpoint m is a reload of a table.
func (j *Job) isReloadedBy(m *checkpoint.Manifest, table string) bool {
	return slices.ContainsFunc(positionsOfTable(m.Repair.Cut, table), func(p record.Position) bool {
		return ReloadsOf(m)[p.Topic].After > ReloadsOf(j.Last)[p.Topic].After
	})
}

// MoveToStarts moves the first positions of the table sources forward to the starts of their reloads.
// b may be nil.
func (b *Beginning) MoveToStarts(g *topology.Graph, positions []record.Position) {
	if b == nil {
		return
	}
	for i, p := range positions {
		if start, found := b.TableStarts.Of(p.Topic, p.TopicID); found && inputs.Node(g, p.Source).Shape.Table {
			positions[i].Offset = max(p.Offset, start.Offset(p.Partition))
		}
	}
}

// LeavesOut reports whether the repair reads the table of a record only from a later point on.
func (b *Beginning) LeavesOut(g *topology.Graph, p *record.Position) bool {
	start, found := b.TableStarts[p.Topic]
	isEarlier := start.TopicID.Replaces(p.TopicID) || p.Offset < start.Offset(p.Partition)
	node := inputs.Node(g, p.Source)
	return found && isEarlier && node != nil && node.Shape.Table && b.rereads(g, node.Name)
}

// ReloadsAfter reports whether the repair reads the table of a record from the start of a reload that
// was requested after that record was written.
func (b *Beginning) ReloadsAfter(g *topology.Graph, p *record.Position) bool {
	start, found := b.TableStarts[p.Topic]
	wasSeen := start.TopicID.Replaces(p.TopicID) ||
		int(p.Partition) < len(start.Seen) && p.Offset < start.Seen[p.Partition]
	node := inputs.Node(g, p.Source)
	return found && wasSeen && node != nil && b.rereads(g, node.Name)
}
