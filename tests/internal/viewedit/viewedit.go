// Package viewedit lists edits of a SQL view that leave all results as they are. Two test suites
// share the list. tests/offline/sql deploys each edit to a job with state. tests/offline/plans
// checks that the comparison of the old and the new plan accepts it. That check is separate so that
// the SQL suite need not link the runtime.
//
// Each script has a table a, a view v over it, and one query of v. The column k is the key, p is
// the time by which rows are ordered, and m and n are numbers. An edit changes the columns of v,
// and how the query reads them.
package viewedit

import (
	"fmt"
	"strings"
)

const (
	// FirstRows is a query of the view v that keeps the first row of each key. Its %s stands for
	// the column n of the result.
	FirstRows = "SELECT k, %s AS n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY p) AS place FROM v) " +
		"WHERE place = 1"
	// Sums is such a query with an aggregation.
	Sums = "SELECT k, %s AS n FROM v GROUP BY k"
	// WithText are columns of the view, of which m has another type than in the table.
	WithText = "CAST(m AS STRING) AS m, n"

	// prunes are the settings with which the job stores only the columns that its queries read.
	prunes = "SET 'weir.optimizer.prune_state' = 'true'; SET 'weir.optimizer.prune_tables' = 'true';\n"
)

// Version is one side of an edit.
type Version struct {
	// Settings precede the script.
	Settings string
	// Columns are those of the view besides k and p, and Value is what the query reads of them.
	Columns, Value string
}

// Script returns the whole script of this version. query is FirstRows or Sums. call is the name of
// a function to apply to v.Value, such as SUM, or "". job must return a script that has a table a,
// and that inserts the results of the query it is given.
func (v Version) Script(job func(query string) string, query, call string) string {
	return v.Settings + WithView(job(fmt.Sprintf(query, call+"("+v.Value+")")), v.Columns)
}

// WithView adds the view v over the table a to a script, before its first INSERT.
func WithView(script, columns string) string {
	view := "CREATE VIEW v AS SELECT k, p, " + columns + " FROM a; INSERT INTO"
	return strings.Replace(script, "INSERT INTO", view, 1)
}

// Edit is a change of the view.
type Edit struct {
	Before, Now Version
	// First and Sums are the expected outcomes for the queries FirstRows and Sums, if the edit
	// happens while the job sorts a backlog. Rows with the old columns of the view then wait in the
	// state, and the new query may be unable to read them. Each field has a part of the message
	// that refuses the edit, or is "" if the edit is accepted.
	First, Sums string
}

// All has the edits by name.
var All = map[string]Edit{
	"add":    {Before: Version{"", "n", "n"}, Now: Version{"", "m, n", "n"}},
	"remove": {Before: Version{"", "m, n", "n"}, Now: Version{"", "n", "n"}},
	"rename": {
		Before: Version{"", "n", "n"}, Now: Version{"", "n AS b", "b"},
	},
	"replace": {
		Before: Version{"", "n", "n"}, Now: Version{"", "n + 1 AS b", "b - 1"},
		First: "lack the field b", Sums: "lack the field b",
	},
	"swap": {
		Before: Version{"", "m, n", "n"}, Now: Version{"", "n AS m, m AS n", "m"},
		First: "misread", Sums: "misread",
	},
	"read": {
		Before: Version{"", "n", "n"}, Now: Version{"", "m, n", "n * COALESCE(m, 1)"},
		First: "lack the field m", Sums: "lack the field m",
	},
	"retype": {
		Before: Version{"", WithText, "n"}, Now: Version{"", "m, n", "n"},
	},
	"other value": {
		Before: Version{"", "CAST(n AS INT) AS n", "n"}, Now: Version{"", "n", "n"},
		First: "misread", Sums: "misread",
	},
	"prune":        {Before: Version{"", WithText, "n"}, Now: Version{prunes, WithText, "n"}},
	"stop pruning": {Before: Version{prunes, WithText, "n"}, Now: Version{"", WithText, "n"}, First: "may lack"},
}
