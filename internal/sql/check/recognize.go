package check

import (
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Recognize is MATCH_RECOGNIZE, in the terms of the verb match.
type Recognize struct {
	// Input has a Query with the columns that the clause reads.
	Input *Relation
	// Retime is nil if the rows are in the order of their event time.
	Retime *Retime
	// OnArrival is true for ORDER BY PROCTIME().
	OnArrival bool
	// Key is a ROW of the partition. ThenBy orders the rows of one time.
	Key     *Expr
	ThenBy  []Term
	Pattern rowpattern.Pattern
	Skip    string
	// Conditions has each variable as a Field. A condition reads either the input or Tested.
	Conditions []Column
	// Tested and Measured have, by field, the values that DEFINE and MEASURES read.
	Tested, Measured map[string]MatchValue
	// Within is in milliseconds. If it is 0, TTL applies, which is as in Group.
	Within int64
	TTL    string
	// Limit is 0 for the default.
	Limit int
	// Timeouts adds a row for each partial match that runs out of time.
	Timeouts bool
}

// recognition checks one MATCH_RECOGNIZE.
type recognition struct {
	*builder
	def    *syntax.Recognize
	result *Recognize
	// names has the columns of the input, and time is the first entry of ORDER BY.
	names *scope
	time  *Expr
	// variables are spelled as PATTERN first has them.
	variables []string
}

// recognized returns the matches in rows, the input of f. Both are nil after an error.
func recognized(b *builder, q fromContext, f *syntax.From, rows *Relation) *input {
	def := f.Recognize
	if rows == nil || !b.admit(def.Pos, len(def.Partition)+len(def.By)+len(def.Measures)) {
		return nil
	}
	if rows.Updating {
		b.Unsupported(def.Pos, "MATCH_RECOGNIZE over rows that change", "read a stream, or group by a window")
		return nil
	}
	alias := cmp.Or(f.Alias.Text, f.Table.Text, "subquery")
	r := &Relation{
		Name: q.name, Previously: q.previously, Pos: def.Pos, Facts: Facts{Timed: true, branches: rows.branches},
	}
	if q.joined {
		r.addToNames("-" + alias)
	}
	m := recognition{builder: b, def: def}
	if !m.check(r, rows, f.Table.Text) {
		return nil
	}
	measures := b.selectAll(r, "-measures")
	b.project(measures, r.Columns)
	return &input{Relation: measures, names: b.aliased(f, measures.Columns), alias: alias, where: q.where}
}

// check completes r, and reports whether its columns are known.
func (m *recognition) check(r, rows *Relation, table string) bool {
	// The operator replaces the key of its records, so a query first copies the columns into fields.
	events := &Relation{Name: r.Name + "-events", Pos: r.Pos, Facts: rows.Facts, Query: &Query{Input: rows}}
	events.Columns = m.copies(r.Pos, rows.Columns)
	m.project(events, rows.Columns)
	m.names = newScope(table, events.Columns)
	used := map[string]bool{}
	for i, column := range m.names.columns {
		m.names.columns[i].use = func() { used[column.Field] = true }
	}
	m.result = &Recognize{
		Input: events, Tested: map[string]MatchValue{}, Measured: map[string]MatchValue{},
		TTL: m.session.TTL, Limit: m.def.Limit, Timeouts: m.def.Timeouts,
	}
	if !m.orderRows() {
		return false
	}
	m.pattern()
	m.within()
	m.conditions()
	r.Recognize, r.Columns = m.result, m.measures(m.partition())
	events.Columns = slices.DeleteFunc(sortedByField(events.Columns), func(c Column) bool { return !used[c.Field] })
	if len(r.Columns) == 0 {
		m.Errorf(r.Pos, "MATCH_RECOGNIZE has no columns; add MEASURES or PARTITION BY")
	}
	return len(r.Columns) > 0
}

// orderRows checks ORDER BY, and reports whether it starts with a time.
func (m *recognition) orderRows() bool {
	first := m.def.By[0]
	m.time = m.bind(m.names, first.Expr)
	if first.Descending {
		m.Errorf(first.Expr.Pos, "ORDER BY must start with the event time in ascending order; remove DESC")
	}
	if isProcTime(m.time, m.names.columns) {
		return m.orderByArrival()
	}

	for _, key := range m.def.By[1:] {
		value := m.storable(m.perRow(m.bind(m.names, key.Expr), "ORDER BY"))
		if value.Type.IsNested() {
			m.Errorf(key.Expr.Pos, "a value of type %s has no order; sort by its parts", value.Type)
		}
		if key.NullsFirst {
			m.result.ThenBy = append(m.result.ThenBy, Term{m.apply(value.Pos, "IS NULL", value), true})
		}
		m.result.ThenBy = append(m.result.ThenBy, Term{value, key.Descending})
	}

	t := m.boundedTime(m.time, m.names.columns)
	m.result.Retime = retimeColumns(m.names.columns, m.time, t)
	return t.known
}

// orderByArrival is orderRows for PROCTIME(). The rows still need a time, which ends partial matches.
func (m *recognition) orderByArrival() bool {
	for _, key := range m.def.By[1:] {
		m.bind(m.names, key.Expr)
		m.Warnf(key.Expr.Pos, "rows never tie by PROCTIME(), so this part of ORDER BY has no effect")
	}

	events := m.result.Input
	rows := byKafkaTime(events.Query.Input)
	if rows == nil {
		rows = withAnyTime(events.Query.Input)
	}
	if rows == nil {
		m.Unsupported(m.time.Pos, "MATCH_RECOGNIZE for rows that come from no table", "insert them into a table first")
		return false
	}

	events.Query.Input, events.Timed = rows, true
	m.names.columns = withoutTiming(m.names.columns)
	m.result.OnArrival = true
	return true
}

// partition sets the key, and returns its columns.
func (m *recognition) partition() (columns []Column) {
	var values []*Expr
	for _, e := range m.def.Partition {
		values = append(values, m.bind(m.names, e))
	}
	parts := keyParts(values)
	m.result.Key = m.apply(m.def.Pos, "ROW", parts...)
	for _, value := range values {
		column := Column{Name: value.column, Value: value, read: value}
		if i := slices.IndexFunc(parts, func(part *Expr) bool { return sameText(part, value) }); i >= 0 {
			column.read = weighing(stored(value, Part, "KEY", intLiteral(i+1)), m.result.Key.weight)
		}
		columns = append(columns, column)
	}
	return columns
}

var capitalized = regexp.MustCompile(`^[A-Z]\w*$`)

// verbVariable returns the name of a variable in the verb, where in and not are keywords.
func verbVariable(name string) string {
	switch {
	case capitalized.MatchString(name):
		return name
	case plainField.MatchString(name):
		return "_" + name
	}
	return "v" + shortHash(name)
}

// variable returns the verbVariable that a name stands for, or "" after an error.
func (m *recognition) variable(name syntax.Name) string {
	if i := m.find("pattern variable", name, m.variables); i >= 0 {
		return verbVariable(m.variables[i])
	}
	return ""
}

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

func (m *recognition) within() {
	e := m.def.Within
	if e == nil {
		if m.def.Timeouts {
			m.Errorf(m.def.Pos, "SHOW TIMEOUT MATCHES needs a time limit; add WITHIN INTERVAL '15' MINUTE after PATTERN")
		}
		return
	}
	n, ok := millisOf(m.bind(newScope("", nil), e))
	m.result.Within = n
	if !ok || n <= 0 || n > maxShift {
		m.Errorf(e.Pos, "expected a positive literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
	}
}

// conditions checks DEFINE. A variable without a condition accepts every row.
func (m *recognition) conditions() {
	defined := map[string]*Expr{}
	for _, item := range m.def.Define {
		switch variable := m.variable(item.Alias); {
		case defined[variable] != nil:
			m.Errorf(item.Alias.Pos, "%s is defined twice; combine the conditions with AND", item.Alias.Text)
		case variable != "":
			defined[variable] = m.define(variable, item.Expr)
		}
	}
	always := m.place(m.def.Pos, newExpr(Literal, "TRUE", types.Of(types.Boolean)))
	for _, variable := range m.result.Pattern.Variables() {
		m.result.Conditions = append(m.result.Conditions, Column{Field: variable, Value: cmp.Or(defined[variable], always)})
	}
}

func (m *recognition) define(variable string, e *syntax.Expr) *Expr {
	names := &matchScope{m: m, defines: variable, values: map[string]MatchValue{}}
	condition := m.condition(names, e, "DEFINE")
	if !names.readsMatch && !condition.has(hasError) { // the verb then tests each row only once
		return m.condition(&matchRow{m: m}, e, "DEFINE")
	}
	maps.Copy(m.result.Tested, names.values)
	return condition
}

// measures appends the columns of MEASURES.
func (m *recognition) measures(columns []Column) []Column {
	names := &matchScope{m: m, values: m.result.Measured}
	for _, item := range m.def.Measures {
		if slices.ContainsFunc(columns, func(c Column) bool { return c.Name == item.Alias.Text }) {
			m.Errorf(item.Alias.Pos, "the result has a column %s already; choose another name", item.Alias.Text)
		}
		value := m.storable(m.bind(names, item.Expr))
		column := Column{Name: item.Alias.Text, Value: value, read: value, timing: m.measureTiming(value)}
		columns = append(columns, column)
	}
	if len(names.values) == 0 { // the verb needs a field
		names.values["rows$"] = MatchValue{Function: "count", Pos: m.def.Pos}
	}
	return columns
}
