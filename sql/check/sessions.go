package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A SESSION window can run in two ways. If the query groups by the session, an aggregate computes
// it, and stores no rows. Otherwise each row is stored until its session closes, and is then
// emitted with the bounds. This file tries the first way, and falls back on the second.

// withSessionRows returns in with its sessions computed for each row. It returns nil after an error.
func withSessionRows(in *clause.Input) *clause.Input {
	if in.SessionRows == nil {
		return in
	}

	rows := in.SessionRows()
	if rows == nil {
		return nil
	}

	columns := slices.Clone(rows.Names.Columns)
	for i, named := range in.Names.Columns {
		columns[i].Name, columns[i].Table = named.Name, named.Table
	}
	return &clause.Input{Relation: rows.Relation, Names: clause.ScopeOf(columns), Alias: in.Alias, Where: in.Where}
}

// overSessions checks a query whose input has sessions. It uses the stored rows only if the query
// is not valid as a GROUP BY over the sessions.
func overSessions(c *checker, q clause.Context, s *syntax.Select, in *clause.Input) *relation.Relation {
	perRow := func() *relation.Relation {
		if rows := withSessionRows(in); rows != nil {
			return c.selectOver(q, s, rows)
		}
		return nil
	}

	start := progressOf(c)
	r := c.selectOver(q, s, in)
	if start.hasNewErrors(c) && !c.Exhausted() {
		start.restore(c)
		return perRow()
	}

	// The query leaves the GROUP BY to an outer query (Pending). If that one does not group by the
	// sessions, it gets the stored rows through SessionRows.
	if r != nil && r.Pending != nil {
		r.SessionRows = sharedRows(c, r, perRow)
	}
	return r
}

// sharedRows returns a function that builds another variant of view on demand, by calling check.
// The variant gets the column names of view. The function caches it, so that all readers share the
// same steps, and returns nil after an error.
func sharedRows(c *checker, view *relation.Relation, check func() *relation.Relation) func() *relation.Relation {
	var shared *relation.Relation
	var warnings []syntax.Error
	return func() *relation.Relation {
		if shared != nil {
			// Checking the statement again in another form has discarded the warnings of the cached
			// variant, so they are reported again.
			for _, w := range warnings {
				c.Warnf(w.Pos, "%s", w.Message)
			}
			return shared
		}

		earlier, warned := len(c.Errors), len(c.Warnings)
		r := check()
		if r == nil || len(c.Errors) > earlier {
			return nil
		}

		for i, named := range view.Columns {
			r.Columns[i].Name = named.Name
		}
		shared, warnings = r, slices.Clone(c.Warnings[warned:])
		return r
	}
}
