package lower

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An operator that only sorts for a sink holds its records already encoded for the topic. If it held
// rows, an edit that adds a column would find waiting rows that lack it; see check/sink_sorted.go.
// For such an operator s, the steps are:
//
//	s.encode  makes the record for the topic, and wraps all of it into the value
//	s.order   holds it until the watermark has passed
//	s         unwraps it
//
// An edit may remove the sink while records wait. Their topic then stays in the plan as a former
// output, which gets only those records.

// sortsEncoded reports whether o only sorts finished records for a sink.
func sortsEncoded(o *dag.OperatorNode) bool { return o.Order != nil && o.Order.State.Encoded != "" }

// sortedSink plans a sink together with the operator that sorts for it. The records are encoded
// before they wait. Each added step is recorded as belonging to p.owner, so that field is set to the
// operator for the three steps above, and then back to the sink. Likewise, p.sortedInputs makes
// p.inputs choose the sorted copies of the operator's inputs, where those exist (planner_order.go).
func (p *planner) sortedSink(k *dag.SinkNode, o *dag.OperatorNode) {
	sink := p.owner
	p.owner, p.sortedInputs = o.Owner(), o.SortedInputs()
	s := p.append(p.inputs(o)[0], p.wrapStep(o.Name+stepname.Encode, k))
	// The values are now wrapped records. A step has made them, and it no longer matters which
	// fields the source has decoded (partial).
	s.shape, s.made, s.partial = o.Order.In, true, ""
	s = p.stage(o.Name, o.Order, p.move(o.Name, s, mainRoute), dag.ValidateNone, o.NeedsStamps())
	s = p.append(s, physical.Step{Name: o.Name, Role: dag.RoleVerb, Does: o.Does, EventTime: true, New: newUnwrapper})

	p.owner, p.sortedInputs = sink, nil
	if k.Encoding.NetChanges {
		s = p.net(k.Name, k, s)
	}
	// If the sink chooses other key groups, a record may now be in the wrong subtask. Forgetting the
	// route makes p.move add an exchange.
	if a := k.Inputs[0].Attributes; a != nil && a.Repartitions() {
		s.route = unrouted
	}
	p.endAt(k.Name, k.Topic, p.move("sink "+k.Name, s, p.routeTo(k.Topic)))
}

// formerOutputs gives each former output a chain that only barriers and restored records reach. A record that
// the topic refuses follows the on_error of its source, or the strictest one if that source is gone.
func (p *planner) formerOutputs() {
	policies := map[int32]dag.ErrorPolicy{}
	for i, source := range p.nodes {
		policies[int32(i)] = source.OnError
		policies[physical.NoSource] = stricter(policies, physical.NoSource, source.OnError)
	}

	// endAt takes the partition count of each topic from p.written.
	maps.Copy(p.written, p.plan.FormerOutputs())
	for _, topic := range slices.Sorted(maps.Keys(p.plan.FormerOutputs())) {
		name := "former output " + topic
		s := p.edge(name, &stream{route: unrouted, policies: policies}, unrouted, p.chain(name))
		output := p.endAt(topic, topic, s)
		p.plan.Outputs[output].Former = true
	}
}

// newUnwrapper builds the step that restores the record which a wrapper has packed.
func newUnwrapper(ctx dag.OperatorContext) (verb.Operator, error) {
	unwrap := func(_ *record.Batch, r *record.Record) (bool, error) { return true, stage.UnwrapEncoded(r, ctx.Groups) }
	return step.NewEach(verb.Func(unwrap), ctx.Reject), nil
}

// wrapStep returns one step that does the work of all stateless steps of k. Those set the
// attributes (headers, timestamp and partition), and encode the key and the value.
func (p *planner) wrapStep(name string, k *dag.SinkNode) physical.Step {
	// Plan the sink's usual encoding steps in a scratch plan, to take their functions from there.
	in, apart := k.Inputs[0], planner{graph: p.graph, plan: new(physical.Plan)}
	apart.encode(k.Name, k, in, &stream{route: unrouted})

	does := "make the records for " + k.Topic
	if in.Attributes != nil {
		does += "; " + in.Attributes.Does()
	}
	for i := range apart.plan.Steps {
		does += "; " + apart.plan.Steps[i].Does
	}

	build := func(ctx dag.OperatorContext) (_ verb.Operator, err error) {
		w := &wrapper{sink: k.Encoding, attributes: step.Keep{}}
		if a := in.Attributes; a != nil {
			w.attributes = a.New(dag.NewFrame(a.Scope, ctx), ctx.Groups, firstGroup(ctx))
		}
		w.encoders, err = functionsOf(apart.plan.Steps, ctx)
		return step.NewEach(w, ctx.Reject), err
	}
	return physical.Step{Name: name, Role: dag.RoleEncode, Does: does, New: build}
}

// functionsOf builds the steps, and returns the function that each applies to a record. Each step
// must be a step.Each.
func functionsOf(steps []physical.Step, ctx dag.OperatorContext) (list []step.Func, _ error) {
	for i := range steps {
		operator, err := steps[i].New(ctx)
		if err != nil {
			return nil, err
		}
		each, ok := operator.(*step.Each)
		if !ok {
			return nil, fmt.Errorf("%s cannot encode single records", steps[i].Name)
		}
		f, _ := each.Unwrap()
		list = append(list, f)
	}
	return list, nil
}

// wrapper encodes a record for its topic, and packs the result into the value. The outer record
// keeps its key and its time, by which it is routed and sorted.
type wrapper struct {
	sink       *encode.Sink
	attributes step.Func
	encoders   []step.Func
	// written and value are reused for each record.
	written record.Record
	value   []byte
}

// Apply implements step.Func. After an error r is unchanged.
func (w *wrapper) Apply(b *record.Batch, r *record.Record) (bool, error) {
	w.written = *r
	if _, err := w.attributes.Apply(b, &w.written); err != nil {
		return false, err
	}
	// Store the hash, so that the unwrapper can find the partition for any number of key groups.
	hash := w.sink.PartitionHash(&w.written)
	for _, encoder := range w.encoders {
		if keep, err := encoder.Apply(b, &w.written); err != nil || !keep {
			return false, err
		}
	}

	w.value = stage.AppendEncoded(w.value[:0], &w.written, hash)
	r.Value, r.Headers = format.Copy(b, w.value), nil
	return true, nil
}
