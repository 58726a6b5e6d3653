package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// input is a checked FROM.
type input struct {
	*Relation
	names *scope
	alias string
	// window is nil unless the query can group by one.
	window *Window
	// closed has the bounds of a window over changing rows, which has been applied already.
	closed *Window
	// sessionRows is set if window is a SESSION in FROM; see withSessionRows.
	sessionRows func() *input
	// times are the expressions besides the columns that give the event time.
	times []Column
	// where is WHERE without the limit of a ROW_NUMBER.
	where *syntax.Expr
	// condition precedes WHERE, and may be nil. It comes from window, or from the views after that.
	condition *Expr
	// ttl is the longer TTL of the sides of a regular join, or empty.
	ttl string
}

// fromContext is what an input knows of its query.
type fromContext struct {
	name, previously string
	where            *syntax.Expr
	hints            []syntax.Hint
	// on is set for a side of a join that drops the rows of that side without a match.
	on *syntax.Expr
	// grouped is true with GROUP BY or DISTINCT, and joined for a side of a join.
	grouped, joined bool
	// lookedUp is true for the table after FOR SYSTEM_TIME AS OF.
	lookedUp bool
}

// input returns nil after an error.
func (c *checker) input(q fromContext, f *syntax.From) (in *input) {
	switch {
	case c.checked[f] != nil:
		in = c.checked.open(f, q.where)
	case f.Unnest != nil && f.Unnest.InFrom:
		c.Errorf(f.Unnest.Pos, "a table function follows the table that has its arguments; "+
			"write FROM t, LATERAL TABLE(...)")
	case f.Unnest != nil:
		c.Errorf(f.Unnest.Pos, "UNNEST follows the table that has its argument; write FROM t CROSS JOIN UNNEST(...)")
	case f.AsOf != nil:
		c.Errorf(f.AsOf.Pos, "FOR SYSTEM_TIME AS OF belongs to the right side of a JOIN; put the stream first")
	case f.Join == nil:
		in = c.single(q, f)
	default:
		if in = c.join(q, f.Join); in != nil {
			in.where = q.where
		}
	}
	return in
}

// single is input for a table, a view or a subquery.
func (c *checker) single(q fromContext, f *syntax.From) *input {
	if f.Recognize != nil {
		return recognized(c.builder, q, f, complete(c.builder, c.tables.scanOf(c.relation(q.name, f))))
	}
	r, where := c.relation(q.name, f), q.where
	if !q.lookedUp {
		r = c.tables.scanOf(r)
	}
	if r != nil && r.numbering != nil && !q.joined && f.Window == nil {
		r, where = limitBy(c.builder, r, c.aliased(f, r.Columns), where)
	} else if r != nil && r.numbering != nil && f.Window == nil {
		r = limitInJoin(c.builder, q, f, r)
	}
	alias := cmp.Or(f.Alias.Text, f.Table.Text, "subquery")
	if r != nil && r.pending != nil && !q.joined && f.Window == nil {
		in := resume(r, alias)
		in.names, in.where = c.aliased(f, in.names.columns), where
		return in
	}
	if r = complete(c.builder, r); r == nil {
		return nil
	}
	in := &input{Relation: r, names: newScope("", r.Columns), alias: alias}
	if f.Window != nil {
		if in = windowed(c.builder, q, f.Window, in); in == nil {
			return nil
		}
	}
	in.names, in.where = c.aliased(f, in.names.columns), where
	return in
}

func (c *checker) relation(name string, f *syntax.From) *Relation {
	switch {
	case f.Union != nil:
		return setOperation{c, f.SetOp}.check(name, f.Union)
	case f.Values != nil:
		return setOperation{checker: c}.values(name, f.Values)
	case f.Query != nil:
		return limited(c.builder, c.block(name+"-"+cmp.Or(f.Alias.Text, "from"), f.Query))
	}
	return inWantedForm(c, c.lookup(f.Table))
}

// aliased returns columns under the names that f gives them.
func (b *builder) aliased(f *syntax.From, columns []Column) *scope {
	columns = slices.Clone(columns)
	b.rename(columns, f.Columns)
	return newScope(cmp.Or(f.Alias.Text, f.Table.Text), columns)
}

// maxBranches limits Facts.branches, which can double with each view.
const maxBranches = 1000

// union merges the branches of the set operation op. Each branch is named after its input.
func (c *checker) union(name, op string, branches []*syntax.Select) *Relation {
	r := &Relation{Name: name, Pos: branches[0].Pos}
	for _, s := range branches {
		from := cmp.Or(s.From, &syntax.From{})
		branch := c.query(name+"-"+cmp.Or(from.Alias.Text, from.Table.Text, "branch"), s)
		if branch == nil {
			return nil
		}
		r.Union, r.branches = append(r.Union, branch), r.branches+max(branch.branches, 1)
		switch first := r.Union[0]; {
		case r.branches > maxBranches:
			c.Errorf(s.Pos, "with the views written out, %s has more than %d branches; split the job at a topic",
				op, maxBranches)
			return nil
		case len(branch.Columns) != len(first.Columns):
			c.Errorf(s.Pos, "this branch of %s has %d columns, and the first has %d",
				op, len(branch.Columns), len(first.Columns))
			return nil
		}
	}
	r.Timed = r.Union[0].Timed
	for i := range r.Union[0].Columns {
		column := c.align(r.Union, i)
		column.timing = unionTiming(r.Union, r.Columns)
		r.Columns = append(r.Columns, column)
	}
	return r
}

// align gives column i of all branches one field and one type, and returns the column of the union.
func (c *checker) align(branches []*Relation, i int) Column {
	first := branches[0].Columns[i]
	merged, t := Column{Name: first.Name, read: invalid(), isProcTime: true}, first.Value.Type
	for _, b := range branches {
		value := b.Columns[i].Value
		if value.has(hasError) {
			return merged
		}
		common, ok := types.Common(t, value.Type)
		if !ok {
			c.Errorf(value.Pos, "%s is of type %s here, and %s in an earlier branch; use CAST", first.Name, value.Type, t)
			return merged
		}
		t = common
	}
	all := &Expr{Type: t}
	for _, b := range branches {
		column := &b.Columns[i]
		if c.zone.towards(column.Value, t) != column.Value { // the zone moves it away from the event time
			column.timing = timing{}
		}
		column.Field, column.Value = first.Field, c.zone.cast(column.Value, t)
		merged.repeats = merged.repeats || column.repeats
		merged.isProcTime = merged.isProcTime && column.isProcTime
		all.weight += column.Value.weight
	}
	merged.read = stored(all, Field, first.Field)
	return merged
}
