package lower

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// on_error decides what becomes of a record that a step cannot process: the job fails, drops the
// record, or writes it to a dead-letter topic. The policy follows the record from its source, so
// one step may drop a bad click and fail on a bad payment.
//
// The planner notes the policies while it adds the steps. At the end, this file gives each step its
// table of policies by source, and adds the edges to the dead-letter topics. Two words are kept
// apart here: a step "rejects" a record that it cannot process, and an output topic "refuses" a
// result, for example because it is too large.

// rejecting is a step with the policies for the records that it cannot process.
type rejecting struct {
	// step is an index into the plan's steps, and shape describes its input. policies has the
	// on_error for the records of each source, by the index of that source.
	step     int
	shape    format.Shape
	policies map[int32]dag.ErrorPolicy
	// verb is the operator whose verb the step runs, or nil.
	verb *dag.OperatorNode
	// lastJoin is stream.lastJoin of the input.
	lastJoin string
	// late is true if the step also reports late records.
	late bool
	// ofFunction is the policy for the errors of the step's function, if that has one of its own.
	ofFunction *dag.ErrorPolicy
	// A step can run twice: as the original, and as a sorted copy for readers that need the order of
	// time. leftToCopy means that reporting is left to the other of the two. It is true in the sorted
	// copy if the original rejects the same records, so that none becomes two dead letters.
	leftToCopy bool
}

// describeVerb notes that the step runs the verb of o, and two further reasons for which that may
// reject a record. A window rejects late records, which follow on_late. The verb apply has an
// on_error that covers only its own function.
func (r *rejecting) describeVerb(o *dag.OperatorNode) {
	r.verb, r.late = o, o.Compiled.ReportsLate
	if o.Compiled.Traits.FunctionErrors {
		r.ofFunction = o.OnError
	}
}

// refusing is a stream that reaches an output, with the policies for the records that the output's
// topic refuses.
type refusing struct {
	// sink is the name of the sink. output and chain are indexes into the plan, and chain is the
	// one in which the stream reaches the output. policies is indexed as in rejecting.
	sink     string
	output   int
	chain    int
	policies map[int32]dag.ErrorPolicy
}

// refusable notes that s reaches an output. If several streams reach it from one chain, the
// strictest policy of each source applies to all of them.
func (p *planner) refusable(sink string, output int, s *stream) {
	i := slices.IndexFunc(p.refusals, func(r refusing) bool { return r.output == output && r.chain == s.chain })
	if i < 0 {
		i = len(p.refusals)
		p.refusals = append(p.refusals, refusing{
			sink: sink, output: output, chain: s.chain, policies: map[int32]dag.ErrorPolicy{},
		})
	}
	known := p.refusals[i].policies
	for source, policy := range s.policies {
		known[source] = stricter(known, source, policy)
	}
}

// deadLetters gives each step its policies for errors, late records and failing functions, and each
// output those for refused records. All dead letters go to one final chain. The edge to that chain
// sends each one to the subtask that writes its partition of the dead-letter topic.
func (p *planner) deadLetters() {
	routes := deadLetterRoutes{planner: p, chain: -1, edges: map[deadLetterKey]physical.Target{}}
	for _, r := range p.rejects {
		rejections := routes.ofStep(r, r.policies)
		p.plan.Steps[r.step].Rejections = p.inheritedByConstants(rejections, r.policies)
		if r.late {
			lates := routes.ofStep(r, p.latePolicies(r.policies))
			p.plan.Steps[r.step].Lates = lates
		}
		if r.ofFunction != nil {
			// The operator's own on_error applies to all sources alike, so any element serves. If it
			// is fail, the error must point the user to the operator, and not to a source.
			own := routes.ofStep(r, override(r.policies, *r.ofFunction))[0]
			own.Overridden, own.FailingSources = own.Policy == dag.Fail, ""
			p.plan.Steps[r.step].FunctionError = &own
		}
	}
	for _, r := range p.refusals {
		rejections := p.rejections(r.policies, func(topic string) []physical.Target {
			// A basic plan has no edges for refused records.
			if !p.full {
				return nil
			}
			return []physical.Target{routes.edge(r.chain, topic)}
		})
		rejections = p.inheritedByConstants(rejections, r.policies)
		out := &p.plan.Outputs[r.output]
		out.Refusals = append(out.Refusals, physical.Refusal{Sink: r.sink, Chain: r.chain, Rejections: rejections})
	}
}

// rejections lists the policies by source. Element 0 is for results that no single record has
// caused (physical.NoSource, which is -1), and element i+1 is for source i. route gives the way to
// a dead-letter topic. If there is no way, the element stays zero, whose policy is dag.Fail.
func (p *planner) rejections(
	policies map[int32]dag.ErrorPolicy, route func(topic string) []physical.Target,
) []physical.Rejection {
	list, to := make([]physical.Rejection, len(p.plan.Sources)+1), map[string][]physical.Target{}
	for i := range list {
		policy := policies[int32(i)+physical.NoSource] //nolint:gosec // there are at most some hundred sources
		if policy.Policy != dag.DeadLetter {
			list[i] = p.dropOrFail(policy.Policy, i+physical.NoSource, policies)
			continue
		}
		if to[policy.Topic] == nil {
			to[policy.Topic] = route(policy.Topic)
		}
		if to[policy.Topic] != nil {
			list[i] = physical.Rejection{Policy: dag.DeadLetter, To: to[policy.Topic]}
		}
	}
	return list
}

// dropOrFail returns a rejection without a dead letter. For Fail, it notes where the user can
// change that policy, so that the error can say so: at an operator (Overridden), or else at the
// source. A result that no single record has caused, such as that of a window, has no source. For
// it, FailingSources names the sources whose on_error makes the policy Fail.
func (p *planner) dropOrFail(policy dag.Policy, source int, policies map[int32]dag.ErrorPolicy) physical.Rejection {
	if policy != dag.Fail {
		return physical.Rejection{Policy: policy}
	}
	if source != physical.NoSource {
		return physical.Rejection{Policy: policy, Overridden: p.nodes[source].OnError.Policy != dag.Fail}
	}

	names := strings.Join(p.failingSources(policies), ", ")
	return physical.Rejection{Policy: policy, Overridden: names == "", FailingSources: names}
}

// failingSources lists the sources whose own on_error is fail, unless an operator has changed that
// policy on the way to the step that has policies. It leaves out constants, which have no on_error.
func (p *planner) failingSources(policies map[int32]dag.ErrorPolicy) (names []string) {
	for source, here := range policies {
		if p.hasOwnPolicy(source) && here.Policy == dag.Fail && p.nodes[source].OnError.Policy == dag.Fail {
			names = append(names, p.nodes[source].Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// deadLetterRoutes adds the chain of dead letters and its edges when they are first needed.
type deadLetterRoutes struct {
	planner *planner
	// chain is -1 until there is one.
	chain int
	edges map[deadLetterKey]physical.Target
}

// deadLetterKey identifies an edge by the chain that it leaves and its dead-letter topic.
type deadLetterKey struct {
	from  int
	topic string
}

// ofStep returns the rejections of a step, by source. With leftToCopy, the step drops records
// silently, unless their policy is Fail.
func (d *deadLetterRoutes) ofStep(r rejecting, policies map[int32]dag.ErrorPolicy) []physical.Rejection {
	if !r.leftToCopy {
		route := func(topic string) []physical.Target { return []physical.Target{d.fromStep(r, topic)} }
		return d.planner.rejections(policies, route)
	}

	list := d.planner.rejections(policies, func(string) []physical.Target { return nil })
	for source, policy := range policies {
		if policy.Policy != dag.Fail {
			list[source-physical.NoSource] = physical.Rejection{Policy: dag.Drop, LeftToCopy: true}
		}
	}
	return list
}

// edge returns the edge that leads from a chain to a dead-letter topic. The first edge to a topic
// also adds its output, marked as one for dead letters.
func (d *deadLetterRoutes) edge(from int, topic string) physical.Target {
	p, key := d.planner, deadLetterKey{from, topic}
	if d.chain < 0 {
		d.chain = p.chain("dead letters")
		p.plan.Chains[d.chain].DeadLetters = true
	}
	if _, known := d.edges[key]; !known {
		s := p.edge(topic, &stream{chain: from, route: unrouted}, p.routeTo(topic), d.chain)
		p.connect(s, physical.Target{Kind: physical.ToOutput, Index: p.output(topic, topic, true)})
		d.edges[key] = physical.Target{Kind: physical.ToEdge, Index: s.origins[0].index}
	}
	return d.edges[key]
}

// fromStep returns where the rejected records of a step go on their way to topic.
func (d *deadLetterRoutes) fromStep(r rejecting, topic string) physical.Target {
	plan := d.planner.plan
	from := plan.Steps[r.step].Chain
	edge := d.edge(from, topic)
	if r.shape.Format != format.Row {
		return edge
	}
	// Only Weir can read the row format, so the dead letter is encoded as JSON.
	plan.Steps = append(plan.Steps, physical.Step{
		Name: plan.Steps[r.step].Name + ".reject", Owner: plan.Steps[r.step].Owner, Role: dag.RoleReject,
		Does: "write row as json", Chain: from, Out: []physical.Target{edge},
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			return step.NewEach(format.NewRejectEncoder(r.shape), ctx.Reject), nil
		},
	})
	return physical.Target{Kind: physical.ToStep, Index: len(plan.Steps) - 1}
}
