package inserts

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check/clause"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/tabledef"
)

// insteadOfAction has the advice for each action of ON CONFLICT that no sink applies.
var insteadOfAction = map[string]string{
	"NOTHING": "for the first row, add QUALIFY ROW_NUMBER() OVER (PARTITION BY key ORDER BY time) = 1 " +
		"and remove the clause",
	"ERROR": "to find such keys, use GROUP BY with HAVING COUNT(*) > 1",
}

// checkOnConflict reports whether writing r to t does what action asks for. A sink keeps the latest of
// the rows that share a key, which is DO DEDUPLICATE. All actions agree if no rows can share one.
func checkOnConflict(
	b *clause.Builder, action syntax.Name, t *tabledef.Table, r *relation.Relation, assigned []relation.Column,
) bool {
	switch {
	case action.Text == "":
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

// canConflict reports whether two rows of r may have the same key in t.
func canConflict(t *tabledef.Table, r *relation.Relation, assigned []relation.Column) bool {
	return !r.Updating || slices.ContainsFunc(t.KeyIndexes, t.RoundsInKey) || !keysDiffer(t, r, assigned)
}
