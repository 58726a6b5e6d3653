package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// withOwnKey returns the rows of a top-N under the PRIMARY KEY of t, if that identifies the ranked
// rows instead of their positions. It returns nil for other queries and keys.
func withOwnKey(b *builder, s *syntax.Insert, t *Table, r *Relation, assigned []Column) *Relation {
	var key []Column
	for _, i := range t.key {
		if assigned[i].read != nil {
			key = append(key, assigned[i])
		}
	}
	if !r.Updating || !slices.ContainsFunc(key, func(c Column) bool { return c.fromKey == nil }) {
		return nil
	}
	switch k, candidates := rankedColumns(r, key); {
	case k == nil:
		return nil
	case k.Input.Updating && k.Input.Key.isAmong(candidates):
	case !k.Input.Updating && k.Ties != "": // no column has the position
		b.Warnf(s.Table.Pos, "the rows of a stream have no unique key; "+
			"if ranked rows share a PRIMARY KEY of %s, it gets only one of them", t.Name)
	default:
		return nil
	}
	ranked := regroup(b, r, key)
	result := b.selectAll(ranked, "")
	b.project(result, ranked.Columns)
	return result
}

// rankedColumns follows columns of r back to a top-N, and returns the columns of its input that they
// copy. The rank is nil if anything but WHERE and SELECT lies between.
func rankedColumns(r *Relation, columns []Column) (*Rank, []Column) {
	for ; r.Query != nil && r.Query.Group == nil; r = r.Query.Input {
		columns = slices.DeleteFunc(slices.Clone(r.Query.Input.Columns), func(in Column) bool {
			return !slices.ContainsFunc(columns, func(c Column) bool { return sameText(c.Value, in.read) })
		})
	}
	if r.Rank == nil || r.Rank.Kind != Top {
		return nil, nil
	}
	return r.Rank, slices.DeleteFunc(slices.Clone(r.Rank.Fields), func(in Column) bool {
		return !slices.ContainsFunc(columns, func(c Column) bool { return c.Field == in.Field })
	})
}

// regroup returns the table in under another key. A row that moves leaves one position and enters
// another, in either order. An aggregate counts both changes, where a plain delete could come last.
func regroup(b *builder, in *Relation, key []Column) *Relation {
	var parts []*Expr
	for _, column := range key {
		parts = append(parts, column.read)
	}
	k := &Rank{
		Kind: Last, Input: in, Limit: 1, Fields: sortedByField(in.Columns), Key: b.apply(in.Pos, "ROW", keyParts(parts)...),
	}
	k.TTL = "1ms" // a key leaves with its last final row
	storeVersion(k, b.binder, in.Pos, cast(null(), types.Of(types.Timestamp)), intLiteral(0))
	r := &Relation{Name: in.Name + "-keyed", Pos: in.Pos, Rank: k, Columns: slices.Clone(in.Columns)}
	r.Facts = Facts{Updating: true, Timed: in.Timed, branches: in.branches}
	rankKeys(b, r, &numbering{Order: &syntax.Order{Pos: in.Pos}, number: -1})
	readFromList(r)
	return r
}
