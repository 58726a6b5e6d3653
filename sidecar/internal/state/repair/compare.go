package repair

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/tablerow"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/state/tablediff"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// A topic can seem complete, and still give a replay other rows than the job has got from it:
//
//   - Debezium leaves a large PostgreSQL value out of an update that does not change it, and
//     compaction has removed the only record that had the value. The row is lost.
//   - The topic has gained partitions, and a key was then deleted in its new partition. Compaction
//     has removed that tombstone, but never removes the row in the former partition. The row returns.
//   - The replay starts at a savepoint, and compaction has removed a later tombstone.
//
// So a rebuild compares the replayed tables with the job's, key by key, at the same offsets. A
// difference becomes a doubt, unless it is one that the user runs the rebuild for: the job has
// skipped records or decoded them in another way, and the topic cannot have misled the replay.

// ToCompare returns the value of Repair.JobRows for a replay whose tables are compared at its end.
func ToCompare(tables []string) map[string]int64 {
	entries := map[string]int64{}
	for _, table := range tables {
		entries[table] = 0
	}
	return entries
}

// AwaitsComparison reports whether r is a finished replay whose tables have yet to be compared. r
// may be nil.
func AwaitsComparison(r *checkpoint.Repair) bool {
	return r.In(checkpoint.Replaying) && r.Done && len(r.JobRows) > 0
}

// CompareTables returns the repair of the checkpoint m, whose files are in catalog. If that awaits
// the comparison, CompareTables compares the tables of m with those of j.Last, and puts the first
// one in doubt into Repair.Doubts. details then describes its differences for the user. It quotes
// keys, and so is not stored. CompareTables uses only j.Settings, j.Kafka, j.Last, j.Catalog,
// j.Stale and j.Differing.
func (j *Job) CompareTables(
	ctx context.Context, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (_ *checkpoint.Repair, details string, _ error) {
	if !AwaitsComparison(m.Repair) {
		return m.Repair, "", nil
	}

	r := *m.Repair
	r.JobRows = nil
	replayed := stored.CheckpointEntries(stored.Checkpoint{Manifest: m}, j.Settings, catalog)
	for _, table := range slices.Sorted(maps.Keys(m.Repair.JobRows)) {
		keys := newKeySet()
		diff, err := j.diffTable(ctx, table, replayed, keys)
		if err != nil {
			return nil, "", fmt.Errorf("comparing the replayed table %s with the job's: %w", table, err)
		}
		if j.isReloadedBy(m, table) { // the user has asked to delete the missing rows
			if j.Stale != nil {
				j.Stale[table] = diff.Missing
			}
			diff.Missing = 0
		}
		inDoubt, err := j.isInDoubt(ctx, table, diff, m)
		if err != nil {
			return nil, "", fmt.Errorf("checking the topic of table %s: %w", table, err)
		}
		if inDoubt && j.Differing == nil {
			r.Doubts.Table, r.Doubts.Rows, r.Doubts.JobRows = table, diff.Rows, diff.JobRows
			return &r, diff.String(), nil
		}
		if inDoubt {
			if j.Differing[table], err = j.doubtOf(ctx, table, diff, keys); err != nil {
				return nil, "", fmt.Errorf("reading the newest records of table %s: %w", table, err)
			}
		}
	}
	return &r, "", nil
}

// diffTable compares the rows of a table source in a replay with those in j.Last. It adds the keys that
// differ to keys.
func (j *Job) diffTable(
	ctx context.Context, table string, replayed stored.Entries, keys *keySet,
) (tablediff.Diff, error) {
	scratch, err := statedir.NewScratch(j.Settings)
	if err != nil {
		return tablediff.Diff{}, err
	}
	defer func() { _ = scratch.Close() }() // the next NewScratch deletes any leftovers

	rowsOf := func(e stored.Entries) tablediff.Table {
		return func(visit func(tablerow.Row) error) error { return e.ReadTable(ctx, j.Settings, table, visit) }
	}
	own := stored.CheckpointEntries(stored.Checkpoint{Manifest: j.Last}, j.Settings, j.Catalog)
	return tablediff.Compare(rowsOf(own), rowsOf(replayed), tablediff.Options{
		Dir: scratch.Dir(), SameClock: j.keepsEventTime(table), Counted: keys.add,
	})
}

// isInDoubt reports whether the differences of a table need the user's consent. m is the last
// checkpoint of the replay.
func (j *Job) isInDoubt(ctx context.Context, table string, d tablediff.Diff, m *checkpoint.Manifest) (bool, error) {
	r, losesRows := m.Repair, d.Missing > d.Extra
	// If the user has moved the source to another topic, the records cannot be matched.
	if !shareTopic(positionsOfTable(j.Last.Positions, table), positionsOfTable(r.Cut, table)) {
		return losesRows, nil
	}

	// Other options can give the rows other keys, and a skipped record can be a delete. Both let
	// extra rows take the place of missing ones.
	readsOtherwise := j.decodesOtherwise(table) || hasOtherKeys(j.Last, m, table) || j.hasSkippedOffsets(table)
	mayHaveRejected := inputs.Node(j.Settings.Graph, table).OnError.Policy != topology.Fail
	switch {
	case d.Outdated > 0, losesRows:
		return true, nil
	case !readsOtherwise && (d.Missing > 0 || d.Extra > 0 && !mayHaveRejected):
		return true, nil
	case d.Extra+d.Reread == 0:
		return false, nil
	}
	// The job may have skipped these records, or decoded them wrongly. The replay is then right,
	// provided that it has missed no later record.
	return j.mayMislead(ctx, table, r)
}

// positionsOfTable returns the positions of a source of the pipeline, in all its topics.
func positionsOfTable(all []record.Position, table string) []record.Position {
	return slices.DeleteFunc(slices.Clone(all), func(p record.Position) bool {
		return subscription.SourceOf(p.Source) != table
	})
}

func shareTopic(a, b []record.Position) bool {
	return slices.ContainsFunc(a, func(p record.Position) bool {
		return slices.ContainsFunc(b, func(other record.Position) bool { return other.Topic == p.Topic })
	})
}

// keepsEventTime reports whether a source finds its event time as it did at the last checkpoint, or
// has none in both pipelines.
func (j *Job) keepsEventTime(source string) bool {
	return j.Last.Written.EventTimes[source].From == j.eventTimes()[source].From
}

// keepsOptions reports whether the last checkpoint shows that a table source had the same connector
// options and column types.
func (j *Job) keepsOptions(table string) bool {
	written := j.Last.Written
	return written.HasHistory() && written.History.Tables[table] == short(topology.SourceOptions(j.Settings.Graph, table))
}

// decodesOtherwise reports whether the job has stored rows of a table under other options than the
// new pipeline has.
func (j *Job) decodesOtherwise(table string) bool {
	return !j.keepsOptions(table) || !j.keepsEventTime(table) || slices.Contains(j.Last.Written.History.Mixed, table)
}

// hasOtherKeys reports whether two checkpoints make the keys of a table in different ways. Even with
// the same options, a job may keep the older form of the keys that its stored rows have.
func hasOtherKeys(a, b *checkpoint.Manifest, table string) bool {
	was := stored.TableStep(stored.Checkpoint{Manifest: a}, table)
	is := stored.TableStep(stored.Checkpoint{Manifest: b}, table)
	return was.KeyForm != is.KeyForm || !slices.Equal(was.PrimaryKey, is.PrimaryKey)
}

// hasSkippedOffsets reports whether the job may have left out offsets of a source that a replay
// reads, because of a relative start or a --seek that has moved it forward.
func (j *Job) hasSkippedOffsets(source string) bool {
	start := inputs.Node(j.Settings.Graph, source).Start
	seeks, _ := checkpoint.SeeksIn([]byte(j.Last.Plan)) // the restore reports the error
	return start != StartOf(start) || slices.ContainsFunc(seeks, func(s checkpoint.Seek) bool {
		request, err := seek.Parse(s.Request)
		return err == nil && s.Moves() && s.Skipped > 0 && subscription.SourceOf(request.Source) == source
	})
}
