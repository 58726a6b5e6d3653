package lower

import (
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/check/catalog"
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
		p.OrderShows = p.OrderShows || written.OrderShows || script.OrderShows
	}
	return p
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
