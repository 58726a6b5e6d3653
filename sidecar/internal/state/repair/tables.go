package repair

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// The topic of a table source may no longer have every row, but the job has the rows in its state.
// A rebuild can therefore start with those stored rows instead of reading the topic. If it does
// read the topic, it compares its number of rows with the job's at the end, to detect lost ones.

// canUseRows reports whether a rebuild can take the rows of a table source from the job's state,
// instead of reading its topic. The stored rows must be complete, so no replay or backfill may be
// under way. They must also be the rows that the new pipeline would store, so the source's topic,
// options and event time must be unchanged. Finally, the current rows alone must determine the
// results of all operators that read the table (topology.NeedsOnlyRows).
func (e *edit) canUseRows(source string) bool {
	g, last := e.Settings.Graph, e.Last
	if !last.Written.HasHistory() || last.Written.History.Tables[source] != short(topology.SourceOptions(g, source)) {
		return false
	}
	// The rows are incomplete during a replay or a backfill, and absent if the source has no stored
	// position.
	if last.Repair.In(checkpoint.Replaying) || e.before.Backfill != nil || !inputs.Resuming(g, last.Positions)[source] {
		return false
	}
	if last.Written.EventTimes[source].From != e.eventTimes()[source].From { // it can decide which row a key keeps
		return false
	}

	rows, err := stored.Checkpoint{Manifest: last}.OnlyTables([]string{source})
	if err != nil {
		return false
	}
	list, err := stored.RebuildTransitions(e.Settings, rows)
	return err == nil && topology.NeedsOnlyRows(g, source, list)
}

// chooseTables returns the table sources whose rows a replay from an empty state takes from the
// job's state. l lists the input that the replay lacks. These sources then lack nothing, so they
// are removed from l.
//
// The stored rows may themselves be the mistake that the user wants corrected. That is possible if
// the table's options were changed earlier, or if an unchanged query is to be rebuilt. In those
// cases the replay reads the topic again, provided that it is complete.
func (e *edit) chooseTables(ctx context.Context, request *checkpoint.Rebuild, l *losses) (tables []string, _ error) {
	gone, err := e.goneTopics(ctx)
	if err != nil {
		return nil, err
	}

	// fixesQueries is true if the rebuild is only meant to correct edited queries.
	changes := func(t sinkTopic) bool { return e.changes(t.written.Topic) }
	fixesQueries := len(request.Also) == 0 && slices.ContainsFunc(e.sinkTopics(), changes)
	for _, s := range e.Settings.Graph.Sources {
		if !s.Shape.Table || slices.Contains(gone, s.Name) || !e.canUseRows(s.Name) {
			continue
		}
		_, lacks := l.latest[s.Name]
		// Stored rows are used if the topic lacks some, or if nothing suggests that they are wrong. A
		// mixed table has rows that were decoded under other options.
		if lacks || fixesQueries && !slices.Contains(e.Last.Written.History.Mixed, s.Name) {
			tables = append(tables, s.Name)
			l.remove(s.Name)
		}
	}
	return tables, nil
}

// tablesToCount returns the tables that the replay reads from topics which seem to be complete.
// Their rows are counted, because such a topic can still have lost data. For example, Debezium
// leaves a large PostgreSQL value out of an update that does not change it, and compaction may have
// removed the only record that had the value.
func (j *Job) tablesToCount(plan *Rebuild, request *checkpoint.Rebuild) (tables []string) {
	// There is nothing to compare if the user has accepted any loss, or if the job's own rows are
	// incomplete.
	if slices.Contains(request.Accepted, LostHistory) || j.Last.Repair.In(checkpoint.Replaying) {
		return nil
	}
	g := j.Settings.Graph
	unused := topology.Division{Topics: plan.Kept}.Unused(g.Blueprint())
	decided := slices.Concat(plan.Incomplete, plan.Scope.StoredTables())
	for _, s := range g.Sources {
		// Leave out a table from a file, one that only kept queries use, and one that is known to lack
		// rows or takes them from the job's state.
		if s.Shape.Table && s.File == nil && !unused[s.Name] && !slices.Contains(decided, s.Name) {
			tables = append(tables, s.Name)
		}
	}
	return tables
}

// CountJobRows returns a lower bound for the number of rows that each of the tables has in the
// job's checkpoint m. A change that the job has read but not yet applied may be a deletion, so one
// row is subtracted for each such change.
func CountJobRows(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, m *checkpoint.Manifest, tables []string,
) (map[string]int64, error) {
	c, counts := stored.Checkpoint{Manifest: m}, map[string]int64{}
	for _, table := range tables {
		found, err := stored.CheckpointEntries(c, s, catalog).Count(ctx, s, table+stepname.Rows)
		if err != nil {
			return nil, err
		}
		if rows := found.Rows - found.Waiting - c.InFlightTo(table); rows > 0 {
			counts[table] = rows
		}
	}
	return counts, nil
}

// CompareRows returns the repair of m. If m ends a replay, it counts the rows of the replayed
// tables. The table that falls furthest short of the job's count, if any, goes into Repair.Doubts.
func CompareRows(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (*checkpoint.Repair, error) {
	if !m.Repair.In(checkpoint.Replaying) || !m.Repair.Done || len(m.Repair.JobRows) == 0 {
		return m.Repair, nil
	}

	r := *m.Repair
	entries := stored.CheckpointEntries(stored.Checkpoint{Manifest: m}, s, catalog)
	for _, table := range slices.Sorted(maps.Keys(r.JobRows)) {
		found, err := entries.Count(ctx, s, table+stepname.Rows)
		if err != nil {
			return nil, err
		}
		if d, rows := &r.Doubts, found.Rows+found.Waiting; r.JobRows[table]-rows > d.JobRows-d.Rows {
			d.Table, d.Rows, d.JobRows = table, rows, r.JobRows[table]
		}
	}
	r.JobRows = nil
	return &r, nil
}
