package patterns

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/groups"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// matchRow resolves an expression over one row of a match, such as the argument of LAST or SUM.
type matchRow struct {
	m *recognition
	// variables has the pattern variable of each column that has been resolved, such as A for
	// A.price. The entry is empty for a column without one.
	variables []string
}

var navigations = []string{"FIRST", "LAST", "PREV", "NEXT"}

// Resolve implements bind.Resolver. It reads A.price as the column price, and notes the variable A.
func (r *matchRow) Resolve(b *bind.Binder, e *syntax.Expr) *expr.Expr {
	switch names := r.m.names; {
	case e.Kind == syntax.Call && slices.Contains(navigations, e.Text):
		return b.Refuse(e.Pos, e.Text+" inside FIRST, LAST, PREV or an aggregate", "use one call with an offset")
	case e.Kind == syntax.Call && e.Text == "ROW":
		return b.Row(r, e)
	case e.Kind == syntax.Star && e.Table.Text != "": // the argument of COUNT(A.*)
		r.variables = append(r.variables, r.m.variable(e.Table))
		return expr.IntLiteral(1)
	case e.Kind != syntax.Column:
		return nil
	// The column has no variable: its qualifier is absent, or names the table or a ROW column.
	case e.Table.Text == "",
		syntax.MatchNames(e.Table, r.m.variables) == nil &&
			syntax.MatchNames(e.Table, slices.Concat(names.Tables, names.Names)) != nil:
		r.variables = append(r.variables, "")
		return names.Resolve(b, e)
	}
	variable := r.m.variable(e.Table)
	if variable == "" {
		return expr.Invalid()
	}
	r.variables = append(r.variables, variable)
	return r.m.names.Column(b, e.Name)
}

// variable returns the pattern variable that all resolved columns share, or "" if they have none.
// It reports an error if they differ.
func (r *matchRow) variable(at syntax.Pos) string {
	r.variables = slices.Compact(r.variables)
	if len(r.variables) > 1 {
		r.m.Errorf(at, "the columns in this call must all have the same pattern variable, or none, because they read one row")
	}
	return cmp.Or(r.variables...)
}

// matchScope resolves an expression of DEFINE or MEASURES. Each column or call that reads rows
// becomes a field, which is named after what it computes.
type matchScope struct {
	m *recognition
	// defines is the variable whose condition in DEFINE is being resolved. It is empty in MEASURES.
	defines string
	// values collects what the verb must compute, by the name of its field.
	values map[string]relation.MatchValue
	// readsMatch becomes true once the expression needs more than plain columns of the current row,
	// as it does for FIRST, an aggregate or a column of another variable.
	readsMatch bool
}

// Resolve implements bind.Resolver. A plain column such as A.price stands for LAST(A.price).
func (s *matchScope) Resolve(b *bind.Binder, e *syntax.Expr) *expr.Expr {
	if e.Kind == syntax.Column {
		return s.position(e, "LAST", 0)
	}
	if e.Kind != syntax.Call {
		return nil
	}
	if syntax.IsWindowFunction(e) {
		return b.Refuse(e.Pos, "OVER in MATCH_RECOGNIZE", "compute it in a subquery")
	}
	switch e.Text {
	case "FIRST", "LAST", "PREV":
		return s.navigation(e)
	case "MATCH_ROWTIME":
		return s.rowTime(e)
	case "ROW":
		return b.Row(s, e)
	case "NEXT":
		return b.Refuse(e.Pos, e.Text, "add a variable for the following row")
	case "CLASSIFIER":
		return b.Refuse(e.Pos, e.Text, "use CASE with the COUNT of a variable's column")
	case "MATCH_PROCTIME":
		if s.defines != "" || e.Args != nil {
			return b.Fail(e.Pos, "MATCH_PROCTIME() belongs to MEASURES, and takes no argument")
		}
		return expr.ProcTime()
	case "MATCH_NUMBER", "PROCTIME":
		return b.Refuse(e.Pos, e.Text+"() in MATCH_RECOGNIZE", "use MATCH_ROWTIME()")
	}
	if f := function.Find(e.Text); f != nil && f.Aggregate != "" {
		return s.aggregate(e)
	}
	return nil
}

// navigation checks a call such as PREV(value) or LAST(value, offset). The default offset is 1 for
// PREV, and 0 for the others.
func (s *matchScope) navigation(e *syntax.Expr) *expr.Expr {
	offset, valid := 0, len(e.Args) == 1
	if len(e.Args) == 2 && e.Args[1].Kind == syntax.Literal && e.Args[1].Type.IsInteger() {
		n, err := strconv.Atoi(e.Args[1].Text)
		offset, valid = n, err == nil && n >= 0 && n <= rowpattern.MaxOffset
	} else if e.Text == "PREV" {
		offset = 1
	}
	if !valid || e.Distinct || e.Filter != nil {
		return s.m.Fail(e.Pos, "expected %s(value) or %[1]s(value, offset), with a literal from 0 to %d",
			e.Text, rowpattern.MaxOffset)
	}
	s.readsMatch = true
	return s.position(e.Args[0], e.Text, offset)
}

// position returns the value of e in the row that FIRST, LAST or PREV selects. name is that
// function, and offset its second argument. The verb has no PREV, so that becomes LAST over all
// rows of the match. This works only in DEFINE, for the current row, and if the pattern ensures
// that the match has enough earlier rows.
func (s *matchScope) position(e *syntax.Expr, name string, offset int) *expr.Expr {
	row := &matchRow{m: s.m}
	arg := s.m.Storable(s.m.PerRow(s.m.Bind(row, e), name))
	v := relation.MatchValue{Function: "last", Variable: row.variable(e.Pos), Pos: e.Pos, Argument: arg, Offset: offset}
	current := v.Variable == "" || v.Variable == s.defines
	s.readsMatch = s.readsMatch || !current
	switch {
	case name == "FIRST":
		v.Function = "first"
	case name == "LAST", offset == 0:
	case !current || s.defines == "":
		return s.m.Refuse(e.Pos, "PREV of another variable or in MEASURES", "use LAST with an offset")
	case s.rowsBefore() < offset:
		return s.m.Refuse(e.Pos, "PREV of a row before the match", "start the pattern with a variable that has no condition")
	// PREV means an earlier row of the partition. A match consists of consecutive rows, so that is
	// also the earlier row of the match, whichever variable has taken it.
	default:
		v.Variable = ""
	}
	field := v.Function + "$" + expr.ShortHash(fmt.Sprintf("%s %d %s", v.Variable, offset, arg.Text))
	s.values[field] = v
	return expr.Stored(arg, expr.Field, field)
}

// rowsBefore returns the least number of rows that precede the variable of the condition.
func (s *matchScope) rowsBefore() (n int) {
	for _, step := range s.m.result.Pattern {
		if step.Variable == s.defines {
			break
		}
		n += step.Min
	}
	return n
}

// aggregate checks a call such as SUM(A.price), adds the values that the verb must compute for it,
// and returns the expression that reads them.
func (s *matchScope) aggregate(e *syntax.Expr) *expr.Expr {
	if e.Distinct {
		return s.m.Refuse(e.Pos, "DISTINCT in MATCH_RECOGNIZE", "compare the rows in DEFINE")
	}
	if !slices.Contains(bind.RunningAggregates, e.Text) {
		return s.m.Refuse(e.Pos, e.Text+" in MATCH_RECOGNIZE", "use one of "+strings.Join(bind.RunningAggregates, ", "))
	}
	row := &matchRow{m: s.m}
	call := s.m.Bind(row, e)
	s.readsMatch = true
	if call.Has(expr.HasError) {
		return call
	}
	variable := row.variable(e.Pos)
	read, aggregates := groups.StoreAggregate(s.m.Builder, call.Name+"$"+expr.ShortHash(variable+" "+call.Text), call)
	for field, a := range aggregates {
		// The verb uses the names first and last for the navigations FIRST and LAST. It calls the
		// aggregates first_value and last_value.
		if a.Function == "first" || a.Function == "last" {
			a.Function += "_value"
		}
		s.values[field] = relation.MatchValue{Function: a.Function, Variable: variable, Pos: e.Pos, Argument: a.Argument}
	}
	return read
}

// rowTime checks MATCH_ROWTIME, which is the event time of the result.
func (s *matchScope) rowTime(e *syntax.Expr) *expr.Expr {
	t := types.Of(s.m.time.Type.Kind)
	switch {
	case s.defines != "":
		return s.m.Fail(e.Pos, "MATCH_ROWTIME belongs to MEASURES; in DEFINE, read the time column")
	case len(e.Args) == 1 && expr.SameText(s.m.Bind(&matchRow{m: s.m}, e.Args[0]), s.m.time):
		t = s.m.time.Type
	case len(e.Args) > 0:
		return s.m.Fail(e.Pos, "MATCH_ROWTIME takes no argument, or the first column of ORDER BY")
	}
	return expr.New(expr.Part, "METADATA", t, expr.StringLiteral("timestamp"))
}
