package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/check/catalog"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/tabledef"
)

// reordered returns Pipeline.Reordered, or nil if the script is not valid in that order.
func reordered(text syntax.Source, known catalog.Catalog, written *check.Script) *Pipeline {
	var report syntax.Report
	known.ReordersJoins = true
	script := check.Check(text, &known, false, &report)
	if script == nil {
		return nil
	}

	p := Lower(Options{Text: text, Script: script, Outputs: script.Inserts}, &report)
	if p != nil {
		p.JoinOrder = written.JoinOrder
		p.JoinOrder.Shows = p.JoinOrder.Shows || script.JoinOrder.Shows || slices.ContainsFunc(script.Inserts, showsKey)
	}
	return p
}

// showsKey reports whether the order of the joins affects the keys and partitions of an output.
func showsKey(out *relation.Output) bool {
	return out.Key == nil && !out.Target.Upsert && hasMovableKey(out.Relation)
}

// hasMovableKey reports whether the records of r may have their keys from a relation.Join that is Movable.
func hasMovableKey(r *relation.Relation) bool {
	if r.Query != nil && r.Query.Group != nil {
		return false
	}
	return r.Join != nil && r.Join.Movable || slices.ContainsFunc(r.Inputs(), hasMovableKey)
}

// rememberColumns makes known ask once for the columns of each table, so that both orders get the same.
func rememberColumns(known *catalog.Catalog) {
	ask, answers := known.Columns, map[syntax.Pos][]syntax.ColumnDef{}
	if ask == nil {
		return
	}
	known.Columns = func(t *tabledef.Table) (_ []syntax.ColumnDef, err error) {
		if answers[t.Pos] == nil {
			answers[t.Pos], err = ask(t)
		}
		return answers[t.Pos], err
	}
}
