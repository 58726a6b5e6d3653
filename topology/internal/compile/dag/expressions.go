package dag

import (
	"cmp"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// Later phases ask what an operator reads and computes without knowing its verb. So a node lists
// all its compiled expressions, each as an expression.Program. The operator {key: shop, aggregate:
// {revenue: sum(price)}} has two: shop computes its key, and price is the expression of its verb,
// from which the output field revenue is computed.

// Programs returns all expressions of o. The first two are the keys of the left and the right side,
// and either may be nil. Those of the verb follow.
func (o *OperatorNode) Programs() []*expression.Program {
	list := make([]*expression.Program, 0, 2+len(o.Expressions))
	for _, key := range []*KeyChange{o.Key, o.KeyOf(verb.Right)} {
		list = append(list, cmp.Or(key, &KeyChange{}).Program)
	}
	for _, e := range o.Expressions {
		list = append(list, e.Program)
	}
	return list
}

// KeyOf returns how o computes a new key for the records of one input, or nil if they keep their
// key. side is verb.Left, or verb.Right for the second input of a join.
func (o *OperatorNode) KeyOf(side int) *KeyChange {
	switch {
	case side == verb.Left:
		return o.Key
	case o.Sides == nil:
		return nil
	}
	return o.Sides[side].Key
}

// VerbExpression is an expression of an operator's verb, both as the argument that the user wrote
// and as a compiled program.
type VerbExpression struct {
	Arg     verb.Arg
	Program *expression.Program
}

// ProgramOf returns the program behind an expression of a verb, and nil for nil. A verb sees its
// compiled expressions only through the interface verb.Expression.
func ProgramOf(e verb.Expression) *expression.Program {
	p, _ := e.(*expression.Program)
	return p
}

// MeaningOf returns the text of p, an expression of the verb of o, with the definitions of the
// computed fields that it reads. After map: {total: a + b}, the expression total > 1 has the
// meaning "total > 1 where total = a + b". An edit of that map changes the meaning although p stays
// the same, so comparing meanings shows that stored state was computed in another way; see
// meaning.go. The result is "" if p is nil.
func (o *OperatorNode) MeaningOf(p *expression.Program) string {
	switch {
	case p == nil:
		return ""
	case o.Sides != nil:
		return o.sidesMeaning(p)
	}
	return MeaningOf(&o.In, p)
}

// KeepsFields reports whether each result of o starts from the value of an input record, so that
// the fields which o does not mention pass through. That is true for a verb that leaves the value
// unchanged, such as filter, and for one that only changes or drops single fields, such as set. It
// is false for a verb that builds a new value, such as map or aggregate.
func (o *OperatorNode) KeepsFields() bool { return o.Compiled.PassesValues || len(o.Edits()) > 0 }

// Edits returns the single fields that o sets or drops in each input value. It is empty for a verb
// that leaves the value unchanged or builds a new one.
func (o *OperatorNode) Edits() []verb.Edit {
	if o.Compiled.Output == nil {
		return nil
	}
	return o.Compiled.Output.Edits
}

// OutputField lists the expressions from which a verb computes one column of its results.
type OutputField struct {
	// Name is a column. If the verb computes its result as one value, Name is WholeValue, the name
	// "value" under which expressions read that.
	Name     string
	Programs []*expression.Program
	// ReadsValue is true if the result may also depend on the bytes of the input value.
	ReadsValue bool
}

// RecordKey is the name under which expressions read the key of a record.
const RecordKey = "key"
