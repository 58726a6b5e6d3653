package calls

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file has what the functions with timers share: they read streams by key, and go by event time
// if the call has on_time.

// readsStreams reports whether the rows of all tables only append. It reports an error otherwise.
func (c *call) readsStreams() bool {
	for _, t := range c.tables {
		if t.rows.Updating {
			c.Unsupported(t.pos, c.def.Name.Text+" over rows that change",
				"pass their changes, as in (SELECT * FROM TO_CHANGELOG(TABLE t))")
			return false
		}
	}
	return true
}

// hasOnTime reports whether the call goes by event time.
func (c *call) hasOnTime() bool { return len(c.args[onTime].Descriptor) > 0 }

// newRelation returns the relation of the call, without columns.
func (c *call) newRelation() *relation.Relation {
	_, hasUID := c.args[uid]
	r := &relation.Relation{
		Name: c.name, Pos: c.def.Name.Pos, Facts: relation.Facts{Timed: c.hasOnTime()},
		Call: &relation.Call{Function: c.def.Name.Text, HasUID: hasUID},
	}
	for _, t := range c.tables {
		r.Call.Inputs, r.Branches = append(r.Call.Inputs, t.rows), r.Branches+max(t.rows.Branches, 1)
	}
	if r.Branches > relation.MaxBranches {
		c.Errorf(r.Pos, "with the views written out, %s has more than %d inputs; split the job at a topic",
			c.def.Name.Text, relation.MaxBranches)
	}
	return r
}

// copyOf returns a query that stores each column of rows in a field, where it outlasts a change of
// the record's key or time.
func (c *call) copyOf(rows *relation.Relation, name string) *relation.Relation {
	at := c.def.Name.Pos
	r := &relation.Relation{Name: name, Pos: at, Facts: rows.Facts, Query: &relation.Query{Input: rows}}
	r.Columns = c.Copies(at, rows.Columns)
	c.Project(r, rows.Columns)
	return r
}

func (t *table) scope() *clause.Scope { return clause.NewScope(t.Rows.Table.Text, t.rows.Columns) }

// column returns the column of t with the given name.
func (c *call) column(t *table, name syntax.Name) *expr.Expr {
	return c.Bind(t.scope(), &syntax.Expr{Kind: syntax.Column, Pos: name.Pos, Name: name})
}

// partitionOf returns the columns after the PARTITION BY of t.
func (c *call) partitionOf(t *table) (values []*expr.Expr) {
	for _, e := range t.Partition {
		values = append(values, c.Comparable(c.Bind(t.scope(), e)))
	}
	return values
}

// onTimeOf returns the column of t that on_time lists.
func (c *call) onTimeOf(t *table) *expr.Expr {
	a, names := c.args[onTime], relation.NamesOf(t.rows.Columns)
	own := slices.DeleteFunc(slices.Clone(a.Descriptor), func(name syntax.Name) bool {
		return len(c.tables) > 1 && syntax.MatchNames(name, names) == nil
	})
	isOther := func(name syntax.Name) bool { return name.Text != own[0].Text }
	if len(own) == 0 || slices.ContainsFunc(own, isOther) {
		return c.Fail(a.Pos, "on_time must list exactly one column of %s, which is its event time", t.param)
	}
	return c.column(t, own[0])
}

// retime returns the step that makes time the event time of t, or nil if none is needed. It reports
// an error if that is not possible.
func (c *call) retime(t *table, time *expr.Expr) *eventtime.Retime {
	return eventtime.RetimeTo(time, c.BoundedTime(time, t.rows, t.rows.Columns))
}

// rowTime returns the column with the event time of a result. time is the column of on_time.
func rowTime(taken relation.FieldSet, time *expr.Expr) relation.Column {
	return relation.Column{
		Name: taken.Claim("rowtime"), Timing: eventtime.Exactly(0),
		Read: expr.New(expr.Part, "METADATA", types.Of(time.Type.Kind), expr.StringLiteral("timestamp")),
	}
}
