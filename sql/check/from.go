package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/calls"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/patterns"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/check/windows"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file checks the entries of FROM: tables, views, subqueries and set operations. from_join.go
// has the joins.

// input checks an entry of FROM, and returns its rows with the names of their columns. It returns
// nil after an error.
func (c *checker) input(q clause.Context, f *syntax.From) (in *clause.Input) {
	switch {
	// The checker has generated f, to stand for an input that it has checked already; see derived.go.
	case c.checked[f] != nil:
		in = c.checked.open(f, q.Where)
	case f.Unnest != nil && f.Unnest.InFrom:
		c.Errorf(f.Unnest.Pos, "a table function follows the table that has its arguments; "+
			"write FROM t, LATERAL TABLE(...)")
	case f.Unnest != nil:
		in = unnestAlone(c, q, f)
	case f.AsOf != nil && q.Joined && len(c.Around) > 0:
		c.Unsupported(f.AsOf.Pos, "a join in a subquery with FOR SYSTEM_TIME AS OF",
			"give each table a JOIN LATERAL or an EXISTS of its own in the enclosing query")
	case f.AsOf != nil:
		c.Errorf(f.AsOf.Pos, "FOR SYSTEM_TIME AS OF belongs to the right side of a JOIN with the stream on its left, "+
			"or to a table that stands directly in JOIN LATERAL (SELECT ... FROM) or EXISTS (SELECT ... FROM)")
	case f.Join == nil:
		in = c.single(q, f)
	default:
		in = joinedInput(c, q, f.Join)
	}
	if q.Joined { // f is a side of a join, which findOrders needs to choose the order of joins
		c.sides[f] = in
	}
	return in
}

// joinedInput checks a join in FROM. If that join is the whole FROM of a query in a job, its inner
// joins may have another order than the written one; see product_on.go. The joins that
// Catalog.Reordered lists lose their ON, whose conditions move to WHERE. If there are none,
// joinedInput notes which joins could be reordered.
func joinedInput(c *checker, q clause.Context, def *syntax.Join) *clause.Input {
	mayReorder := !q.Joined && !c.RunsOnce
	var moved []*syntax.Expr
	if mayReorder {
		def, moved = withProducts(def, c.tables.Reordered)
	}
	where := q.Where
	if moved != nil {
		q.Where = syntax.AllOf(slices.Concat(moved, syntax.SplitAnd(where)))
	}
	in := c.join(q, def)
	if in == nil {
		return nil
	}

	in.Where = q.Where
	if moved != nil {
		in.Where = guardsFirst(matchingNaN(moved, in.Names), where, forTrials(in.Names))
	} else if mayReorder {
		findProducts(c, q, def, in)
	}
	return in
}

// single checks a table, a view or a subquery in FROM, with its window or its MATCH_RECOGNIZE.
//
// A subquery may be unfinished. One with ROW_NUMBER (Numbering) takes its limit from the WHERE or
// the ON of this query. One with a window that still needs a GROUP BY (Pending) passes that window
// on to this query.
func (c *checker) single(q clause.Context, f *syntax.From) *clause.Input {
	if f.Recognize != nil {
		return patterns.Check(c.Builder, q, f, c.wholeRows(q.Name, f))
	}
	r, where := c.relation(q.Name, f), q.Where
	// The rows of a filesystem or jdbc table never change, so ScanOf turns them into a stream. Only
	// the table after FOR SYSTEM_TIME AS OF (LookedUp) needs its key, and stays a table.
	if !q.LookedUp {
		r = c.tables.ScanOf(r)
	}
	// Outside a join, the limit is taken out of WHERE. A side of a join looks for it in the WHERE
	// and the ON that q passes on.
	if r != nil && r.Numbering != nil && !q.Joined && f.Window == nil {
		r, where = ranks.LimitBy(c.Builder, r, c.Aliased(f, r.Columns), where)
	} else if r != nil && r.Numbering != nil && f.Window == nil {
		r = ranks.LimitInJoin(c.Builder, q, f, r)
	}
	alias := cmp.Or(f.Alias.Text, f.Table.Text, "subquery")
	// A join or a further window needs finished rows, so it cannot continue a pending window.
	if r != nil && r.Pending != nil && !q.Joined && f.Window == nil {
		in := resume(r, alias)
		in.Names, in.Where = c.Aliased(f, in.Names.Columns), where
		return in
	}
	if r = ranks.Complete(c.Builder, r); r == nil {
		return nil
	}
	in := &clause.Input{Relation: r, Names: clause.NewScope("", r.Columns), Alias: alias}
	if f.Window != nil {
		if in = windows.InFrom(c.Builder, q, f.Window, in); in == nil {
			return nil
		}
	}
	in.Names, in.Where = c.Aliased(f, in.Names.Columns), where
	return in
}

// relation returns the rows of an entry of FROM, or nil after an error. name begins the names of
// the steps that a subquery adds.
func (c *checker) relation(name string, f *syntax.From) *relation.Relation {
	switch {
	case f.Union != nil:
		return setOperation{c, f.SetOp}.check(name, f.Union)
	case f.Values != nil:
		return setOperation{checker: c}.values(name, f.Values)
	case f.Call != nil:
		return calls.Check(c.Builder, name+"-"+cmp.Or(f.Alias.Text, strings.ToLower(f.Call.Name.Text)), f.Call, c.wholeRows)
	case f.Query != nil:
		return ranks.Limited(c.Builder, c.block(name+"-"+cmp.Or(f.Alias.Text, "from"), f.Query))
	}
	return inWantedForm(c, c.lookup(f.Table))
}

// wholeRows is relation for a reader that cannot continue an unfinished subquery.
func (c *checker) wholeRows(name string, f *syntax.From) *relation.Relation {
	return ranks.Complete(c.Builder, c.tables.ScanOf(c.relation(name, f)))
}

// union merges the branches of the set operation op. Each branch is named after its input.
func (c *checker) union(name, op string, branches []*syntax.Select) *relation.Relation {
	r := &relation.Relation{Name: name, Pos: branches[0].Pos}
	for _, s := range branches {
		from := cmp.Or(s.From, &syntax.From{})
		branch := c.query(name+"-"+cmp.Or(from.Alias.Text, from.Table.Text, "branch"), s)
		if branch == nil {
			return nil
		}
		r.Union, r.Branches = append(r.Union, branch), r.Branches+max(branch.Branches, 1)
		switch first := r.Union[0]; {
		case r.Branches > relation.MaxBranches:
			c.Errorf(s.Pos, "with the views written out, %s has more than %d branches; split the job at a topic",
				op, relation.MaxBranches)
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
		column.Timing = unionTiming(r.Union, r.Columns)
		r.Columns = append(r.Columns, column)
	}
	return r
}

// align gives column i of all branches one field and one type, and returns the column of the union.
func (c *checker) align(branches []*relation.Relation, i int) relation.Column {
	first := branches[0].Columns[i]
	merged, t := relation.Column{Name: first.Name, Read: expr.Invalid(), IsProcTime: true}, first.Value.Type
	for _, b := range branches {
		value := b.Columns[i].Value
		if value.Has(expr.HasError) {
			return merged
		}
		common, ok := types.Common(t, value.Type)
		if !ok {
			c.Errorf(value.Pos, "%s is of type %s here, and %s in an earlier branch; use CAST", first.Name, value.Type, t)
			return merged
		}
		t = common
	}
	all := &expr.Expr{Type: t}
	for _, b := range branches {
		column := &b.Columns[i]
		// A conversion between TIMESTAMP and TIMESTAMP_LTZ shifts the value by the session's zone.
		if c.Zone.Towards(column.Value, t) != column.Value { // the zone moves it away from the event time
			column.Timing = eventtime.Timing{}
		}
		column.Field, column.Value = first.Field, c.Zone.Cast(column.Value, t)
		merged.Repeats = merged.Repeats || column.Repeats
		merged.IsProcTime = merged.IsProcTime && column.IsProcTime
		all.Weight += column.Value.Weight
		all.Traits |= column.Value.Traits & expr.FromRemainder
	}
	merged.Read = expr.Stored(all, expr.Field, first.Field)
	return merged
}

// unionTiming returns how far the next column of a union can lie from the event time, given its
// timings in all branches. earlier has the union's columns so far. Two columns that are bounds of
// one window in each branch, such as window_start and window_end, share a window in the union too.
func unionTiming(branches []*relation.Relation, earlier []relation.Column) eventtime.Timing {
	i := len(earlier)
	// The column holds the event time in every branch, and therefore in the union too.
	if !slices.ContainsFunc(branches, func(b *relation.Relation) bool { return !b.Columns[i].Timing.IsTime() }) {
		return eventtime.Exactly(0)
	}

	t := branches[0].Columns[i].Timing
	for _, b := range branches {
		t = t.Either(b.Columns[i].Timing)
	}

	for j, column := range earlier {
		apart := func(b *relation.Relation) bool { return !b.Columns[i].Timing.SharesWindow(b.Columns[j].Timing) }
		if t.Window != nil && column.Timing.Window != nil && !slices.ContainsFunc(branches, apart) {
			t.Window = column.Timing.Window
		}
	}
	return t
}
