package ranks

import (
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// ROW_NUMBER() OVER (ORDER BY ts) can run in two ways. If a filter such as rn <= 3 follows, it is a
// top-N. Otherwise the verb over numbers every row as the watermark passes it. This file chooses
// between the two, and builds the second.

// NeedsOverVerb reports whether s has window functions and cannot become a top-N. It can become one
// only if it has no DISTINCT, and its only window function is a rank: ROW_NUMBER, RANK or
// DENSE_RANK. That rank must be a whole item of the SELECT list, or be in QUALIFY. The field Over of
// a call is set only for such a rank.
func NeedsOverVerb(s *syntax.Select) bool {
	calls := s.WindowCalls
	if len(calls) != 1 {
		return len(calls) > 1
	}
	isItem := slices.ContainsFunc(s.Items, func(i syntax.Item) bool { return i.Expr == calls[0] })
	inQualify := s.Qualify != nil && hasFrame(s.Qualify)
	return calls[0].Over == nil || s.Distinct || !isItem && !inQualify
}

func hasFrame(e *syntax.Expr) bool { return e.Frame != nil || slices.ContainsFunc(e.Args, hasFrame) }

// CountsByTime reports whether e, a call of a rank function, is computed by the verb over like the
// other window functions of s. That needs an ascending order by one time: a window bound,
// PROCTIME(), or a column with a known timing. An inferred timing counts only in the statement's
// second form.
//
// The result is false once the check has given up (Exhausted), after too many errors or because the
// script's expressions are too large. The trial binding counts towards that size (Weight).
func CountsByTime(b *clause.Builder, names *clause.Scope, s *syntax.Select, e *syntax.Expr) bool {
	if by := e.Over.By; len(by) != 1 || by[0].Descending || b.Exhausted() || !NeedsOverVerb(s) {
		return false
	}
	// Errors of this binding are discarded. The ORDER BY may name an alias of the SELECT list,
	// which is unknown here but valid in a top-N.
	trial := bind.Binder{Report: &syntax.Report{}}
	time := trial.Bind(names, e.Over.By[0].Expr)
	b.Weight += trial.Weight
	_, bound := syntax.WindowCall(e.Over.By[0].Expr)
	t := relation.TimingOf(time, names.Columns)
	return bound != "" || t.Known && (!t.Inferred || b.Forms.Take()) || relation.IsProcTime(time, names.Columns)
}

// withoutLimit returns all rows of a numbered relation with their numbers, from the verb over. It
// returns nil unless the candidates are a stream that is ordered by one ascending time. All readers
// share the result, which is cached in Numbering.Unlimited.
func withoutLimit(b *clause.Builder, numbered *relation.Relation) *relation.Relation {
	n := numbered.Numbering
	whole := *n.Candidates
	if n.Unlimited != nil || len(n.SortColumns) != 1 || n.By[0].Descending || whole.Updating ||
		!ordersStream(whole.Columns[n.SortColumns[0]]) {
		return n.Unlimited
	}
	whole.Columns = slices.Clone(whole.Columns)
	var partition []*expr.Expr
	for _, i := range n.PartitionColumns {
		partition = append(partition, whole.Columns[i].Value)
	}
	whole.Columns[n.Number].Value = b.RankOver(n.Call, partition, whole.Columns[n.SortColumns[0]].Value)
	whole.Columns[n.Number].Over = nil // it is now an ordinary window function, not a possible top-N
	r := planOver(b, &whole, n.TTL)
	r.Columns, n.Unlimited = r.Columns[:len(numbered.Columns)], r
	for i, column := range numbered.Columns { // a view may have renamed them
		r.Columns[i].Name = column.Name
	}
	return r
}
