package topology

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
)

// rejecting is a step with the policies for the records that it cannot process.
type rejecting struct {
	step     int
	shape    format.Shape
	policies map[int32]ErrorPolicy
}

// deadLetters fills in what becomes of rejected records. They all meet in one last chain, by the routes of their topics.
func (p *planner) deadLetters() {
	rejects, chain := p.rejects, -1
	edges := map[[2]string]*stream{}
	for _, r := range rejects {
		list, to := make([]Rejection, len(p.plan.Sources)+1), map[string][]Target{}
		for i := range list {
			policy := r.policies[int32(i)+noSource] //nolint:gosec // some hundreds
			list[i].Policy = policy.Policy
			if policy.Policy != DeadLetter {
				continue
			}
			if chain < 0 {
				chain = p.chain("dead letters")
			}
			if to[policy.Topic] == nil {
				to[policy.Topic] = []Target{p.deadLetter(r, policy.Topic, chain, edges)}
			}
			list[i].To = to[policy.Topic]
		}
		p.plan.Steps[r.step].Rejections = list
	}
}

// deadLetter returns where the rejected records of a step go on their way to topic.
func (p *planner) deadLetter(r rejecting, topic string, chain int, edges map[[2]string]*stream) Target {
	from := p.plan.Steps[r.step].Chain
	key := [2]string{fmt.Sprint(from), topic}
	s := edges[key]
	if s == nil {
		s = p.edge(topic, &stream{chain: from, route: unrouted}, p.routeTo(topic), chain)
		p.connect(s, Target{ToOutput, p.output(topic, topic, true)})
		edges[key] = s
	}
	edge := Target{ToEdge, s.origins[0].index}
	if r.shape.Format != format.Row {
		return edge
	}
	// A row is readable to nobody outside: it goes as JSON.
	p.plan.Steps = append(p.plan.Steps, Step{
		Name: p.plan.Steps[r.step].Name + ".reject", Does: "write row as json", Chain: from, Out: []Target{edge},
		New: func(ctx OperatorContext) (Operator, error) {
			return step.NewEach(format.NewRejectEncoder(r.shape), ctx.Reject), nil
		},
	})
	return Target{ToStep, len(p.plan.Steps) - 1}
}

// DeadLetter returns r as it goes to a dead-letter topic: the record as the operator called name got it, with headers that
// say where it came from, if a single record of a source caused it, and why it is there. The bytes are copied.
func (p *Plan) DeadLetter(name string, r *record.Record, cause error) record.Record {
	dead := *r
	dead.Key, dead.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	dead.Headers = nil
	for _, h := range r.Headers {
		dead.Headers = append(dead.Headers, record.Header{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)})
	}
	about := [][2]string{{"weir.error", cause.Error()}, {"weir.operator", name}}
	if r.Source >= 0 && int(r.Source) < len(p.Sources) {
		source := p.Sources[r.Source]
		about = append(about, [2]string{"weir.source", source.Name}, [2]string{"weir.topic", source.Topic},
			[2]string{"weir.partition", fmt.Sprint(r.Partition)}, [2]string{"weir.offset", fmt.Sprint(r.Offset)})
	}
	for _, h := range about {
		dead.Headers = append(dead.Headers, record.Header{Key: []byte(h[0]), Value: []byte(h[1])})
	}
	return dead
}

// refusing is a stream that reaches an output, with the policies for the records that the output's
// topic refuses.
type refusing struct {
	sink     string
	output   int
	chain    int
	policies map[int32]ErrorPolicy
}
