package inserts

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// insteadOfAction has the advice for each action of ON CONFLICT that a sink cannot apply.
var insteadOfAction = map[string]string{
	syntax.DoNothing: "for the first row, add QUALIFY ROW_NUMBER() OVER (PARTITION BY key ORDER BY time) = 1 " +
		"and remove the clause, which still overwrites a row that the topic had before the job, or before its TTL ended",
	"ERROR": "to find such keys, use GROUP BY with HAVING COUNT(*) > 1",
}

// checkOnConflict reports whether writing r to t does what action asks for. A sink keeps the latest of
// the rows that share a key, which is DO DEDUPLICATE. All actions agree if no rows can share one.
// DO UPDATE has its own checks, in update.go.
func checkOnConflict(
	b *clause.Builder, action syntax.Name, t *tabledef.Table, r *relation.Relation, assigned []relation.Column,
) bool {
	switch {
	case action.Text != "" && t.HasOwnSQL():
		b.Errorf(action.Pos, "the statement of %s decides what a conflict does; remove the clause", t.Name)
		return false
	case action.Text == "", action.Text == syntax.DoUpdate, asksToKeepRows(action, t) && onlyAddsRows(r):
	case action.Text == syntax.DoNothing && r.Updating && overwritesOthers(t):
		refuseOverwriting(b, action, t)
		return false
	case !t.Upsert:
		b.Errorf(action.Pos, "ON CONFLICT needs a table with a PRIMARY KEY, and %s appends every row; remove the clause",
			t.Name)
		return false
	case action.Text != syntax.Deduplicate && canConflict(t, r, assigned):
		b.Unsupported(action.Pos, "ON CONFLICT DO "+action.Text+" for this query",
			"write DO DEDUPLICATE if the keys are unique, or to keep the latest row; "+insteadOfAction[action.Text])
		return false
	}
	return true
}

// KeepsRows reports whether s leaves the existing rows of t alone, and only inserts those of r.
func KeepsRows(s *syntax.Insert, t *tabledef.Table, r *relation.Relation) bool {
	return asksToKeepRows(s.OnConflict, t) && onlyAddsRows(r)
}

// onlyAddsRows reports whether r is a stream, or the distinct rows of one. Those form a table, but
// no later record changes a row.
func onlyAddsRows(r *relation.Relation) bool {
	for ; r.Updating; r = r.Query.Input {
		if r.Query == nil || r.Query.Group != nil && !r.Query.Group.OnlyKeys {
			return false
		}
	}
	return true
}

// asksToKeepRows reports whether action asks a database to leave the existing rows of t alone.
func asksToKeepRows(action syntax.Name, t *tabledef.Table) bool {
	return action.Text == syntax.DoNothing && t.Destination != nil && t.Destination.Connector == connector.JDBC
}

// overwritesOthers reports whether the rows of t go on to a database or to Iceberg, where they may
// meet rows that the job has not written. A topic does so through options such as weir.postgres.url.
func overwritesOthers(t *tabledef.Table) bool {
	return t.Destination != nil || slices.ContainsFunc(t.Sink, func(s connector.Setting) bool {
		return connector.IsDatabase(s.Path[0]) || s.Path[0] == connector.Iceberg
	})
}

// refuseOverwriting reports that ON CONFLICT DO NOTHING cannot hold for t. A sink cannot tell its own
// rows from those of others, so it could either apply no update, or would overwrite them all.
func refuseOverwriting(b *clause.Builder, action syntax.Name, t *tabledef.Table) {
	rows := "insert rows that do not change, such as those of a window, or of a stream without aggregates"
	if !asksToKeepRows(action, t) {
		rows = "use the connector jdbc, and " + rows
	}
	b.Unsupported(action.Pos, "ON CONFLICT DO NOTHING for a query whose rows change",
		"to leave the existing rows of "+t.Name+" alone, "+rows+"; to overwrite and delete them, write DO DEDUPLICATE")
}

// canConflict reports whether two rows of r may have the same key in t.
func canConflict(t *tabledef.Table, r *relation.Relation, assigned []relation.Column) bool {
	return !r.Updating || slices.ContainsFunc(t.KeyIndexes, t.RoundsInKey) || !keysDiffer(t, r, assigned)
}
