package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
)

// Every value of a JSON source is validated on each way that it takes, by a scan that the way needs
// anyway if there is one. A key change or a filter that does not read the value leaves validation
// to the next step if that step reads it, and validates only the records that it drops.

// Validation says which records a step validates.
type Validation uint8

// A step validates no record, the records that it drops, or all records.
const (
	ValidateNone Validation = iota
	validateDropped
	ValidateAll
)

// IsJSONSource reports whether a stream is a source of JSON values that no decoder has produced.
func (g *Graph) IsJSONSource(stream string) bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool {
		return s.Name == stream && s.Shape.Format == format.JSON && !s.Decoding.DecodesValues()
	})
}

// Unvalidated reports whether a stream may carry values of a JSON source that no step has validated.
func (g *Graph) Unvalidated(stream string) bool {
	if o := g.Operator(stream); o != nil {
		_, verb := g.Validation(o)
		return verb == validateDropped
	}
	s := g.Source(stream)
	return g.IsJSONSource(stream) && s.Rows == nil && (s.Time == nil || !s.Extraction.Scope.ReadsValue())
}

// Validation returns what the key change and the verb of o validate.
func (g *Graph) Validation(o *OperatorNode) (key, verb Validation) {
	switch {
	case o.Sides != nil, !slices.ContainsFunc(o.From, g.Unvalidated): // the step of each side validates
		return ValidateNone, ValidateNone
	case o.Key != nil && (o.Key.Scope.ReadsValue() || !g.verbLeadsToScan(o)):
		return ValidateAll, ValidateNone
	case !o.Scope.ReadsValue() && g.verbLeadsToScan(o):
		return validateDropped, validateDropped
	}
	return validateDropped, ValidateAll
}

// verbLeadsToScan reports whether the verb of o scans the value, or passes it on to a single
// consumer that does so under the same on_error policy. A verb with state cannot leave validation to
// a consumer, because an invalid record would have changed the state by then.
func (g *Graph) verbLeadsToScan(o *OperatorNode) bool {
	if o.Scope.ReadsValue() {
		return true
	}
	defers := o.Compiled.PassesValues && o.Compiled.OnlyExpressions && !o.Keyed && o.Rows == nil && o.Compiled.Branches == nil
	if !defers || slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return slices.Contains(s.From, o.Name) }) {
		return false
	}
	consumers := slices.DeleteFunc(slices.Clone(g.Operators), func(next OperatorNode) bool { return !slices.Contains(next.Inputs(), o.Name) })
	if len(consumers) != 1 || consumers[0].OnError != nil || len(consumers[0].Inputs()) > 1 {
		return false
	}
	next := &consumers[0]
	return next.Key != nil && next.Key.Scope.ReadsValue() || g.verbLeadsToScan(next)
}

// StepSetup is what the plan tells a built-in step.
type StepSetup struct {
	KeyRules   *KeyRules
	Validation Validation
	// Objects is true for each source whose values must be objects. It is nil if none must.
	Objects []bool
}

// validator returns the validator of a step that runs its expressions in f, or nil if it needs none.
func (s StepSetup) validator(f *expression.Frame) *step.Validator {
	if s.Validation == ValidateNone {
		return nil
	}
	return &step.Validator{Frame: f, Objects: s.Objects, DroppedOnly: s.Validation == validateDropped}
}

// each returns the operator that validates records and applies apply, which uses the frame f.
func (ctx *OperatorContext) each(apply step.Func, f *expression.Frame) Operator {
	return step.NewEach(ctx.setup.validator(f).Around(apply), ctx.Reject)
}

// NewValidation returns the operator that only validates the records of a scope.
func NewValidation(ctx OperatorContext, scope *expression.Scope) Operator {
	return ctx.each(step.Keep{}, NewFrame(scope, ctx))
}
