package clause

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file builds the result columns of a query from its SELECT list. Each column inherits what is
// known about the input column that it copies, such as being the event time or a part of the key.

// Project completes the columns of r, which have only Name and Value so far. Each gets a unique
// field, and the expression that reads it. inputs has the columns that the values read. A column that
// copies a part of the key inherits FromKey, the expression that reads it from the key alone. A
// timestamp column gets its timing from the timings of inputs.
func (b *Builder) Project(r *relation.Relation, inputs []relation.Column) {
	special := map[string]relation.Column{}
	for _, in := range inputs {
		if in.FromKey != nil {
			special[in.Read.Text] = in
		}
	}
	taken := relation.FieldSet{}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.Field = taken.Claim(relation.FieldFor(column.Name))
		// WithoutHop refuses a bound of a HOP or SESSION window that the query has not grouped by.
		column.Read = expr.Stored(b.WithoutHop(column.Value), expr.Field, column.Field)
		column.FromKey = special[column.Value.Text].FromKey
		if column.Value.Type.IsTimestamp() {
			column.Timing, column.IsProcTime = relation.TimingOf(column.Value, inputs), relation.IsProcTime(column.Value, inputs)
		}
		column.SpellsKey = spelledKey(column.Value, special)
		column.Repeats = relation.ReadsRepeatedBound(column.Value, inputs)
		if column.Value.Constant() { // like a part of the key, a constant is known without the value
			column.FromKey = column.Value
		}
	}
}

// Copies returns a SELECT list that copies inputs.
func (b *Builder) Copies(at syntax.Pos, inputs []relation.Column) (columns []relation.Column) {
	for _, in := range inputs {
		columns = append(columns, relation.Column{Name: in.Name, Value: b.Place(at, in.Reference())})
	}
	return columns
}

// SelectAll returns a further query that copies the columns of another. role is appended to its
// name. The caller completes the columns with Project.
func (b *Builder) SelectAll(of *relation.Relation, role string) *relation.Relation {
	r := &relation.Relation{Name: of.Name + role, Pos: of.Pos, Facts: of.Facts, Query: &relation.Query{Input: of}}
	for i, column := range of.Columns {
		r.Columns = append(r.Columns, b.Copies(column.Value.Pos, of.Columns[i:i+1])...)
	}
	return r
}

// Where gives r the condition e, unless e is nil. It leaves out the equalities that a lookup in a
// database has checked already; see Ensured.
func (b *Builder) Where(r *relation.Relation, names *Scope, e *syntax.Expr, clause string) {
	if e != nil {
		r.Query.Where = b.PerRow(b.Condition(names, b.Ensured.assume(e), clause), clause)
	}
}

// spelledKey returns a part of the key whose different values give different results of e, or nil.
// For 'shop-' || id or id + 1, that is id: such a column identifies a row as well as id does. parts
// has the columns with a FromKey, by the texts that read them.
func spelledKey(e *expr.Expr, parts map[string]relation.Column) *expr.Expr {
	keeps := (e.Op == expr.Call || e.Op == expr.Cast) && expr.KeepsArguments(e) || shiftsInteger(e)
	if part := parts[e.Text].FromKey; part != nil || !keeps {
		return part
	}

	for _, arg := range e.Args {
		if part := spelledKey(arg, parts); part != nil {
			return part
		}
	}
	return nil
}

// shiftsInteger reports whether e is the sum or the difference of an integer and a constant.
func shiftsInteger(e *expr.Expr) bool {
	return (e.Name == "+" || e.Name == "-") && e.Type.IsInteger() && slices.ContainsFunc(e.Args, (*expr.Expr).Constant)
}
