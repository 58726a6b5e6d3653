package inserts

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// A top-N has the position of a row in its key, and a regular join the identities of both rows.
// Neither is usually the PRIMARY KEY of the target table. This file adds the steps with which
// stored plans give such rows that key. These steps must remain, because the checkpoints of running
// jobs contain their state; see withReleasedKeyStep.

// withOwnKey handles a top-N whose target t identifies a row by the row's own columns, such as an
// order's ID, and not by its position. It returns the rows under that key, and nil for other
// queries and keys. assigned has the column of r for each column of t.
func withOwnKey(
	b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation, assigned []relation.Column,
) *relation.Relation {
	var key []relation.Column
	for _, i := range t.KeyIndexes {
		if assigned[i].Read != nil { // it is nil for a column that the INSERT leaves out
			key = append(key, assigned[i])
		}
	}
	// A stream needs no such step. Neither does a query from whose current key all columns of the
	// PRIMARY KEY can be computed (FromKey).
	if !r.Updating || !slices.ContainsFunc(key, func(c relation.Column) bool { return c.FromKey == nil }) {
		return nil
	}
	// The key must identify the ranked rows, so it must include the key of a ranked table. A stream
	// has no key to compare with, and is accepted with a warning for RANK and DENSE_RANK.
	switch k, candidates := rankedColumns(r, key); {
	case k == nil:
		return nil
	case k.Input.Updating && k.Input.Key.IsAmong(candidates):
	// With RANK and DENSE_RANK, tied rows have the same number, so the user cannot select a column
	// that tells them apart.
	case !k.Input.Updating && k.Ties != "":
		b.Warnf(s.Table.Pos, "the rows of a stream have no unique key; "+
			"if ranked rows share a PRIMARY KEY of %s, it gets only one of them", t.Name)
	default:
		return nil
	}
	ranked := ranks.Regroup(b, r, key)
	result := b.SelectAll(ranked, "")
	b.Project(result, ranked.Columns)
	return result
}

// rankedColumns follows columns of r back to a top-N. It returns that top-N, and the columns of its
// input that they copy. It returns nil if there is no top-N, or if anything but WHERE and SELECT
// lies between it and r.
func rankedColumns(r *relation.Relation, columns []relation.Column) (*relation.Rank, []relation.Column) {
	for ; r.Query != nil && r.Query.Group == nil; r = r.Query.Input {
		columns = slices.DeleteFunc(slices.Clone(r.Query.Input.Columns), func(in relation.Column) bool {
			return !slices.ContainsFunc(columns, func(c relation.Column) bool { return expr.SameText(c.Value, in.Read) })
		})
	}
	if r.Rank == nil || r.Rank.Kind != relation.Top {
		return nil, nil
	}
	return r.Rank, slices.DeleteFunc(slices.Clone(r.Rank.Fields), func(in relation.Column) bool {
		return !slices.ContainsFunc(columns, func(c relation.Column) bool { return c.Field == in.Field })
	})
}

// byPrimaryKey returns the rows of a regular join under the PRIMARY KEY of t, or nil after an
// error. It builds a top-1 for each such key, in which the latest row wins.
//
// The top-1 is that of a query without a ROW_NUMBER column (Number is -1). lastRowByKey explains
// UniqueKey and Previously.
func byPrimaryKey(
	b *clause.Builder, at syntax.Pos, t *tabledef.Table, r *relation.Relation, assigned []relation.Column,
) *relation.Relation {
	n := &relation.Numbering{
		Order: &syntax.Order{Pos: at, Limit: 1}, Candidates: r, Number: -1, Ranks: map[int]*relation.Relation{},
	}
	for _, i := range t.KeyIndexes {
		if index := slices.IndexFunc(r.Columns, func(c relation.Column) bool {
			return c.Field == assigned[i].Field
		}); index >= 0 {
			n.PartitionColumns = append(n.PartitionColumns, index)
		}
	}

	const role = "-upsert"
	numbered := &relation.Relation{Name: r.Name + role, Pos: at, Columns: slices.Clone(r.Columns), Numbering: n}
	if r.Previously != "" {
		numbered.Previously = r.Previously + role
	}

	result := ranks.Limited(b, numbered)
	if result != nil {
		result.Query.Input.Rank.LatestWins = true
		result.Query.Input.Rank.UniqueKey = keysDiffer(t, r, assigned)
	}
	return result
}
