package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/combine"
)

// checkCombiner refuses a combiner whose partial results may fail where on_error keeps the job running.
func (v *verbCompilation) checkCombiner() {
	if c := v.node.compiled.Combiner; c != nil && c.Enabled && c.MayFail != "" && !v.graph.failsOnError(v.node) {
		v.errorf(v.args.Get(combine.Option), "cannot be used here: %s, and on_error cannot drop or dead-letter one record of a partial result; "+
			"set on_error: fail on this operator, or remove pre_aggregate", c.MayFail)
	}
}

// failsOnError reports whether on_error is fail for every record that reaches o.
func (g *Graph) failsOnError(o *OperatorNode) bool {
	if o.OnError != nil {
		return o.OnError.Policy == Fail
	}
	return !slices.ContainsFunc(o.inputs(), func(stream string) bool {
		if s := g.source(stream); s != nil {
			return s.OnError.Policy != Fail
		}
		before := g.operator(stream)
		return before != nil && !g.failsOnError(before)
	})
}

// combine adds the combiner of o to each of its inputs, if records may move to other subtasks.
func (p *planner) combine(o *OperatorNode, inputs []*stream, v validation) {
	c := o.compiled.Combiner
	moves := p.plan.Subtasks > 1 && slices.ContainsFunc(inputs, func(s *stream) bool { return s.route != mainRoute })
	if c == nil || !c.Enabled || !moves {
		return
	}
	build := p.setUp(func(ctx OperatorContext) (Operator, error) {
		return c.New(ctx.verbContext(o.Verb, nil, frame(o.scope, ctx)))
	}, v, &o.In)
	for i, in := range inputs {
		inputs[i] = p.append(in, Step{
			Name: o.Name + stepname.Combine, Role: RoleCombine, Does: "pre-aggregate the keys that repeat in a batch",
			New: build, Combiner: true,
		})
		p.rejects = p.rejects[:len(p.rejects)-1] // a combiner rejects nothing
	}
}

// partialsPrefix begins the name of a destination whose records include partial results.
const partialsPrefix = "partial results "

// partials returns Step.partials for the verb of o.
func (o *OperatorNode) partials() string {
	if o.compiled.Combiner == nil {
		return ""
	}
	return fmt.Sprintf("%s%016x for ", partialsPrefix, xxhash.Sum64String(o.compiled.Combiner.Form))
}

// DestinationsOf is Destinations for the given records. If they include partial results, the name is
// one that only a step which can merge those has.
func (p *Plan) DestinationsOf(targets []Target, records []record.Record) []string {
	names := p.Destinations(targets)
	if !slices.ContainsFunc(records, func(r record.Record) bool { return r.Side == record.PartialSide }) {
		return names
	}
	for i, name := range names {
		if d, ok := p.Destination(name); ok && d.Target.Kind == ToStep {
			names[i] = p.Steps[d.Target.Index].partials + name
		}
	}
	return names
}

// partialsDestination is Destination for a name that begins with partialsPrefix.
func (p *Plan) partialsDestination(name string) (d Destination, ok bool) {
	at := strings.Index(name, stepPrefix)
	if at < 0 {
		return Destination{Name: name, plan: p}, false
	}
	d, ok = p.Destination(name[at:])
	d.Name = name
	return d, ok && p.Steps[d.Target.Index].partials == name[:at]
}
