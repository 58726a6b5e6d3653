package topology

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/encode"
	"github.com/weirstream/weir/topology/step"
)

// sink leads each stream of a sink to the owners of the output's partitions, and encodes it there.
func (p *planner) sink(k *SinkNode) {
	p.owner = Owner{SinkOwner, k.Name}
	output := p.output(k.Name, k.Topic, false)
	for i, from := range k.From {
		name := k.Name
		if len(k.From) > 1 {
			name += "." + from
		}
		in := k.Inputs[i]
		s := p.sinkStream(name, from, in.Key)
		if in.attributes != nil {
			s = p.attributes(name, in.attributes, s)
		}
		s = p.move("sink "+name, s, p.routeTo(k.Topic))
		if k.encoding.HasSchema() {
			s = p.append(s, schemaStep(name+stepname.Encode, k, &in))
		} else if in.Encode {
			s = p.append(s, encodeStep(name+stepname.Encode, in.Shape, in.Format))
		}
		p.connect(s, Target{ToOutput, output})
		p.refusable(k.Name, output, s)
	}
}

// attributes adds the step that sets the headers, the timestamp and the partition of a sink's records.
func (p *planner) attributes(name string, a *encode.Attributes, s *stream) *stream {
	build := func(ctx OperatorContext) (Operator, error) {
		var first record.KeyGroup // each subtask begins at a group of its own
		for int(first) < ctx.Groups-1 && !ctx.Owns(first) {
			first++
		}
		return step.NewEach(a.New(frame(a.Scope, ctx), ctx.Groups, first), ctx.Reject), nil
	}
	s = p.append(s, Step{Name: name + ".attributes", Role: RoleAttributes, Does: a.Does(), New: build})
	if a.Repartitions() {
		s.route = unrouted
	}
	return s
}

func schemaStep(name string, k *SinkNode, in *SinkInput) Step {
	does := "write " + in.Shape.Format.String() + " as " + k.format()
	if f := k.encoding.KeyFormat; f != "" {
		does += ", keys as " + f
	}
	return Step{Name: name, Role: RoleEncode, Does: does, New: func(ctx OperatorContext) (Operator, error) {
		convert, err := format.NewEncoder(in.Shape, in.Format)
		if err != nil {
			return nil, err
		}
		encoder, err := k.encoding.NewSchemaEncoder(convert, ctx.Groups)
		return step.NewEach(encoder, ctx.Reject), err
	}}
}

func encodeStep(name string, from format.Shape, to format.Format) Step {
	does := "write " + from.Format.String() + " as " + to.String()
	return Step{Name: name, Role: RoleEncode, Does: does, New: func(ctx OperatorContext) (Operator, error) {
		encoder, err := format.NewEncoder(from, to)
		if err != nil {
			return nil, err
		}
		return step.NewEach(encoder, ctx.Reject), nil
	}}
}

// output returns the index of the output that writes to topic: there is one for each topic, so that a partition has one
// writer.
func (p *planner) output(name, topic string, deadLetter bool) int {
	i := slices.IndexFunc(p.plan.Outputs, func(o Output) bool { return o.Topic == topic })
	if i < 0 {
		i = len(p.plan.Outputs)
		p.plan.Outputs = append(p.plan.Outputs, Output{
			Name: name, Topic: topic, Partitions: int32(p.partitions[topic]), Owner: p.layout.owners(p.partitions[topic]), DeadLetter: deadLetter,
		})
	}
	return i
}
