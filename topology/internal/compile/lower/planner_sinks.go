package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Each partition of an output topic is written by exactly one subtask. A sink called out therefore
// becomes these steps, of which it gets only those that it needs:
//
//	out.key -> out.attributes -> (exchange to the writer) -> out.omit -> out.encode -> topic
//
// The attributes are the headers, the timestamp and the partition.

// sink routes each stream of a sink to the owners of the output's partitions, and encodes it there.
// Two kinds have their own files: a sink that computes its topics (Route) in sink_topics.go, and a
// sink whose input is an operator that only sorts for it in sink_sorted.go.
func (p *planner) sink(k *dag.SinkNode) {
	p.owner = dag.Owner{Kind: dag.SinkOwner, Name: k.Name}
	if k.Route != nil {
		p.routedSink(k)
		return
	}
	if o := p.graph.Operator(k.From[0]); o != nil && sortsEncoded(o) {
		p.sortedSink(k, o)
		return
	}
	for i, from := range k.From {
		if step := p.reordered.Shared[reorder.SinkStep(k, from)]; step != "" {
			p.joinSharedStep(step, k, i)
			continue
		}
		name, in := inputName(k, from), k.Inputs[i]
		s := p.dropOvertaken(reorder.SinkStep(k, from), p.sinkStream(k, from, in.Key))
		if in.Attributes != nil {
			s = p.attributes(name, in.Attributes, s)
		}
		p.write(name, k, &in, s)
	}
}

// inputName returns what the names of the steps for one input of a sink begin with.
func inputName(k *dag.SinkNode, from string) string {
	if len(k.From) > 1 {
		return k.Name + "." + from
	}
	return k.Name
}

// write moves one input of a sink to the writers of k.Topic, and encodes it. A sink with NetChanges
// writes only the last record of each key in a checkpoint. If its input is a stream, write adds the
// step that holds those records. For a table, that step was added earlier; see sink_net.go.
func (p *planner) write(name string, k *dag.SinkNode, in *dag.SinkInput, s *stream) {
	s = p.move("sink "+name, s, p.routeTo(k.Topic))
	if k.Encoding.NetChanges && !in.Shape.Table {
		s = p.net(name, k, s)
	}
	p.endAt(k.Name, k.Topic, p.encode(name, k, *in, s))
}

// encode adds the steps that give keys and values the form of the topic. As far as the sink asks
// for it, they drop fields (Omission), write CSV, convert the format, and omit the key. Each must
// be a step.Each, a function of one record, because sink_sorted.go combines them into one step.
func (p *planner) encode(name string, k *dag.SinkNode, in dag.SinkInput, s *stream) *stream {
	first := len(p.plan.Steps)
	if o := in.Omission; o != nil {
		build := func(ctx dag.OperatorContext) (verb.Operator, error) { return step.NewEach(o.New(), ctx.Reject), nil }
		s = p.append(s, physical.Step{Name: name + ".omit", Role: dag.RoleAttributes, Does: o.Does(), New: build})
		in.Shape = o.Written(in.Shape)
		s.shape.Fields = in.Shape.Fields
	}
	if k.CSV != nil {
		s = p.encodeCSV(name, k, in.Shape, s)
		in.Shape = s.shape
	}
	if k.Encoding.HasSchema() {
		s = p.append(s, schemaStep(name+stepname.Encode, k, &in))
	} else if checker := p.valueChecker(k.Topic); checker != nil {
		s = p.append(s, checkedStep(name+stepname.Encode, in.Shape, in.Format, checker))
	} else if in.Encode {
		s = p.append(s, encodeStep(name+stepname.Encode, in.Shape, in.Format))
	}
	if k.Encoding.OmitsKey {
		s = p.append(s, omitKeyStep(name))
	}
	if in.NotNull != nil { // the values are rows, which always need a step
		p.plan.Steps[first].New = p.checkingNulls(&in, p.plan.Steps[first].New)
	}
	return s
}

// attributes adds the step that sets the headers, the timestamp and the partition of a sink's
// records. If the step chooses partitions, the records must move to their writers afterwards.
func (p *planner) attributes(name string, a *encode.Attributes, s *stream) *stream {
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		return step.NewEach(a.New(dag.NewFrame(a.Scope, ctx), ctx.Groups, firstGroup(ctx)), ctx.Reject), nil
	}
	s = p.append(s, physical.Step{Name: name + ".attributes", Role: dag.RoleAttributes, Does: a.Does(), New: build})
	if a.Repartitions() {
		s.route = unrouted
	}
	return s
}

// schemaStep returns the encoding step for a sink whose keys or values have a schema. It first
// converts the values to in.Format.
func schemaStep(name string, k *dag.SinkNode, in *dag.SinkInput) physical.Step {
	does := "write " + in.Shape.Format.String() + " as " + k.FormatName()
	if f := k.Encoding.KeyFormat; f != "" {
		does += ", keys as " + f
	}
	return physical.Step{Name: name, Role: dag.RoleEncode, Does: does,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			convert, err := format.NewEncoder(in.Shape, in.Format)
			if err != nil {
				return nil, err
			}
			encoder, err := k.Encoding.NewSchemaEncoder(convert, ctx.Groups)
			return step.NewEach(encoder, ctx.Reject), err
		}}
}

// encodeStep returns the step that converts values without a schema, as from rows to JSON.
func encodeStep(name string, from format.Shape, to format.Format) physical.Step {
	does := "write " + from.Format.String() + " as " + to.String()
	return physical.Step{Name: name, Role: dag.RoleEncode, Does: does,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			encoder, err := format.NewEncoder(from, to)
			if err != nil {
				return nil, err
			}
			return step.NewEach(encoder, ctx.Reject), nil
		}}
}

// output returns the index of the output for topic, and adds the output at the first call. Sinks
// with the same topic share it, so that each partition has one writer.
func (p *planner) output(name, topic string, deadLetter bool) int {
	i := slices.IndexFunc(p.plan.Outputs, func(o physical.Output) bool { return o.Topic == topic })
	if i < 0 {
		i = len(p.plan.Outputs)
		p.plan.Outputs = append(p.plan.Outputs, physical.Output{
			Name: name, Topic: topic, Partitions: int32(p.written[topic]),
			Owner: p.layout.owners(p.written[topic], p.firstWriter(topic)), DeadLetter: deadLetter,
		})
	}
	return i
}
