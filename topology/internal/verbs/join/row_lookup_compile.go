package join

import (
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// looksUpRows reports whether the join is a lookup whose left side is a table.
func (s *State) looksUpRows() bool { return s.Kind == rowsLatest || s.Kind == rowsAsOf }

// rowLookup turns a lookup into a row lookup (row_lookup.go) if its left side is a table. The
// results of that kind have the keys of the left rows (ByLeftKey), so that a change of a left row
// replaces its result. With at: as_of, it also needs the past versions of the right rows
// (ReadsVersions). Only a row lookup with at: as_of may have join.time and join.history.
func (c *compiler) rowLookup(two *verb.TwoInputs) {
	j := c.join
	ofTable := j.sides[verb.Left].Shape.Table

	switch {
	case ofTable && j.Kind == asOf:
		j.Kind, two.ByLeftKey, two.ReadsVersions = rowsAsOf, true, true
		c.rowTime()
		return
	case ofTable && j.Kind == latest:
		j.Kind, two.ByLeftKey = rowsLatest, true
	}
	c.refuse("this kind; it needs two tables and at: as_of", "time", "history")
}

// rowTime compiles join.time and join.history.
func (c *compiler) rowTime() {
	j, at, history := c.join, c.args.Get("time"), c.args.Get("history")

	switch {
	case !history.Given():
		c.Errorf(history, "is missing, expected how long to keep the replaced versions of %s, such as 7d or forever",
			j.sides[verb.Right].Name)
	case history.Text != "forever":
		j.History = c.Duration(history, time.Millisecond).Milliseconds()
	}

	if !at.Given() {
		c.Errorf(at, "is missing: %s is a table, so at: as_of needs the time of its rows, such as left.ordered_at",
			j.sides[verb.Left].Name)
		return
	}
	if j.rowTime = c.Expression(at); j.rowTime != nil {
		j.Time = j.rowTime.Source()
	}
}

func newVersionLookup(out *output, tables map[string]verb.Table) keyed.Handler {
	history := versions{tree: btree.New(tables[versionsTable]), history: out.History}
	return &versionLookup{output: out, versions: history, lookups: tables[lookupsTable]}
}
