package lower

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A record that a destination cannot take blocks its partition of the topic. If the destination can
// tell that from the value alone, each sink of that topic asks it first, and applies on_error.

// valueChecker returns the destination that reads a topic and checks its values, or nil.
func (p *planner) valueChecker(topic string) kind.ValueChecker {
	for _, reader := range p.graph.ReadingBack() {
		checker, checks := reader.Destination.(kind.ValueChecker)
		if checks && reader.Topic == topic && checker.ValueCheck() != nil {
			return checker
		}
	}
	return nil
}

// checkedStep takes the place of encodeStep. A record that fails the check keeps its former value,
// which is the one that a dead letter needs.
func checkedStep(name string, from format.Shape, to format.Format, checker kind.ValueChecker) physical.Step {
	st := encodeStep(name, from, to)
	st.Does += " for its destination"
	st.New = func(ctx dag.OperatorContext) (verb.Operator, error) {
		encoder, err := format.NewEncoder(from, to)
		if err != nil {
			return nil, err
		}

		check := checker.ValueCheck()
		apply := func(b *record.Batch, r *record.Record) (bool, error) {
			encoded := *r
			if encoder != nil {
				if keep, err := encoder.Apply(b, &encoded); err != nil || !keep {
					return false, err
				}
			}
			if err := check(encoded.Value); err != nil {
				return false, err
			}
			*r = encoded
			return true, nil
		}
		return step.NewEach(verb.Func(apply), ctx.Reject), nil
	}
	return st
}
