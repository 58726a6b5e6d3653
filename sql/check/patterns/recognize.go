package patterns

import (
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/windows"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// recognition checks one MATCH_RECOGNIZE.
type recognition struct {
	*clause.Builder
	def    *syntax.Recognize
	result *relation.Recognize
	// names has the columns of the input, and time is the first entry of ORDER BY.
	names *clause.Scope
	time  *expr.Expr
	// variables are spelled as PATTERN first has them.
	variables []string
}

// Check checks the MATCH_RECOGNIZE of f over its input rows, and returns the matches. It returns
// nil after an error, or if rows is nil.
func Check(b *clause.Builder, q clause.Context, f *syntax.From, rows *relation.Relation) *clause.Input {
	def := f.Recognize
	// Admit counts the query against the script's limits on queries and columns.
	if rows == nil || !b.Admit(def.Pos, len(def.Partition)+len(def.By)+len(def.Measures)) {
		return nil
	}
	if rows.Updating {
		b.Unsupported(def.Pos, "MATCH_RECOGNIZE over rows that change", "read a stream, or group by a window")
		return nil
	}
	alias := cmp.Or(f.Alias.Text, f.Table.Text, "subquery")
	r := &relation.Relation{
		Name: q.Name, Previously: q.Previously, Pos: def.Pos, Facts: relation.Facts{Timed: true, Branches: rows.Branches},
	}
	// For a side of a join, q.Name is that of the whole query. The alias tells the sides apart.
	if q.Joined {
		r.AddToNames("-" + alias)
	}
	m := recognition{Builder: b, def: def}
	if !m.check(r, rows, f.Table.Text) {
		return nil
	}
	// The columns of r are still expressions over the key and the values of the match. A further
	// query computes them, and stores each in a field for the rest of the statement to read.
	measures := b.SelectAll(r, "-measures")
	b.Project(measures, r.Columns)
	return &clause.Input{Relation: measures, Names: b.Aliased(f, measures.Columns), Alias: alias, Where: q.Where}
}

var capitalized = regexp.MustCompile(`^[A-Z]\w*$`)

// verbVariable returns the name of a pattern variable in the verb. Lower-case words such as "in"
// and "not" are keywords there, so only a name that starts with a capital stays as it is. Another
// plain name gets a prefix, and any other is replaced by its hash.
func verbVariable(name string) string {
	switch {
	case capitalized.MatchString(name):
		return name
	case relation.PlainField.MatchString(name):
		return "_" + name
	}
	return "v" + expr.ShortHash(name)
}

// check completes the relation r with the matches in rows, and reports whether its columns are
// known. table is the name by which expressions may qualify the columns of rows.
//
// The order of the calls matters. pattern collects the variables that conditions and measures refer
// to. The timing of a measure needs the results of orderRows and within. The unread columns can be
// dropped only when all expressions are bound.
func (m *recognition) check(r, rows *relation.Relation, table string) bool {
	// The operator replaces the key of its records, so a query first copies the columns into fields.
	events := &relation.Relation{
		Name: r.Name + "-events", Pos: r.Pos, Facts: rows.Facts, Query: &relation.Query{Input: rows},
	}
	events.Columns = m.Copies(r.Pos, rows.Columns)
	m.Project(events, rows.Columns)
	m.names = clause.NewScope(table, events.Columns)
	// The scope calls Use when an expression reads a column. Unread columns are dropped below.
	used := map[string]bool{}
	for i, column := range m.names.Columns {
		m.names.Columns[i].Use = func() { used[column.Field] = true }
	}
	m.result = &relation.Recognize{
		Input: events, Tested: map[string]relation.MatchValue{}, Measured: map[string]relation.MatchValue{},
		TTL: m.Session.TTL, Limit: m.def.Limit, Timeouts: m.def.Timeouts,
	}
	if !m.orderRows(rows) {
		return false
	}
	m.pattern()
	m.within()
	m.conditions()
	r.Recognize, r.Columns = m.result, m.measures(m.partition())
	events.Columns = slices.DeleteFunc(relation.SortedByField(events.Columns), func(c relation.Column) bool {
		return !used[c.Field]
	})
	if len(r.Columns) == 0 {
		m.Errorf(r.Pos, "MATCH_RECOGNIZE has no columns; add MEASURES or PARTITION BY")
	}
	return len(r.Columns) > 0
}

// orderRows checks ORDER BY, and reports whether it starts with a time.
func (m *recognition) orderRows(rows *relation.Relation) bool {
	first := m.def.By[0]
	m.time = m.Bind(m.names, first.Expr)
	if first.Descending {
		m.Errorf(first.Expr.Pos, "ORDER BY must start with the event time in ascending order; remove DESC")
	}
	if relation.IsProcTime(m.time, m.names.Columns) {
		return m.orderByArrival()
	}

	// Event time has only milliseconds. If the column is more precise (Fine), its full value is the
	// first tie-breaker between rows of the same millisecond.
	if m.time.Type.Fine {
		m.result.ThenBy = append(m.result.ThenBy, relation.Term{Value: m.time})
	}
	for _, key := range m.def.By[1:] {
		value := m.Storable(m.PerRow(m.Bind(m.names, key.Expr), "ORDER BY"))
		m.result.ThenBy = append(m.result.ThenBy, m.Terms(value, key)...)
	}

	t := m.BoundedTime(m.time, rows, m.names.Columns)
	m.result.Retime = relation.RetimeColumns(m.names.Columns, m.time, t)
	return t.Known
}

// orderByArrival checks ORDER BY PROCTIME(), which takes the rows as they arrive. The rows still
// need a time, which ends partial matches.
func (m *recognition) orderByArrival() bool {
	for _, key := range m.def.By[1:] {
		m.Bind(m.names, key.Expr)
		m.Warnf(key.Expr.Pos, "rows never tie by PROCTIME(), so this part of ORDER BY has no effect")
	}

	// Use the Kafka timestamps if the input allows that, and otherwise the event time that it has.
	events := m.result.Input
	rows := windows.ByKafkaTime(events.Query.Input)
	if rows == nil {
		rows = windows.WithAnyTime(events.Query.Input)
	}
	if rows == nil {
		m.Unsupported(m.time.Pos, "MATCH_RECOGNIZE for rows that come from no table", "insert them into a table first")
		return false
	}

	events.Query.Input, events.Timed = rows, true
	// A timing is relative to the event time of the rows, which may just have been replaced.
	m.names.Columns = relation.WithoutTiming(m.names.Columns)
	m.result.OnArrival = true
	return true
}

// partition makes PARTITION BY the key, and returns the result's columns for it. Such a column is
// read back from the key as KEY(n), unless it is a constant, which KeyParts omits from the key.
// KEY(n) is a short text that stands for the whole key, so Weighing adds the size of the key to it,
// for the limit on the size of expressions (expr.MaxWeight).
func (m *recognition) partition() (columns []relation.Column) {
	var values []*expr.Expr
	for _, e := range m.def.Partition {
		values = append(values, m.Bind(m.names, e))
	}
	parts := expr.KeyParts(values)
	m.result.Key = m.Apply(m.def.Pos, "ROW", parts...)
	for _, value := range values {
		column := relation.Column{Name: value.Column, Value: value, Read: value}
		if i := slices.IndexFunc(parts, func(part *expr.Expr) bool { return expr.SameText(part, value) }); i >= 0 {
			column.Read = expr.Weighing(expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1)), m.result.Key.Weight)
		}
		columns = append(columns, column)
	}
	return columns
}

// variable returns the verbVariable that a name stands for, or "" after an error.
func (m *recognition) variable(name syntax.Name) string {
	if i := m.Find("pattern variable", name, m.variables); i >= 0 {
		return verbVariable(m.variables[i])
	}
	return ""
}

// pattern copies PATTERN and AFTER MATCH SKIP to the result, with the verb's names for the
// variables. It also collects m.variables.
func (m *recognition) pattern() {
	for i, step := range m.def.Pattern {
		name := m.def.Variables[i].Text
		if !slices.Contains(m.variables, name) {
			m.variables = append(m.variables, name)
		}
		step.Variable = verbVariable(name)
		m.result.Pattern = append(m.result.Pattern, step)
	}
	m.result.Skip = m.def.Skip
	if m.def.SkipTo.Text != "" {
		m.result.Skip += " " + m.variable(m.def.SkipTo)
	}
}

// within checks WITHIN, and stores it in milliseconds.
func (m *recognition) within() {
	e := m.def.Within
	if e == nil {
		if m.def.Timeouts {
			m.Errorf(m.def.Pos, "SHOW TIMEOUT MATCHES needs a time limit; add WITHIN INTERVAL '15' MINUTE after PATTERN")
		}
		return
	}
	n, ok := expr.MillisOf(m.Bind(clause.NewScope("", nil), e))
	m.result.Within = n
	if !ok || n <= 0 || n > expr.MaxShift {
		m.Errorf(e.Pos, "expected a positive literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
	}
}

// conditions checks DEFINE. A variable without a condition accepts every row.
func (m *recognition) conditions() {
	defined := map[string]*expr.Expr{}
	for _, item := range m.def.Define {
		switch variable := m.variable(item.Alias); {
		case defined[variable] != nil:
			m.Errorf(item.Alias.Pos, "%s is defined twice; combine the conditions with AND", item.Alias.Text)
		case variable != "":
			defined[variable] = m.define(variable, item.Expr)
		}
	}
	always := m.Place(m.def.Pos, expr.New(expr.Literal, "TRUE", types.Of(types.Boolean)))
	for _, variable := range m.result.Pattern.Variables() {
		m.result.Conditions = append(m.result.Conditions, relation.Column{
			Field: variable, Value: cmp.Or(defined[variable], always),
		})
	}
}

// define checks the condition e of a variable. If it reads only the current row, the result reads
// the input's columns directly. Otherwise it reads values of the match, which go into Tested.
func (m *recognition) define(variable string, e *syntax.Expr) *expr.Expr {
	names := &matchScope{m: m, defines: variable, values: map[string]relation.MatchValue{}}
	condition := m.Condition(names, e, "DEFINE")
	// Bind a condition on the current row again, without values of the match. The verb can then
	// test each row once, instead of once for each partial match.
	if !names.readsMatch && !condition.Has(expr.HasError) {
		return m.Condition(&matchRow{m: m}, e, "DEFINE")
	}
	maps.Copy(m.result.Tested, names.values)
	return condition
}

// measures appends the columns of MEASURES.
func (m *recognition) measures(columns []relation.Column) []relation.Column {
	names := &matchScope{m: m, values: m.result.Measured}
	for _, item := range m.def.Measures {
		if slices.ContainsFunc(columns, func(c relation.Column) bool { return c.Name == item.Alias.Text }) {
			m.Errorf(item.Alias.Pos, "the result has a column %s already; choose another name", item.Alias.Text)
		}
		value := m.Storable(m.Bind(names, item.Expr))
		column := relation.Column{Name: item.Alias.Text, Value: value, Read: value, Timing: m.measureTiming(value)}
		columns = append(columns, column)
	}
	// The verb match requires at least one value to compute, so add a count that nothing reads.
	if len(names.values) == 0 {
		names.values["rows$"] = relation.MatchValue{Function: "count", Pos: m.def.Pos}
	}
	return columns
}

// measureTiming returns the timing of a measure. Apart from MATCH_ROWTIME, it is known only for a
// time that is taken from one row of the match, as by FIRST or MAX, and only with WITHIN. A match
// is decided at most WITHIN after its first row, which bounds the age of that time.
func (m *recognition) measureTiming(measure *expr.Expr) eventtime.Timing {
	if measure.Op == expr.Part { // MATCH_ROWTIME
		return eventtime.Exactly(0)
	}

	v := m.result.Measured[measure.Name]
	picksRow := slices.Contains([]string{"first", "last", "min", "max", "first_value", "last_value"}, v.Function)
	if measure.Op != expr.Field || !picksRow || m.result.Within == 0 {
		return eventtime.Timing{}
	}

	t := relation.TimingOf(v.Argument, m.names.Columns).ByValue()
	// The measure can be null if its variable may have no row, also in a match that has timed out,
	// or if an offset leads past those rows.
	required := v.Variable == ""
	for _, step := range m.result.Pattern {
		required = required || step.Variable == v.Variable && step.Min > 0 && !m.result.Timeouts
	}

	nullable := t.Nullable || !required || v.Offset > 0
	return eventtime.Timing{Known: t.Known, Lag: t.Lag, Nullable: nullable}.HeldFor(m.result.Within)
}
