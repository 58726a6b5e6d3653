package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/format"
)

// twoInputs plans an operator with two inputs: a step for each input, the exchange, and the verb.
func (p *planner) twoInputs(o *OperatorNode) {
	var inputs []*stream
	st := p.verbStep(o, validateNone)
	for side := range o.sides {
		for _, from := range o.sides[side].from {
			inputs = addInput(inputs, p.side(o, side, from))
		}
		st.Takes += ", " + sideNames[side] + ": " + o.sides[side].shape.String()
		if o.sides[side].shape.Table {
			st.Takes += " as a table"
		}
	}
	all := *p.gather(o.Name, inputs, mainRoute, false)
	all.shape = format.Shape{Timed: o.In.Timed} // the verb makes the records that it rejects readable
	out := p.append(&all, st)
	p.rejects[len(p.rejects)-1].late = o.compiled.ReportsLate
	out.shape, out.made = o.Out, true
	if o.merge != nil {
		out.route = unrouted
		out = p.stage(o.Name, o.merge, out, validateNone, o.Out.Timed)
	}
	p.streams[o.Name] = p.results(o, out)
}

// side adds the step through which the stream called from enters o.
func (p *planner) side(o *OperatorNode, side int, from string) *stream {
	node, s := &o.sides[side], *p.streams[from]
	s.shape = node.shape
	if o.OnError != nil {
		s.policies = override(s.policies, *o.OnError)
	}
	name, key, v := o.Name+"."+sideNames[side], recordKey, validateNone
	if len(node.from) > 1 {
		name += "." + from
	}
	if node.key != nil {
		key = node.key.String()
	}
	if p.graph.unvalidated(from) {
		v = validateAll
	}
	out := p.append(&s, Step{
		Name: name, Role: RoleSide, Does: "key " + key + " as the " + sideNames[side] + " input",
		Timed: o.compiled.TwoInputs.Watermarks[side], New: p.setUp(o.buildSide(side, from), v, &node.shape),
	})
	if node.key != nil || !node.shape.Table { // the step also gives a key to a record without one
		out.route = unrouted
	}
	return out
}

// addInput adds s to the inputs of an operator. The streams of one chain become one.
func addInput(inputs []*stream, s *stream) []*stream {
	i := slices.IndexFunc(inputs, func(other *stream) bool { return other.chain == s.chain })
	if i < 0 {
		return append(inputs, s)
	}
	inputs[i] = union([]*stream{inputs[i], s}, s.chain)
	return inputs
}
