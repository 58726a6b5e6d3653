package dag

import (
	"cmp"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// Later phases ask what an operator reads and computes without knowing its verb. So a node lists
// all its compiled expressions. For {key: shop, aggregate: {revenue: sum(price)}}, those are the
// key shop and the verb's expression price, from which the output field revenue is computed.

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

// KeyOf returns the key change of one side of o, or nil.
func (o *OperatorNode) KeyOf(side int) *KeyChange {
	switch {
	case side == verb.Left:
		return o.Key
	case o.Sides == nil:
		return nil
	}
	return o.Sides[side].Key
}

// VerbExpression is an expression of an operator's verb.
type VerbExpression struct {
	Arg     verb.Arg
	Program *expression.Program
}

// ProgramOf returns the program behind an expression of a verb, and nil for nil.
func ProgramOf(e verb.Expression) *expression.Program {
	p, _ := e.(*expression.Program)
	return p
}

// MeaningOf describes an expression of the verb in terms of the sources. It returns "" for nil.
func (o *OperatorNode) MeaningOf(p *expression.Program) string {
	switch {
	case p == nil:
		return ""
	case o.Sides != nil:
		return o.sidesMeaning(p)
	}
	return MeaningOf(&o.In, p)
}

// KeepsFields reports whether the results of o have the fields of its input, unless those are edited.
func (o *OperatorNode) KeepsFields() bool { return o.Compiled.PassesValues || len(o.Edits()) > 0 }

// Edits returns the fields that o sets or drops in the values of its input.
func (o *OperatorNode) Edits() []verb.Edit {
	if o.Compiled.Output == nil {
		return nil
	}
	return o.Compiled.Output.Edits
}

// OutputField lists the expressions from which a verb computes one column of its results.
type OutputField struct {
	// Name is a column, or WholeValue.
	Name     string
	Programs []*expression.Program
	// ReadsValue is true if the result may also depend on the bytes of the input value.
	ReadsValue bool
}

// RecordKey is the name under which expressions read the key of a record.
const RecordKey = "key"
