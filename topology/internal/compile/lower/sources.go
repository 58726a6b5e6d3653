package lower

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// Unless it is a file, a source of the graph becomes one source of the plan for each topic that it
// reads, with the subtask of each partition. All its topics share the steps that follow, such as
// orders.decode, orders.time and orders.rows.

// decodeStep adds the step NAME.decode behind a source. If the source has a schema, the step may
// have to wait for it before it takes a batch, which the flag Gated declares.
//
// The step may decode only the fields that the pipeline reads. The stream then notes those fields
// in s.partial, so that its in-flight records are not given to a later plan that needs more.
func (p *planner) decodeStep(node *dag.SourceNode, s *stream) *stream {
	d, forms := node.Decoding, p.plan.Forms()
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		o, err := d.New(ctx.Reject, ctx.Wake, ctx.Notices)
		if err != nil {
			return nil, err
		}

		o.Scans = ctx.Scans
		// The restore lists a table in KafkaKeys if the checkpoint has its rows under their Kafka
		// keys, although the source has a primary_key. State and output topics downstream have those
		// keys too, so the source must go on using them; see dag/state_forms.go.
		if slices.Contains(forms.KafkaKeys, node.Name+stepname.Rows) {
			o.KeepKafkaKeys()
		}
		return o, nil
	}
	s = p.append(s, physical.Step{
		Name: node.Name + stepname.Decode, Role: dag.RoleDecode, Does: d.Does(), Gated: d.HasSchema(), New: build,
	})
	if d.Fields != nil {
		s.partial = " with the fields [" + strings.Join(d.Fields, " ") + "] of " + node.Name
	}
	return s
}

// Topics returns the names in p, sorted.
func (p Partitions) Topics() []string { return slices.Sorted(maps.Keys(p)) }

// sources adds the sources of the plan, and the steps that follow them directly. Each topic gets
// the on_error of its source. So do the results that no single record causes (physical.NoSource).
func (p *planner) sources() {
	for i := range p.graph.Sources {
		node := &p.graph.Sources[i]
		if node.File != nil {
			continue
		}
		s := &stream{route: unrouted, shape: node.Shape, policies: map[int32]dag.ErrorPolicy{physical.NoSource: node.OnError}}
		for _, source := range p.sourcesOf(node) {
			index := len(p.plan.Sources)
			//nolint:gosec // some hundreds
			s.origins, s.policies[int32(index)] = append(s.origins, origin{fromSource, index}), node.OnError
			p.plan.Sources, p.nodes = append(p.plan.Sources, source), append(p.nodes, node)
		}
		p.streams[node.Name] = s
		p.sourceSteps(node)
	}
}

// sourcesOf returns one source for each topic of node. A pattern without a match gets one source
// without a topic and partitions, so that the plan still describes the pipeline.
func (p *planner) sourcesOf(node *dag.SourceNode) (list []physical.Source) {
	source := physical.Source{
		Name: node.Name, Topic: node.Topic, Start: node.Start, Time: node.Time, Table: node.Rows != nil,
	}
	// The code that reads Kafka sees only the plan, so these facts are copied from the graph:
	//
	//	ReadAsOf      an as-of join reads the source
	//	Awaited       a lookup takes no records until this table is read to its end
	//	MayBeLate     a record, or a result that it causes, can be late for an operator
	//	Filled        the topic is complete before the job reads it
	//	DatesDeletes  a tombstone is due at its own timestamp
	//	Writers       the sources whose records the job itself writes to this topic
	source.ReadAsOf, source.Awaited = p.graph.ReadsAsOf(node.Name), node.Awaited
	source.MayBeLate = node.Demand.Lateness
	source.Filled = node.Fill != nil
	source.DatesDeletes = node.DatesDeletes()
	source.Writers = p.graph.AwaitedWriters(node.Topic)
	// A TTL downstream needs a watermark. Without event time, it is estimated from Kafka timestamps. A
	// basic plan (not full) has no such estimate.
	if node.Time == nil && p.full && node.Demand.Expiry {
		source.Time = dag.EstimatedTiming()
	}
	topics := node.Matching(p.partitions.Topics())
	// The source names one topic, or its pattern has no match.
	if len(topics) == 0 {
		source.Owner = p.readers(node.Topic)
		return []physical.Source{source}
	}
	for _, topic := range topics {
		source.Name, source.Topic, source.Owner = subscription.Name(node.Name, topic), topic, p.readers(topic)
		list = append(list, source)
	}
	return list
}

// readers returns the subtask that reads each partition of a topic. If the main route follows the
// topic, each partition stays with the subtask of its keys, so that the two sides of a join meet
// there. Any other topic goes on round-robin where the previous one has ended, or else the first
// subtasks would get all small topics.
func (p *planner) readers(topic string) []int32 {
	n := p.partitions[topic]
	owners := p.layout.owners(n, p.nextReader)
	if !p.layout.follows(n) {
		p.nextReader = (p.nextReader + n) % p.layout.subtasks
	}
	return owners
}

// firstWriter returns the subtask at which the round-robin over the partitions of an output begins.
// It is the one that reads partition 0 of the first source whose records reach the output. Between
// topics of equal size, a record that keeps its key then stays in its subtask.
func (p *planner) firstWriter(topic string) int {
	feeding := p.graph.SourcesWriting(topic)
	for i, node := range p.nodes {
		if owners := p.plan.Sources[i].Owner; len(owners) > 0 && slices.Contains(feeding, node.Name) {
			return int(owners[0])
		}
	}
	return 0
}
