package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// demand finds the columns of each query that its readers need. For example, a count by shop over
// the view SELECT * FROM orders needs only shop.
//
// A query keeps all its columns if a later step may store its rows, because a changed script can
// then read a further column without losing state.
type demand struct {
	// readers has the relations that read each relation directly, and outputs the INSERT or SELECT
	// whose rows it is, if any. needs has the result of the analysis.
	readers map[*relation.Relation][]*relation.Relation
	outputs map[*relation.Relation]*relation.Output
	timed   map[*relation.Relation]bool
	needs   map[*relation.Relation]needed.Need
}

// newDemand finds the readers of each relation, and the fields that they need of it. timed has the
// relations with event time.
func newDemand(outputs []*relation.Output, timed map[*relation.Relation]bool) demand {
	d := demand{
		readers: map[*relation.Relation][]*relation.Relation{}, outputs: map[*relation.Relation]*relation.Output{},
		timed: timed,
	}
	var all []*relation.Relation
	for _, out := range outputs {
		all, d.outputs[out.Relation] = upstream(all, out.Relation), out
	}
	for _, r := range all {
		for _, in := range r.Inputs() {
			d.readers[in] = append(d.readers[in], r)
		}
	}

	d.needs = needed.Walk(all, (*relation.Relation).Inputs, d.reads)
	return d
}

// columns returns the columns that the query r must compute. There is at least one.
func (d demand) columns(r *relation.Relation) []relation.Column {
	return d.columnsFor(r, d.needs[r].Results)
}

// columnsFor returns the columns that the query r computes if its readers need the fields in
// results. A query keeps all columns if its rows change (Updating), or if an output writes it. If
// the readers need none, as for COUNT(*), the first column stays, because a map needs at least one
// field.
func (d demand) columnsFor(r *relation.Relation, results needed.Columns) []relation.Column {
	all := slices.Concat(r.Columns, r.Hidden)
	switch {
	case r.Updating, d.outputs[r] != nil:
		return all
	case results.IsEmpty():
		return all[:1]
	}
	return slices.DeleteFunc(all, func(c relation.Column) bool { return !results.Has(c.Field) })
}

// reads returns the fields that r needs of an input. results has the fields that are needed of r.
func (d demand) reads(r *relation.Relation, _ int, results needed.Columns) needed.Columns {
	if d.mayStoreInput(r) {
		return needed.All()
	}
	return needed.Columns{}.With(appendFields(nil, d.overInput(r, results))...)
}

// mayStoreInput reports whether r may keep whole input rows in its state. A query without GROUP BY
// does not. A query with GROUP BY may in two cases, in which records can wait to be sorted: it has
// session windows (Gap), or it has no window and its input has event time. Any relation that is not
// a query counts as storing.
func (d demand) mayStoreInput(r *relation.Relation) bool {
	switch q := r.Query; {
	case q == nil:
		return true
	case q.Group == nil:
		return false
	case q.Group.Window != nil:
		return q.Group.Window.Gap > 0
	default:
		return d.timed[q.Input]
	}
}

// overInput returns the expressions of the query r that read its input. results has the fields
// that are needed of r. With a group, HAVING and the SELECT list read the group's results instead,
// and so are left out. Some elements may be nil.
func (d demand) overInput(r *relation.Relation, results needed.Columns) []*expr.Expr {
	all := []*expr.Expr{r.Query.Where}
	var columns []relation.Column
	switch g := r.Query.Group; {
	case g == nil:
		columns, all = d.columnsFor(r, results), append(all, r.Query.Having)
		if out := d.outputs[r]; out != nil {
			all = append(all, out.Key)
		}
	case g.Inputs != nil:
		// The key and the aggregates read these computed columns in place of the input.
		columns = g.Inputs
	default:
		all = append(all, g.Key)
		for _, a := range g.Aggregates {
			all = append(all, a.Argument)
		}
	}
	for _, c := range columns {
		all = append(all, c.Value)
	}
	return all
}

func appendFields(fields []string, expressions []*expr.Expr) []string {
	for _, e := range expressions {
		if e == nil {
			continue
		}
		if e.Op == expr.Field {
			fields = append(fields, e.Name)
		}
		fields = appendFields(fields, e.Args)
	}
	return fields
}

// copiesView reports whether the query r only copies the fields of the query before it, under the
// same names and in the same order, as SELECT * FROM a view does. It then needs no map of its own.
func copiesView(r *relation.Relation) bool {
	in := r.Query.Input
	copies := func(c, from relation.Column) bool {
		return c.Field == from.Field && c.Value.Op == expr.Field && c.Value.Name == from.Field
	}
	return r.Query.Group == nil && in.Query != nil &&
		slices.EqualFunc(slices.Concat(r.Columns, r.Hidden), slices.Concat(in.Columns, in.Hidden), copies)
}
