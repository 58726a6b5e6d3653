package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// query returns a new relation with a Query, or nil if an error leaves its columns unknown.
func (c *checker) query(name string, s *syntax.Select) *Relation {
	return complete(c.builder, c.block(name, s))
}

// block is query without the limit of ORDER BY or ROW_NUMBER. With those, the result has a numbering.
func (c *checker) block(name string, s *syntax.Select) *Relation {
	if s.Qualify != nil && needsOverVerb(s) {
		return qualifyOver(c, name, s)
	}
	if s.Qualify != nil {
		return c.qualify(name, s)
	}
	if !c.admit(s.Pos, max(len(s.Items), len(s.GroupBy))) {
		return nil
	}
	defer func(outer int) { c.visible = c.visible[:outer] }(len(c.visible))
	for _, v := range s.With {
		c.declare(v.Name, c.view(name+"-"+v.Name.Text, v))
	}
	_, previously := c.hints(s)
	q := fromContext{name: name, previously: previously, where: s.Where, hints: s.Hints, grouped: s.Grouped || s.Distinct}
	if s.Contains(isSubquery) {
		return withSubqueries(c, q, s)
	}
	in := inputOf(c, q, s)
	switch {
	case in == nil:
		return nil
	case in.sessionRows != nil:
		return overSessions(c, q, s, in)
	}
	return c.selectOver(q, s, in)
}

// selectOver is block once FROM is checked.
func (c *checker) selectOver(q fromContext, s *syntax.Select, in *input) *Relation {
	name, previously := q.name, q.previously
	if !groupWindow(c.builder, q, in, s) {
		return nil
	}
	requireHintedTables(c.builder, s, in)
	ttl, _ := c.hints(s) // without the entries that the joins have used
	in.names.updating = in.Updating
	if in.Updating && in.condition == nil && s.Contains(callsProcTime) {
		stampRows(c.builder, q, s.Pos, in)
	}
	r := &Relation{Name: name, Previously: previously, Pos: s.Pos, Facts: in.Facts, Query: &Query{Input: in.Relation}}
	if r.Columns = c.items(in.names, s); r.Columns == nil {
		return nil
	}
	c.where(r, in.names, in.where, "WHERE")
	if in.condition != nil {
		r.Query.Where = allTrue(c.binder, append(operandsOfAnd(in.condition), operandsOfAnd(r.Query.Where)...))
	}
	selected := len(r.Columns)
	n := numberingOf(c.builder, r, *in.names, s)
	finish := compute
	if slices.ContainsFunc(r.Columns, usesOver) {
		finish = computeOver
	} else if in.window.onlyGroups() && n == nil && !s.Distinct && !aggregatesRows(r, s) {
		r.pending = &pendingWindow{input: in.Relation, columns: in.names.columns, window: in.window}
		return r
	}
	r = finish(c.builder, r, in, s, Group{Pos: s.Pos, TTL: ttl})
	if n == nil {
		return r
	}
	n.candidates, n.ttl = r, ttl
	return &Relation{
		Name: name, Previously: previously, Pos: s.Pos, Columns: slices.Clone(r.Columns[:selected]), numbering: n,
	}
}

// where gives r a condition, unless e is nil.
func (b *builder) where(r *Relation, names *scope, e *syntax.Expr, clause string) {
	if e != nil {
		r.Query.Where = b.perRow(b.condition(names, e, clause), clause)
	}
}

// compute checks GROUP BY, HAVING and DISTINCT, and returns the relation with the final columns.
func compute(b *builder, r *Relation, in *input, s *syntax.Select, group Group) *Relation {
	aggregates, missing := aggregatesRows(r, s), b.missingBounds
	switch {
	case aggregates:
		groupBy(b, r, in, s, group)
	case s.Distinct:
		groupByKeys(b, r, in, valuesOf(r.Columns), group)
	default:
		b.project(r, slices.Concat(in.names.columns, in.times))
	}
	requireWindowGroup(b, r, in.window)
	if b.missingBounds > missing && in.window != nil {
		b.forms.expanded[in.window.call] = true
	}
	if aggregates && s.Distinct {
		return distinctOf(b, r, group)
	}
	return r
}

func aggregatesRows(r *Relation, s *syntax.Select) bool {
	return s.Grouped || s.Having != nil ||
		slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Value.has(hasAggregate) })
}

func valuesOf(columns []Column) (values []*Expr) {
	for _, c := range columns {
		values = append(values, c.Value)
	}
	return values
}

// items returns the SELECT list with Name and Value, or nil after an error.
func (c *checker) items(names *scope, s *syntax.Select) (columns []Column) {
	for _, item := range s.Items {
		switch e := item.Expr; {
		case e.Over != nil && !countsByTime(c.builder, names, s, e):
			name := cmp.Or(item.Alias.Text, fmt.Sprint(unnamed, len(columns)))
			columns = append(columns, Column{Name: name, Value: c.place(e.Pos, intLiteral(0)), over: e.Over})
		case e.Kind != syntax.Star:
			value := c.storable(c.bind(names.withOver(), e))
			name := cmp.Or(item.Alias.Text, value.column, e.Name.Text, fmt.Sprintf("%s%d", unnamed, len(columns)))
			columns = append(columns, Column{Name: name, Value: value})
		case !names.isTable(c.binder, e.Table):
			return nil
		case len(names.columns) == 0:
			c.Errorf(e.Pos, "* finds no columns; add FROM, or declare the columns with CREATE TABLE")
			return nil
		default:
			columns = append(columns, c.copies(e.Pos, names.of(e.Table))...)
		}
		if len(columns) > maxColumns {
			c.Errorf(item.Expr.Pos, "a query may have %d columns", maxColumns)
			return nil
		}
	}
	return columns
}

// unnamed starts the name of a column without an alias.
const unnamed = "EXPR$"

func (b *builder) copies(at syntax.Pos, inputs []Column) (columns []Column) {
	for _, in := range inputs {
		columns = append(columns, Column{Name: in.Name, Value: b.place(at, in.reference())})
	}
	return columns
}

// project completes the columns of r. One that copies one of inputs stays a key or the event time.
func (b *builder) project(r *Relation, inputs []Column) {
	special := map[string]Column{}
	for _, in := range inputs {
		if in.fromKey != nil {
			special[in.read.Text] = in
		}
	}
	taken := fieldSet{}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.Field = taken.claim(fieldFor(column.Name))
		column.read = stored(b.withoutHop(column.Value), Field, column.Field)
		column.fromKey = special[column.Value.Text].fromKey
		if column.Value.Type.IsTimestamp() {
			column.timing, column.isProcTime = timingOf(column.Value, inputs), isProcTime(column.Value, inputs)
		}
		column.spellsKey = spelledKey(column.Value, special)
		column.repeats = readsRepeatedBound(column.Value, inputs)
		if column.Value.Constant() {
			column.fromKey = column.Value
		}
	}
}

// ownFields are the names that records and windows use themselves.
var ownFields = []string{
	"key", "value", "headers", "timestamp", "topic", "partition", "offset", "window_start", "window_end",
}

// fieldFor returns the field for a column between two operators.
func fieldFor(name string) string {
	if slices.Contains(ownFields, name) {
		return name + "$"
	}
	return name
}

// fieldSet has the fields of one record.
type fieldSet map[string]bool

// claim adds and returns name, with a number after it if it is taken.
func (s fieldSet) claim(name string) string {
	field := name
	for n := 0; s[field]; n++ {
		field = fmt.Sprintf("%s%d", name, n)
	}
	s[field] = true
	return field
}

// selectAll returns a further query that copies the columns of another.
func (b *builder) selectAll(of *Relation, role string) *Relation {
	r := &Relation{Name: of.Name + role, Pos: of.Pos, Facts: of.Facts, Query: &Query{Input: of}}
	for i, column := range of.Columns {
		r.Columns = append(r.Columns, b.copies(column.Value.Pos, of.Columns[i:i+1])...)
	}
	return r
}

// distinctOf returns the different rows of a query that has its own GROUP BY.
func distinctOf(b *builder, of *Relation, g Group) *Relation {
	const role = "-distinct"
	r := b.selectAll(of, role)
	if of.Previously != "" {
		r.Previously = of.Previously + role
	}
	groupByKeys(b, r, &input{Relation: of}, valuesOf(r.Columns), g)
	return r
}

// hints returns what the hints of s and the session say.
func (b *builder) hints(s *syntax.Select) (ttl, previously string) {
	ttl = b.session.TTL
	for _, h := range s.Hints {
		switch name := strings.ToUpper(h.Name.Text); {
		case name != "PREVIOUSLY" && name != "STATE_TTL":
			b.Warnf(h.Name.Pos, "the hint %s is ignored; Weir knows PREVIOUSLY and STATE_TTL", name)
		case len(h.Args) == 0 || len(h.Args) > 1 && name == "PREVIOUSLY" || (h.Args[0].Value == "") != (name == "PREVIOUSLY"):
			b.Errorf(h.Name.Pos, "expected PREVIOUSLY('old_name') or STATE_TTL('table' = '1 d')")
		case name == "PREVIOUSLY":
			previously = h.Args[0].Key
		default:
			for _, entry := range h.Args {
				if !b.joinHints[entry.Pos] {
					ttl = connector.Duration(entry, b.Report)
				}
			}
		}
	}
	return ttl, previously
}
