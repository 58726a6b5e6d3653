package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/inserts"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A materialized view with a topic stands for three statements: a view, an upsert table with the
// view's columns, and an INSERT from the one into the other. This file makes the last two, and
// warns of a materialized view that the job would never compute.

// createView checks CREATE VIEW, and records in c.viewInputs which tables and views the view reads.
func createView(c *checker, v *syntax.View) {
	start := progressOf(c)
	declareView(c, v)
	r := c.visible[len(c.visible)-1].relation
	c.viewInputs.of[r] = c.viewInputs.current
	c.viewInputs.current = nil

	switch {
	case start.hasNewErrors(c), r == nil:
	case v.Options != nil:
		writeView(c, v)
	case v.Materialized:
		c.viewInputs.unread = append(c.viewInputs.unread, unreadView{v.Name, r})
	}
}

// writeView inserts a materialized view into a table of its own, which no statement can name. Other
// statements read the query, and not that table.
func writeView(c *checker, v *syntax.View) {
	name := syntax.Name{Pos: v.Name.Pos, Text: v.Name.Text, Quoted: true}
	whole := syntax.SelectAll(name.Pos, &syntax.From{Table: name})
	rows := tryQuery(c, name.Text, whole)
	if rows == nil {
		return
	}

	start := progressOf(c)
	def, insert := withColumnsOf(c, rows, syntax.CreateTable{Name: name, Query: whole})
	def.OfView = true
	def.Options = connector.WithViewDefaults(v.Options, c.Report)
	def.PrimaryKey, def.DerivesKey = keyOfView(c, v, rows), v.PrimaryKey == nil
	if start.hasNewErrors(c) {
		return
	}
	target := c.tables.Declare(def)
	if target == nil || start.hasNewErrors(c) {
		return
	}
	// Stream is set for the connector pipeline, which stands for a stream of a pipeline file.
	if !target.Table.Upsert || target.Table.Stream != "" {
		c.Errorf(name.Pos, "a materialized view needs 'connector' = 'upsert-kafka' or 'jdbc'; remove the option")
		return
	}

	out, _ := inEitherForm(c, func() *relation.Output { return insertInto(c, target, insert) })
	// With InMemory, the script runs without Kafka, so there is no topic to write the view to.
	if !c.tables.InMemory {
		c.script.Inserts = append(c.script.Inserts, out)
	}
}

// keyOfView returns the declared key, or else that of the query.
func keyOfView(c *checker, v *syntax.View, rows *relation.Relation) (key []syntax.Name) {
	if v.PrimaryKey != nil {
		return v.PrimaryKey
	}

	columns, reason := inserts.KeyColumns(rows)
	if columns == nil {
		c.Errorf(v.Name.Pos, "%s needs a key, but %s; select the columns that identify a row, and name them as in "+
			"CREATE MATERIALIZED VIEW %[1]s (PRIMARY KEY (id)) WITH ...", v.Name.Text, reason)
	}
	for _, i := range columns {
		key = append(key, syntax.Name{Pos: v.Name.Pos, Text: rows.Columns[i].Name, Quoted: true})
	}
	return key
}

// wholeView returns the view of which a valid query selects all rows and all columns, or nil.
func wholeView(c *checker, s *syntax.Select) *relation.View {
	if !readsAllRows(s) {
		return nil
	}
	r := c.lookup(s.From.Table)
	i := slices.IndexFunc(c.visible, func(b binding) bool { return b.relation == r })
	if r == nil || r.Table != nil || i < 0 {
		return nil
	}

	selected := map[string]bool{}
	for _, item := range s.Items {
		if item.Expr.Kind == syntax.Column {
			selected[item.Expr.Name.Text] = true
		}
	}
	isStar := len(s.Items) == 1 && s.Items[0].Expr.Kind == syntax.Star
	// The list must name each column of the view exactly once, and have no other items.
	if !isStar && (len(selected) != len(s.Items) || len(selected) != len(r.Columns)) {
		return nil
	}
	return &relation.View{Name: c.visible[i].name, Rows: r}
}

// readsAllRows reports whether a query has only a SELECT list, and a name in FROM.
func readsAllRows(s *syntax.Select) bool {
	f := s.From
	isName := f != nil && f.Table.Text != "" && f.Join == nil && f.Window == nil && f.Recognize == nil
	filters := s.Where != nil || s.Having != nil || s.Qualify != nil || s.Order != nil
	return isName && !filters && s.With == nil && !s.Grouped && !s.Distinct
}

// unreadView is a materialized view without a topic that no INSERT has read so far.
type unreadView struct {
	name syntax.Name
	rows *relation.Relation
}

// noteInserted removes from unread what the current statement reads, also through other views.
func (v *viewInputs) noteInserted() {
	read := map[*relation.Relation]bool{}
	for queue := slices.Clone(v.current); len(queue) > 0; queue = queue[1:] {
		if r := queue[0]; !read[r] {
			read[r] = true
			queue = append(queue, v.of[r]...)
		}
	}
	v.unread = slices.DeleteFunc(v.unread, func(u unreadView) bool { return read[u.rows] })
}

// warnOfUnreadViews warns of each materialized view without a topic that no INSERT reads. Only a
// job, which skips SELECT statements, gets the warning. A caller that runs them may read the view
// with one of those.
func warnOfUnreadViews(c *checker) {
	if !c.tables.SkipsSelects {
		return
	}
	for _, u := range c.viewInputs.unread {
		c.Warnf(u.name.Pos, "the job does not compute %s, because no INSERT reads it; "+
			"to serve its rows, add WITH ('topic' = '...') before AS", u.name.Text)
	}
}
