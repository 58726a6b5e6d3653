package calls

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/inserts"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A function of the script gets an event for each row. If its only parameter is a table, the value
// of the event is that row. Otherwise the value has a field for each parameter: the row under the
// name of its table, null for the other tables, and the constants.
//
// As in Flink, the result has the columns of each table's PARTITION BY, those of the function, and
// rowtime if the call has on_time. A name that is taken gets a number.

// declared returns the description of a function of the script.
func declared(f *syntax.Function) function {
	described := function{check: checkProcess}
	for _, p := range f.Params {
		kind := valueParam
		if slices.Contains(f.TableParams, p.Name) {
			kind = tableParam
		}
		described.params = append(described.params, param{name: p.Name, kind: kind, optional: kind == valueParam})
	}
	return described
}

// process checks the call of a function of the script.
type process struct {
	*call
	result *relation.Process
	// partitions has the values after PARTITION BY for each table, in the types of the key.
	partitions [][]*expr.Expr
	// time is the first table's column of on_time, or nil.
	time *expr.Expr
}

func checkProcess(c *call) *relation.Relation {
	if !c.readsStreams() {
		return nil
	}

	p, earlier := process{call: c, result: &relation.Process{Declared: c.def.Function}}, len(c.Errors)
	for _, t := range c.tables {
		p.addTable(t)
	}
	if len(c.Errors) == earlier {
		p.alignKeys()
	}
	if len(c.Errors) > earlier {
		return nil
	}
	for i, t := range c.tables {
		p.result.Tables[i].Key = c.Apply(t.pos, "ROW", p.partitions[i]...)
		p.result.Tables[i].Value = p.valueOf(t)
		p.orderTies(t)
	}

	r := c.newRelation()
	r.Call.Process, r.Columns = p.result, p.columns()
	return c.copyOf(r, c.name+"-results")
}

// addTable checks the time and the partition of t.
func (p *process) addTable(t *table) {
	var own relation.ProcessTable
	time := p.timeOf(t)
	if time != nil {
		own.Retime = p.retime(t, time)
	}
	// The record gets its new time and key before the value of the event is computed.
	readsKey := slices.ContainsFunc(t.rows.Columns, func(c relation.Column) bool { return expr.ReadsKey(c.Read) })
	if readsKey || own.Retime != nil {
		t.rows = p.copyOf(t.rows, p.name+"-"+t.param+"-rows")
	}
	if own.Retime != nil {
		own.Retime = p.retime(t, p.timeOf(t))
	}

	switch {
	case !p.hasOnTime():
		p.result.Sorts = p.result.Sorts || time != nil
	case p.time == nil:
		p.time = time
	case time.Type.Kind != p.time.Type.Kind && !time.Has(expr.HasError) && !p.time.Has(expr.HasError):
		p.Errorf(time.Pos, "the times of the tables are of the types %s and %s; give them one type", p.time.Type, time.Type)
	}
	p.result.Tables, p.partitions = append(p.result.Tables, own), append(p.partitions, p.partitionOf(t))
}

// timeOf returns the column of t by which on_time or ORDER BY sorts the rows, or nil.
func (p *process) timeOf(t *table) *expr.Expr {
	var time *expr.Expr
	if p.hasOnTime() {
		time = p.onTimeOf(t)
	}
	if t.By == nil {
		if time == nil && slices.ContainsFunc(p.tables, func(other *table) bool { return other.By != nil }) {
			return p.Fail(t.pos, "another table has ORDER BY, so %s needs one too", t.param)
		}
		return time
	}

	first := t.By[0]
	sorted := p.Bind(t.scope(), first.Expr)
	switch {
	case sorted.Has(expr.HasError):
	case first.Descending:
		return p.Fail(first.Expr.Pos, "ORDER BY must start with the event time in ascending order; remove DESC")
	case time != nil && !time.Has(expr.HasError) && !expr.SameText(time, sorted):
		return p.Fail(first.Expr.Pos, "ORDER BY must start with %s, the column of on_time", time.Column)
	}
	return sorted
}

// alignKeys gives the PARTITION BY of all tables the same types, so that equal values are one key.
func (p *process) alignKeys() {
	first := p.partitions[0]
	for i, other := range p.partitions {
		if len(other) != len(first) {
			p.Errorf(p.tables[i].pos, "PARTITION BY has %d columns here, and %d for %s; give each table the same key",
				len(other), len(first), p.tables[0].param)
			return
		}
	}

	for part := range first {
		common := first[part].Type
		for _, other := range p.partitions {
			var fits bool
			common, fits = types.Common(common, other[part].Type)
			if !fits {
				p.Errorf(other[part].Pos, "%s is of type %s, and %s of %s is of type %s; use CAST in a view",
					other[part].Column, other[part].Type, first[part].Column, p.tables[0].param, first[part].Type)
				return
			}
		}
		for _, other := range p.partitions {
			converted := *p.Zone.Cast(other[part], common)
			converted.Column, other[part] = other[part].Column, &converted
		}
	}
}

// isRowAlone reports whether the value of an event is the row itself.
func (p *process) isRowAlone() bool { return len(p.result.Declared.Params) == 1 }

// fieldsOf returns the fields of a row of t, in their JSON form.
func (p *process) fieldsOf(t *table) (fields []relation.Column) {
	taken := relation.FieldSet{}
	for _, in := range p.Copies(t.pos, t.rows.Columns) {
		in.Field, in.Value = taken.Claim(in.Name), inserts.Written(p.Builder, in.Value, true)
		fields = append(fields, in)
	}
	return fields
}

// valueOf returns the fields of the event for a row of t.
func (p *process) valueOf(t *table) (fields []relation.Column) {
	if p.isRowAlone() {
		return p.fieldsOf(t)
	}

	for _, param := range p.result.Declared.Params {
		var value *expr.Expr
		switch i := slices.IndexFunc(p.tables, func(other *table) bool { return other.param == param.Name }); {
		case i < 0:
			value = p.constant(param)
		case p.tables[i] == t:
			value = p.rowOf(t)
		default:
			value = expr.CastTo(expr.Null(), p.rowOf(p.tables[i]).Type)
		}
		fields = append(fields, relation.Column{Name: param.Name, Field: param.Name, Value: p.Place(t.pos, value)})
	}
	return fields
}

func (p *process) rowOf(t *table) *expr.Expr {
	var pairs []*expr.Expr
	for _, field := range p.fieldsOf(t) {
		pairs = append(pairs, expr.StringLiteral(field.Field), field.Value)
	}
	return p.Apply(t.pos, "NAMED_ROW", pairs...)
}

// constant returns the argument of a parameter that is no table. It is null if the call lacks it.
func (p *process) constant(param types.Member) *expr.Expr {
	value := expr.Null()
	if e := p.args[param.Name].Value; e != nil {
		value = p.PerRow(p.Bind(clause.NewScope("", nil), e), "an argument")
	}
	switch {
	case value.Has(expr.HasError):
		return value
	case !value.Fits(param.Type):
		return p.Fail(value.Pos, "this is of type %s, and the parameter %s of %s is of type %s; use CAST",
			value.Type, param.Name, p.def.Name.Text, param.Type)
	}
	return inserts.Written(p.Builder, p.Zone.Cast(value, param.Type), true)
}

// orderTies checks the entries of ORDER BY after the time. Event time has only milliseconds, so a
// time with more digits is the first of them.
func (p *process) orderTies(t *table) {
	if t.By == nil {
		return
	}
	keys := t.By[1:]
	if p.Bind(t.scope(), t.By[0].Expr).Type.Fine {
		keys = t.By
	}

	for _, key := range keys {
		value := p.Bind(p.eventScope(t), key.Expr)
		switch {
		case !p.hasOnTime():
			p.Unsupported(key.Expr.Pos, "sorting the rows of one millisecond without on_time",
				"add on_time, or sort only by a TIMESTAMP(3)")
		case len(p.tables) > 1:
			p.Unsupported(key.Expr.Pos, "sorting the rows of one millisecond of several tables",
				"combine the tables with UNION ALL, or remove ORDER BY")
		case value.Contains(func(e *expr.Expr) bool { return e.Type.Holds(types.Bytes) }):
			p.Unsupported(key.Expr.Pos, "sorting by BYTES here", "sort by a column with TO_HEX of the bytes")
		default:
			p.result.ThenBy = append(p.result.ThenBy, p.Terms(p.Storable(p.PerRow(value, "ORDER BY")), key)...)
		}
	}
}

// eventScope returns the columns of t as they are read from the value of an event.
func (p *process) eventScope(t *table) *clause.Scope {
	var columns []relation.Column
	for i, field := range p.fieldsOf(t) {
		m := types.Member{Name: field.Field, Type: t.rows.Columns[i].Read.Type}
		read := expr.New(expr.Field, m.Name, m.Type)
		if !p.isRowAlone() {
			row := expr.New(expr.Field, t.param, types.Nest(types.Struct, m))
			read = p.Apply(t.pos, "ITEM", row, expr.StringLiteral(m.Name))
		}
		columns = append(columns, relation.Column{Name: field.Name, Read: read})
	}
	return clause.NewScope(t.Rows.Table.Text, columns)
}

// columns returns the columns of the result.
func (p *process) columns() (columns []relation.Column) {
	taken := relation.FieldSet{}
	for _, partition := range p.partitions {
		for i, value := range partition {
			read := expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1))
			columns = append(columns, relation.Column{Name: taken.Claim(value.Column), Read: read})
		}
	}
	for _, m := range p.result.Declared.Returns.Element().Members() {
		columns = append(columns, relation.Column{Name: taken.Claim(m.Name), Read: expr.New(expr.Field, m.Name, m.Type)})
	}
	if p.time != nil {
		columns = append(columns, rowTime(taken, p.time))
	}
	return columns
}
