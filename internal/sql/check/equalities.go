package check

import (
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// equalities tells which expressions have the same value in each record of a relation. Behind
// JOIN ... ON a.id = b.auction, those two columns do. It maps the text of an expression to its class.
//
// The kinds of joins and ranks must not depend on this fact, because running jobs have their state.
type equalities map[string]*valueClass

// valueClass stands for the value that some expressions share. Classes are compared by address.
type valueClass struct{ _ byte }

// classOf gives e a class of its own if it has none.
func (q equalities) classOf(e *Expr) *valueClass {
	if q[e.Text] == nil || !e.Repeatable() {
		q[e.Text] = new(valueClass)
	}
	return q[e.Text]
}

func (q equalities) merge(a, b *Expr) {
	from, to := q.classOf(a), q.classOf(b)
	for text, class := range q {
		if class == from {
			q[text] = to
		}
	}
}

// equalitiesOf derives the fact for r. Each call has new classes, which keeps the sides of a self-join
// apart. maxBranches limits the work.
func equalitiesOf(r *Relation) equalities {
	switch {
	case r.Query != nil:
		return equalitiesOfQuery(r)
	case r.Join != nil:
		return equalitiesOfPairs(r.Join)
	case r.Rank != nil && r.Rank.Kind != Rekey:
		in := equalitiesOf(r.Rank.Input)
		out := in.underKey(r.Rank.Key)
		for _, c := range r.Rank.Fields {
			out[c.read.Text] = in.classOf(c.read)
		}
		return out
	}
	return equalities{}
}

// underKey returns the classes of the parts of a new key, which is a ROW.
func (q equalities) underKey(key *Expr) equalities {
	out := equalities{}
	for i, value := range key.Args {
		out[stored(value, Part, "KEY", intLiteral(i+1)).Text] = q.classOf(value)
	}
	return out
}

func equalitiesOfQuery(r *Relation) equalities {
	in, out := equalitiesOf(r.Query.Input), equalities{}
	if g := r.Query.Group; g != nil {
		if g.sets != nil || g.Inputs != nil { // the key does not read the input
			return out
		}
		in = in.underKey(g.Key)
	}

	for _, part := range r.Key {
		out[part.fromKey.Text] = in.classOf(part.fromKey)
	}
	for _, c := range r.Columns {
		out[c.read.Text] = in.classOf(c.Value)
	}
	return out
}

func equalitiesOfPairs(j *Join) equalities {
	out := equalities{}
	for _, side := range []*Side{j.Left, j.Right} {
		in := equalitiesOf(side.Input)
		for _, c := range side.carried {
			out[stored(c.Value, Field, c.Field).Text] = in.classOf(c.Value)
		}
	}

	// The other kinds compare with the key of a table's record, and not with its columns.
	if j.Type != syntax.Inner || j.Kind != Regular && j.Kind != Interval {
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

// keyPartsIn returns the expressions that compute a column from the key of a record alone.
func (q equalities) keyPartsIn(key UniqueKey, c Column) (parts []*Expr) {
	if c.fromKey != nil {
		parts = append(parts, c.fromKey)
	}
	for _, part := range key {
		if c.read != nil && q.classOf(c.read) == q.classOf(part.fromKey) {
			parts = append(parts, part.fromKey)
		}
	}
	return parts
}
