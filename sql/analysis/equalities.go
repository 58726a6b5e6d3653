package analysis

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Equalities tells which expressions have the same value in each record of a relation. After
// JOIN ... ON a.id = b.auction, those two columns do. It maps the text of an expression to its class.
//
// The planner must not use these equalities to choose the kind of a join or a rank. Running jobs
// have stored their state for the kinds that were chosen without them.
type Equalities map[string]*valueClass

// valueClass stands for the value that some expressions share. Classes are compared by address.
type valueClass struct{ _ byte }

// classOf returns the class of e, and gives e a class of its own if it has none. An expression that
// depends on more than the record, such as NOW(), gets a new class each time, so it equals nothing.
func (q Equalities) classOf(e *expr.Expr) *valueClass {
	if q[e.Text] == nil || !e.Repeatable() {
		q[e.Text] = new(valueClass)
	}
	return q[e.Text]
}

// merge puts the expressions that equal a into the class of b.
func (q Equalities) merge(a, b *expr.Expr) {
	from, to := q.classOf(a), q.classOf(b)
	for text, class := range q {
		if class == from {
			q[text] = to
		}
	}
}

// EqualitiesOf returns the equalities in the records of r. It knows none for a source, a union, or
// a step that gives a table the key of a sink (relation.Rekey). Each call has new classes, which
// keeps the sides of a self-join apart. A relation is thus visited once for each path to it, and
// relation.MaxBranches limits the number of those paths.
func EqualitiesOf(r *relation.Relation) Equalities {
	switch {
	case r.Query != nil:
		return equalitiesOfQuery(r)
	case r.Join != nil:
		return equalitiesOfPairs(r.Join)
	case r.Rank != nil && r.Rank.Kind != relation.Rekey:
		in := EqualitiesOf(r.Rank.Input)
		out := in.underKey(r.Rank.Key)
		for _, c := range r.Rank.Fields {
			out[c.Read.Text] = in.classOf(c.Read)
		}
		return out
	}
	return Equalities{}
}

// underKey returns the equalities after a step has given the records a new key, which is a ROW.
// After GROUP BY shop, the first part of the key is in the class that shop had in the input.
func (q Equalities) underKey(key *expr.Expr) Equalities {
	out := Equalities{}
	for i, value := range key.Args {
		out[expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1)).Text] = q.classOf(value)
	}
	return out
}

// equalitiesOfQuery carries the classes of a query's input over to its columns. In SELECT id AS a,
// id AS b, both columns get the class of id.
func equalitiesOfQuery(r *relation.Relation) Equalities {
	in, out := EqualitiesOf(r.Query.Input), Equalities{}
	if g := r.Query.Group; g != nil {
		// With grouping sets or Group.Inputs, the key is not computed directly from the input's
		// columns, so their classes do not carry over.
		if g.Sets != nil || g.Inputs != nil {
			return out
		}
		in = in.underKey(g.Key)
	}

	for _, part := range r.Key {
		out[part.FromKey.Text] = in.classOf(part.FromKey)
	}
	for _, c := range r.Columns {
		out[c.Read.Text] = in.classOf(c.Value)
	}
	return out
}

// equalitiesOfPairs returns the classes of both sides of a join. An inner join also makes the two
// sides of each equality in its key one class.
func equalitiesOfPairs(j *relation.Join) Equalities {
	out := Equalities{}
	for _, side := range []*relation.Side{j.Left, j.Right} {
		in := EqualitiesOf(side.Input)
		for _, c := range side.Used {
			out[expr.Stored(c.Value, expr.Field, c.Field).Text] = in.classOf(c.Value)
		}
	}

	// Only an inner join has both values in each result. The kinds other than Regular and Interval
	// compare with the key of a table's record, and not with its columns.
	if j.Type != syntax.Inner || j.Kind != relation.Regular && j.Kind != relation.Interval {
		return out
	}
	for i, left := range j.Left.Key.Args {
		if right := j.Right.Key.Args[i]; interchangeable(left.Type, right.Type) {
			out.merge(left, right)
		}
	}
	return out
}

// interchangeable reports whether equal values of two types are also written alike. 0.0 and -0.0 are not.
func interchangeable(a, b types.Type) bool {
	isFloat := a.IsNumber() && !a.IsInteger() && a.Kind != types.Decimal
	return a.IsInteger() && b.IsInteger() || a == b && !isFloat && !a.IsNested()
}

// KeyPartsIn returns the expressions that compute a column from the key of a record alone. Those
// are c.FromKey if it is set, and the FromKey of each part of the key that equals the column.
func (q Equalities) KeyPartsIn(key relation.UniqueKey, c relation.Column) (parts []*expr.Expr) {
	if c.FromKey != nil {
		parts = append(parts, c.FromKey)
	}
	for _, part := range key {
		if c.Read != nil && q.classOf(c.Read) == q.classOf(part.FromKey) {
			parts = append(parts, part.FromKey)
		}
	}
	return parts
}
