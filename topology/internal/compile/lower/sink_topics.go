package lower

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/connect/topicroute"
	"github.com/weirstream/weir/topology/verb"
)

// A sink with topic_from computes the topic of each record. One step marks the record with the
// number of its topic, and each topic has a step that selects its own:
//
//	sink.out.topic -+-> out.to.orders-de -> (exchange, encoding) -> orders-de
//	                +-> out.to.orders-fr -> (exchange, encoding) -> orders-fr

// usualCounts is a multiple of the partition counts that topics usually have. The number of key
// groups is fixed at a job's first start, when a sink's pattern may match no topic yet. The sink
// can write a later topic only if its partition count divides that number, so the planner makes the
// number a multiple of usualCounts, unless that would exceed maxGroups.
const usualCounts = 480

// withMatchedOutputs returns l with key groups that also fit the topics of the sinks' patterns, as
// far as maxGroups permits. in and out are the partition counts of the other topics.
func (l layout) withMatchedOutputs(g *dag.Graph, partitions Partitions, in, out []int) layout {
	var counts []int
	for _, topic := range g.MatchedOutputs(partitions.Topics()) {
		counts = append(counts, max(partitions[topic], 1))
	}
	groups := l.groups
	for _, n := range append(counts, usualCounts) {
		if m := multiple([]int{groups, n}); m <= maxGroups {
			groups = m
		}
	}
	return spread(groups, in, out, l.subtasks)
}

// routedSink plans a sink with topic_from. One step chooses the topic, and the records of each
// topic then pass the steps of an ordinary sink. A topic whose partition count does not divide the
// number of key groups is Unfit: it gets no steps, and choosing it is an error.
func (p *planner) routedSink(k *dag.SinkNode) {
	o := topicroute.Options{Route: k.Route, Unfit: map[string]error{}}
	for _, topic := range k.Route.Among(p.partitions.Topics()) {
		// Even an Unfit topic gets an output. An attempt sets up its transactions with the list of
		// outputs before a restore tells it the stored number of key groups, so the list must not
		// depend on that number.
		p.output(k.Name+"/"+topic, topic, false) // not a dead-letter topic
		if n := p.written[topic]; n > 0 && p.layout.groups%n == 0 {
			o.Topics = append(o.Topics, topic)
		} else {
			o.Unfit[topic] = fmt.Errorf(
				"topic_from gives %q, which has %d partitions; give it a count that divides the job's %d key groups, "+
					"and restart the job", topic, n, p.layout.groups)
		}
	}
	for i, from := range k.From {
		name, in := inputName(k, from), k.Inputs[i]
		s := p.chooseTopic(k, from, &in, o)
		if in.Key != nil {
			s = p.rekey(name, in.Key, s, dag.ValidateNone)
		}
		if in.Attributes != nil {
			s = p.attributes(name, in.Attributes, s)
		}
		// The number of a record's topic is in its field Side, which SelectSide tests. It fits a
		// byte, because a sink has at most topicroute.MaxTopics.
		for side, topic := range o.Topics {
			st := physical.Step{
				Name: name + ".to." + topic, Role: dag.RoleTopic, Does: "take the records for " + topic,
				New: check.SelectSide(uint8(side)),
			}
			selected := p.dropOvertaken(reorder.TopicStep(k, from, topic), p.append(s, st))
			p.write(st.Name, k.ForTopic(topic), &in, selected)
		}
	}
}

// chooseTopic adds the step that evaluates topic_from. For a table, the step gets whole changes: if
// a row moves from orders-de to orders-fr, only the old row tells which topic needs a tombstone.
func (p *planner) chooseTopic(k *dag.SinkNode, from string, in *dag.SinkInput, shared topicroute.Options) *stream {
	name := inputName(k, from)

	var s *stream
	if in.Shape.Table {
		s = p.sinkChanges(k, from)
	} else {
		s = p.sinkStream(k, from, nil)
	}
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		o := shared
		o.Program, o.Frame, o.Table, o.Reject = in.Topic, dag.NewFrame(in.TopicScope, ctx), in.Shape.Table, ctx.Reject
		return topicroute.New(o), nil
	}
	does := "topic " + shared.Route.String()
	// When instances compare their plans, they leave out the steps for the topics that a pattern
	// matches, and those steps do the encoding. So this step describes the encoding too. Otherwise
	// two plans that encode differently would count as equal.
	if k.CSV != nil {
		does += fmt.Sprintf(", as %v %v", k.CSV, k.CSV.Columns)
	}
	if f := k.Encoding.KeyFormat; f != "" {
		does += ", keys as " + f
	}
	s = p.append(s, physical.Step{Name: "sink." + name + ".topic", Role: dag.RoleTopic, Does: does, New: build})
	s.shape.Table = false // the step has turned the changes into rows and tombstones
	return s
}
