package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// A rank by time is a top-N if a limit follows, and otherwise a call of the verb over.

// needsOverVerb reports whether the window functions of s are more than a possible top-N.
func needsOverVerb(s *syntax.Select) bool {
	calls := s.WindowCalls
	if len(calls) != 1 {
		return len(calls) > 1
	}
	isItem := slices.ContainsFunc(s.Items, func(i syntax.Item) bool { return i.Expr == calls[0] })
	inQualify := s.Qualify != nil && hasFrame(s.Qualify)
	return calls[0].Over == nil || s.Distinct || !isItem && !inQualify
}

func hasFrame(e *syntax.Expr) bool { return e.Frame != nil || slices.ContainsFunc(e.Args, hasFrame) }

// countsByTime reports whether the rank e is computed with the other window functions of s.
func countsByTime(b *builder, names *scope, s *syntax.Select, e *syntax.Expr) bool {
	if by := e.Over.By; len(by) != 1 || by[0].Descending || b.exhausted() || !needsOverVerb(s) {
		return false
	}
	trial := binder{Report: &syntax.Report{}} // the order of a top-N may name an alias
	time := trial.bind(names, e.Over.By[0].Expr)
	b.weight += trial.weight
	_, bound := windowCall(e.Over.By[0].Expr)
	t := timingOf(time, names.columns)
	return bound != "" || t.known && (!t.inferred || b.forms.take()) || isProcTime(time, names.columns)
}

// withoutLimit returns all rows of a numbered relation, or nil if its order is not that of time.
func withoutLimit(b *builder, numbered *Relation) *Relation {
	n := numbered.numbering
	whole := *n.candidates
	if n.unlimited != nil || len(n.by) != 1 || n.By[0].Descending || whole.Updating ||
		!ordersStream(whole.Columns[n.by[0]]) {
		return n.unlimited
	}
	whole.Columns = slices.Clone(whole.Columns)
	var partition []*Expr
	for _, i := range n.partition {
		partition = append(partition, whole.Columns[i].Value)
	}
	whole.Columns[n.number].Value = b.rankOver(n.Call, partition, whole.Columns[n.by[0]].Value)
	whole.Columns[n.number].over = nil
	r := planOver(b, &whole, n.ttl)
	r.Columns, n.unlimited = r.Columns[:len(numbered.Columns)], r
	for i, column := range numbered.Columns { // a view may have renamed them
		r.Columns[i].Name = column.Name
	}
	return r
}
