package dag

import (
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The verb merge unites tables, as UNION ALL does. Two inputs may both have a row with the key 7,
// so each key gets a tag for its input. Packages check and lower reach the verb through this
// interface.

// Merger is the verb.State of a verb that makes one table of several inputs. A step after each
// input computes the keys, so the operator has no key of its own.
type Merger interface {
	// BindInputs tells which inputs are tables, and whether the operator has a key. It reports
	// mistakes through errorf. operator has the operator's options, with their paths.
	BindInputs(operator verb.Arg, tables []bool, hasKey bool, errorf func(verb.Arg, string, ...any))
	// InputStep describes the step after input i, and returns its constructor.
	InputStep(i int, table bool) (does string, build func() step.Func)
	// KeyMeans returns the meaning of the new keys for that of the former keys.
	KeyMeans(former string) string
}

// Merger returns the state of o if it is a Merger, or else nil.
func (o *OperatorNode) Merger() Merger {
	m, _ := o.Compiled.State.(Merger)
	return m
}
