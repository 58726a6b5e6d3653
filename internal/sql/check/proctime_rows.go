package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

func callsProcTime(e *syntax.Expr) bool { return e.Kind == syntax.Call && e.Text == "PROCTIME" }

// stampRows makes the changing rows of in keep the timestamp of their last change, which is then
// their PROCTIME(). A row that is taken back must have the value that it had when it was new.
func (c *checker) stampRows(q fromContext, at syntax.Pos, in *input) {
	r := &Relation{Name: q.name, Previously: q.previously, Pos: at, Facts: in.Facts}
	r.Query = &Query{Input: in.Relation, Once: true}
	r.Columns = append(c.copies(at, in.names.columns), Column{Name: "proctime$", Value: c.place(at, procTime())})
	c.project(r, in.names.columns)

	columns := slices.Clone(in.names.columns)
	for i := range columns {
		columns[i].read, columns[i].use = r.Columns[i].read, nil
	}

	stamp := r.Columns[len(columns)]
	in.Relation, in.times = r, []Column{stamp}
	in.names.columns, in.names.stamp = columns, stamp.read
}
