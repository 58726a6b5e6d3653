package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/inserts"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// This file checks the statements that have an output: INSERT, and a SELECT on its own. Package
// inserts fits the rows of a query to the target table. Each statement may be checked in two forms;
// see inEitherForm in streams.go.

// output checks an *Insert or a *Select. It returns nil after an error.
func (c *checker) output(s syntax.Statement) *relation.Output {
	if insert, ok := s.(*syntax.Insert); ok {
		return c.insert(insert)
	}
	return c.result(s.(*syntax.Select), false)
}

// result checks a SELECT statement, and returns nil after an error.
//
// A stream job cannot sort all its results, but the program that shows them can. The parameter runs
// is true if the caller of Check will show the rows, as for a plain SELECT outside EXPLAIN. The
// statement's ORDER BY and LIMIT may then be left to that caller. Output.Order asks it to sort the
// final rows, and Output.First to apply LIMIT and OFFSET to a stream.
//
// A relation with ORDER BY or LIMIT has a Numbering, whose Candidates are the rows before those
// clauses apply.
func (c *checker) result(s *syntax.Select, runs bool) *relation.Output {
	r, out := c.block(relation.Result, s), &relation.Output{}
	switch {
	// There is no ORDER BY or LIMIT that could be left to the caller.
	case r == nil || r.Numbering == nil || s.Order == nil || !runs:
	// The caller sorts the final rows, or never runs the statement.
	case c.final, c.tables.SkipsSelects:
		r, out.Order = ranks.Sorted(c.Builder, r), s.Order
	// LIMIT without ORDER BY, over a stream.
	case s.Order.By == nil && !r.Numbering.Candidates.Updating:
		r, out.First = r.Numbering.Candidates, s.Order
	}
	if r = ranks.Complete(c.Builder, r); r == nil {
		return nil
	}
	// Give each column a field name of its own, and convert its value to the form for JSON output.
	// The argument false puts a space between the date and the time of a timestamp, and not a T.
	taken := relation.FieldSet{}
	for i, column := range r.Columns {
		r.Columns[i].Field, r.Columns[i].Value = taken.Claim(column.Name), inserts.Written(c.Builder, column.Value, false)
	}
	out.Relation = r
	return out
}

func (c *checker) insert(s *syntax.Insert) *relation.Output {
	target := c.lookup(s.Table)
	if target == nil {
		return nil
	}
	return insertInto(c, target, s)
}

// insertInto checks the query of an INSERT, and refuses a target that cannot take its rows. It
// returns nil after an error.
func insertInto(c *checker, target *relation.Relation, s *syntax.Insert) *relation.Output {
	earlier := len(c.Errors)
	r, t := c.query(target.Name, s.Query), target.Table
	c.viewInputs.noteInserted()
	switch {
	case r == nil, c.Exhausted():
		return nil
	case t == nil:
		c.Errorf(s.Table.Pos, "%s is a view; INSERT needs a table", target.Name)
	case t.Generator != nil:
		c.Errorf(s.Table.Pos, "%s makes up its rows; insert into a table with another connector", t.Name)
	case t.Trial != "": // the connector is blackhole or print, which write to no topic
		return inserts.CheckTrial(c.Builder, s, t, r)
	case t.IsAPILookup():
		c.Errorf(s.Table.Pos, "%s serves only for lookups; insert into a table with 'connector' = '%s'",
			t.Name, connector.HTTPSink)
	case t.IsAPISink() && r.Updating:
		c.Errorf(s.Table.Pos, "the rows of the query change, but %s only sends rows; turn each change into a row "+
			"with TO_CHANGELOG%s", t.Name, firstRowAdvice(r))
	case t.Format == connector.Debezium:
		c.Unsupported(s.Table.Pos, "writing "+t.Format, "use json, or a sink in a pipeline file")
	case t.IsFiles() && t.Destination.Unquoted:
		c.Unsupported(s.Table.Pos, "writing CSV without quotes", "remove 'csv.disable-quote-character'")
	case r.Updating && (s.Update != nil || t.HasOwnSQL()):
		c.Errorf(s.Table.Pos, "the rows of the query change, and the database cannot take back what DO UPDATE or "+
			"'weir.statement' has done with a row; insert rows that do not change, such as those of a window or of "+
			"TO_CHANGELOG%s", firstRowAdvice(r))
	case r.Updating && !t.Upsert && !inserts.KeepsRows(s, t, r):
		c.Errorf(s.Table.Pos, "the rows of the query change, so %s needs %s%s", t.Name, updatesNeed(t), firstRowAdvice(r))
	}
	if len(c.Errors) > earlier {
		return nil
	}
	out := inserts.Check(c.Builder, s, t, r)
	if out != nil {
		// If the INSERT copies a whole view, clients can also read the table under the view's name.
		out.Whole = wholeView(c, s.Query)
	}
	return out
}

// updatesNeed returns, for an error message, the options that t needs in order to accept updates.
func updatesNeed(t *tabledef.Table) string {
	if t.Stream != "" || t.IsIceberg() {
		return "a PRIMARY KEY"
	}
	if t.Destination != nil {
		return "'connector' = 'jdbc' and a PRIMARY KEY"
	}
	return "'connector' = 'upsert-kafka' and a PRIMARY KEY, with a 'key.format'"
}

// firstRowAdvice returns a hint for the error that the rows of r change. The hint is for a query that
// keeps the first row of each key of a stream, ordered by a timestamp. Its rows would never change if
// it were ordered by a column with a WATERMARK. For any other query, the result is "".
func firstRowAdvice(r *relation.Relation) string {
	for r.Query != nil && r.Query.Group == nil {
		r = r.Query.Input
	}
	ascendsInTime := func(t relation.Term) bool { return !t.Descending && t.Value.Type.IsTimestamp() }
	if k := r.Rank; k == nil || k.Several() || k.Input.Updating || !slices.ContainsFunc(k.By, ascendsInTime) {
		return ""
	}
	return "; to append only first rows, ORDER BY one column with a WATERMARK, which may be a computed column"
}

// addInsert checks an INSERT, and adds it to the script. An INSERT into a table with the connector
// print counts as a SELECT instead.
func (c *checker) addInsert(s *syntax.Insert) {
	out, _ := inEitherForm(c, func() *relation.Output { return c.insert(s) })
	if out != nil && out.Target.Trial == connector.Print {
		c.script.Last, c.script.LastPos, c.script.Explain = []*relation.Output{out}, s.Table.Pos, false
		return
	}
	c.script.Inserts = append(c.script.Inserts, out)
}

// observe adds an output with all rows of the view that the caller has named in Catalog.Observed,
// if there is one.
func (c *checker) observe() {
	if c.tables.Observed == "" {
		return
	}
	s := syntax.SelectAll(0, &syntax.From{Table: syntax.Name{Text: c.tables.Observed, Quoted: true}})
	out, _ := inEitherForm(c, func() *relation.Output { return c.result(s, false) })
	c.script.Inserts = append(c.script.Inserts, out)
}
