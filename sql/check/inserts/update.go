package inserts

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Only the database has the existing row, so it evaluates the expressions of ON CONFLICT DO UPDATE. This
// file writes them in its dialect. It takes the operators and functions that PostgreSQL and MySQL share.

const useStatement = "give the table its own SQL with 'weir.statement'"

// plainFunctions and plainOperators are written as they are.
var (
	plainFunctions = []string{"COALESCE", "NULLIF", "GREATEST", "LEAST", "ABS", "LOWER", "UPPER"}
	plainOperators = []string{"+", "-", "*", "=", "<>", "<", "<=", ">", ">=", "AND", "OR"}
)

// updateWriter writes the expressions of the clause for one table.
type updateWriter struct {
	*clause.Builder
	table *tabledef.Table
	// columns are the declared ones that the sink writes.
	columns []string
	isMySQL bool
}

// checkUpdate checks the clause DO UPDATE of s. It returns nil without one.
func checkUpdate(b *clause.Builder, s *syntax.Insert, t *tabledef.Table) *relation.Update {
	switch at := s.OnConflict.Pos; {
	case s.Update == nil:
		return nil
	case t.Destination == nil || t.Destination.Connector != connector.JDBC:
		b.Errorf(at, "DO UPDATE needs the existing row, which only a table with 'connector' = 'jdbc' has; "+
			"compute the row with GROUP BY instead")
		return nil
	case !t.Upsert:
		b.Errorf(at, "DO UPDATE needs a PRIMARY KEY in %s, with the columns of a unique index in the database", t.Name)
		return nil
	}

	w := updateWriter{Builder: b, table: t, isMySQL: t.Destination.Database == connector.MySQL}
	for _, c := range t.Fields {
		w.columns = append(w.columns, c.Name.Text)
	}
	w.checkTarget(s.Update.Target)

	update := &relation.Update{Set: w.assignments(s.Update.Set), Commutes: w.commutes(s.Update.Set, s.Update.Where)}
	if s.Update.Where != nil {
		update.If = w.write(s.Update.Where)
	}
	return update
}

func (w updateWriter) checkTarget(target []syntax.Name) {
	var names []string
	for _, name := range target {
		names = append(names, w.stored(name))
	}
	slices.Sort(names)
	if key := w.table.KeyNames(); target != nil && !slices.Equal(names, slices.Sorted(slices.Values(key))) {
		w.Errorf(target[0].Pos, "ON CONFLICT must list the PRIMARY KEY of %s, which is (%s); change one of them",
			w.table.Name, strings.Join(key, ", "))
	}
}

func (w updateWriter) assignments(set []syntax.Assignment) (list []relation.Assignment) {
	for _, a := range set {
		column := w.stored(a.Column)
		switch {
		case slices.Contains(w.table.KeyNames(), column):
			w.Errorf(a.Column.Pos, "%s is in the PRIMARY KEY, which DO UPDATE cannot change; remove it", column)
		case slices.ContainsFunc(list, func(earlier relation.Assignment) bool { return earlier.Column == column }):
			w.Errorf(a.Column.Pos, "%s is set twice; remove one", column)
		}
		list = append(list, relation.Assignment{Column: column, Value: w.write(a.Value)})
	}
	return list
}

// stored returns the name of a column of the existing row. That row may have columns that the script
// does not declare, so that an insert leaves them to their defaults.
func (w updateWriter) stored(name syntax.Name) string {
	if found := syntax.MatchNames(name, w.columns); len(found) == 1 {
		return w.columns[found[0]]
	}
	return name.Text
}

func (w updateWriter) write(e *syntax.Expr) string {
	switch {
	case e.Kind == syntax.Column:
		return w.column(e)
	case e.Kind == syntax.Literal && e.Type.Kind == types.String:
		return w.text(e.Text)
	case e.Kind == syntax.Literal && e.Type.Kind != types.Millis && e.Type.Kind != types.Months:
		return e.Text
	case e.Kind != syntax.Call || e.Function != nil || e.Distinct || e.Filter != nil || syntax.IsWindowFunction(e):
		w.Unsupported(e.Pos, "this expression in DO UPDATE", useStatement)
		return ""
	}

	var args []string
	for _, arg := range e.Args {
		args = append(args, w.write(arg))
	}
	text := w.call(e.Text, args)
	if text == "" {
		w.Unsupported(e.Pos, e.Text+" in DO UPDATE", "compute the value in the query, or "+useStatement)
	}
	return text
}

// column returns the reference to a column of the new row, which is EXCLUDED, or of the existing one.
func (w updateWriter) column(e *syntax.Expr) string {
	prefix, name := ":stored.", w.stored(e.Name)
	switch {
	case isNewColumn(e):
		prefix = ":"
		w.Find("column", e.Name, w.columns)
	case e.Table.Text != "" && syntax.MatchNames(e.Table, []string{w.table.Name}) == nil:
		w.Errorf(e.Pos, "DO UPDATE knows only the new row, EXCLUDED, and the existing one, %s", w.table.Name)
	}
	return prefix + `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// text returns a string literal. With the prefix E, a backslash is an escape in PostgreSQL whatever its
// settings are.
func (w updateWriter) text(text string) string {
	literal := syntax.QuoteString(strings.ReplaceAll(text, `\`, `\\`))
	if !w.isMySQL && strings.Contains(text, `\`) {
		return "E" + literal
	}
	return literal
}

// call returns the SQL for an operator or a function, or "" if the clause cannot have it.
func (w updateWriter) call(name string, args []string) string {
	switch name {
	case "CURRENT_TIMESTAMP", "NOW":
		return "CURRENT_TIMESTAMP(6)"
	case "CASE":
		return "CASE" + branches(args)
	case "CASE OF":
		return "CASE " + args[0] + branches(args[1:])
	case "IS NULL", "IS TRUE", "IS FALSE":
		return "(" + args[0] + " " + name + ")"
	case "IN":
		return "(" + args[0] + " IN (" + strings.Join(args[1:], ", ") + "))"
	case "BETWEEN":
		return "(" + args[0] + " BETWEEN " + args[1] + " AND " + args[2] + ")"
	case "||", "IS DISTINCT FROM":
		return w.ownOperator(name, args[0], args[1])
	}

	switch isOperator := slices.Contains(plainOperators, name) || name == "NOT"; {
	case isOperator && len(args) == 1:
		return "(" + name + " " + args[0] + ")"
	case isOperator:
		return "(" + strings.Join(args, " "+name+" ") + ")"
	case slices.Contains(plainFunctions, name):
		return name + "(" + strings.Join(args, ", ") + ")"
	}
	return ""
}

// ownOperator returns the SQL for an operator that MySQL spells in its own way.
func (w updateWriter) ownOperator(name, left, right string) string {
	switch {
	case !w.isMySQL:
		return "(" + left + " " + name + " " + right + ")"
	case name == "||":
		return "CONCAT(" + left + ", " + right + ")"
	}
	return "(NOT (" + left + " <=> " + right + "))"
}

// branches returns the rest of a CASE, from the pairs of WHEN and THEN, and the value of ELSE.
func branches(args []string) string {
	var b strings.Builder
	for ; len(args) > 1; args = args[2:] {
		b.WriteString(" WHEN " + args[0] + " THEN " + args[1])
	}
	return b.String() + " ELSE " + args[0] + " END"
}
