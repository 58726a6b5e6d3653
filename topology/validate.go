package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
)

// Every value of a JSON source is validated on each way that it takes, by a scan that the way needs
// anyway if there is one. A key change or a filter that does not read the value leaves validation
// to the next step if that step reads it, and validates only the records that it drops.

// validation says which records a step validates.
type validation uint8

const (
	validateNone validation = iota
	validateDropped
	validateAll
)

func (g *Graph) isJSONSource(stream string) bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool {
		return s.Name == stream && s.Shape.Format == format.JSON && !s.decoding.DecodesValues()
	})
}

// unvalidated reports whether a stream may carry values of a JSON source that no step has validated.
func (g *Graph) unvalidated(stream string) bool {
	if o := g.operator(stream); o != nil {
		_, verb := g.validation(o)
		return verb == validateDropped
	}
	s := g.source(stream)
	return g.isJSONSource(stream) && s.rows == nil && (s.Time == nil || !s.extraction.scope.ReadsValue())
}

// validation returns what the key change and the verb of o validate.
func (g *Graph) validation(o *OperatorNode) (key, verb validation) {
	switch {
	case o.sides != nil, !slices.ContainsFunc(o.From, g.unvalidated): // the step of each side validates
		return validateNone, validateNone
	case o.Key != nil && (o.Key.scope.ReadsValue() || !g.verbLeadsToScan(o)):
		return validateAll, validateNone
	case !o.scope.ReadsValue() && g.verbLeadsToScan(o):
		return validateDropped, validateDropped
	}
	return validateDropped, validateAll
}

// verbLeadsToScan reports whether the verb of o scans the value, or passes it on to a single
// consumer that does so under the same on_error policy. A verb with state cannot leave validation to
// a consumer, because an invalid record would have changed the state by then.
func (g *Graph) verbLeadsToScan(o *OperatorNode) bool {
	if o.scope.ReadsValue() {
		return true
	}
	defers := o.compiled.PassesValues && o.compiled.OnlyExpressions && !o.Keyed && o.rows == nil && o.compiled.Branches == nil
	if !defers || slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return slices.Contains(s.From, o.Name) }) {
		return false
	}
	consumers := slices.DeleteFunc(slices.Clone(g.Operators), func(next OperatorNode) bool { return !slices.Contains(next.inputs(), o.Name) })
	if len(consumers) != 1 || consumers[0].OnError != nil || len(consumers[0].inputs()) > 1 {
		return false
	}
	next := &consumers[0]
	return next.Key != nil && next.Key.scope.ReadsValue() || g.verbLeadsToScan(next)
}

// stepSetup is what the plan tells a built-in step.
type stepSetup struct {
	rules      *rules
	validation validation
	// objects is true for each source whose values must be objects. It is nil if none must.
	objects []bool
}

// setUp returns build with the plan's setup for a step that takes records of the given shape.
func (p *planner) setUp(build func(OperatorContext) (Operator, error), v validation, in *format.Shape) func(OperatorContext) (Operator, error) {
	setup := stepSetup{rules: p.plan.rules, validation: v}
	if in.Made[wholeValue] == "" { // values that an operator made still carry the index of their source
		for _, s := range p.nodes {
			setup.objects = append(setup.objects, len(s.Shape.Fields.Columns) > 0)
		}
	}
	return func(ctx OperatorContext) (Operator, error) {
		ctx.setup = setup
		return build(ctx)
	}
}

// validator returns the validator of a step that runs its expressions in f, or nil if it needs none.
func (s stepSetup) validator(f *expression.Frame) *step.Validator {
	if s.validation == validateNone {
		return nil
	}
	return &step.Validator{Frame: f, Objects: s.objects, DroppedOnly: s.validation == validateDropped}
}

// each returns the operator that validates records and applies apply, which uses the frame f.
func (ctx *OperatorContext) each(apply step.Func, f *expression.Frame) Operator {
	return step.NewEach(ctx.setup.validator(f).Around(apply), ctx.Reject)
}

// sinkStream returns the stream called from as a sink takes it, with its key change. The values of
// a JSON source are validated by the key change, or else by a step that the source's sinks share.
func (p *planner) sinkStream(name, from string, key *KeyChange) *stream {
	s, v := p.streams[from], validateNone
	if p.graph.isJSONSource(from) && p.graph.unvalidated(from) {
		v = validateAll
	}
	if s.shape.Table {
		s = p.unpack("sink."+name, s)
	}
	if key != nil {
		return p.rekey(name, key, s, v)
	}
	if v == validateNone || !p.checks {
		return s
	}
	name = from + ".validate"
	if p.streams[name] == nil {
		scope := expression.NewScope(s.shape)
		build := func(ctx OperatorContext) (Operator, error) { return ctx.each(step.Keep{}, frame(scope, ctx)), nil }
		p.streams[name] = p.append(s, Step{
			Name: name, Owner: Owner{SourceOwner, from}, Role: RoleValidate, Does: "validate json",
			New: p.setUp(build, v, &s.shape),
		})
	}
	return p.streams[name]
}
