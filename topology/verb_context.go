package topology

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/change"
	"github.com/weirstream/weir/topology/internal/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// build builds the operator of the node's verb for one subtask.
func (o *OperatorNode) build(ctx OperatorContext) (Operator, error) {
	if o.In.Table && o.compiled.Tables == verb.Changes {
		ctx.Reject = change.RejectRows(ctx.Reject)
	}
	c, validates := ctx.verbContext(o.Verb, o.tables, frame(o.scope, ctx)), false
	validator := c.Validator
	c.Output, c.Timed = o.Out.Fields, o.In.Timed
	c.Validator = func() *step.Validator {
		validates = true
		return validator()
	}
	c.Each = func(apply step.Func) *step.Each {
		if o.Keyed {
			apply = keyRequired{apply}
		}
		return step.NewEach(c.Validator().Around(apply), ctx.Reject)
	}
	operator, err := o.compiled.New(c)
	_, timed := operator.(Timed)
	_, async := operator.(verb.Async)
	switch {
	case err != nil:
		return nil, err
	case o.usesWatermarks() && !timed:
		return nil, fmt.Errorf("the verb %s has a defect: its Compiled.Time requires an operator that implements verb.Timed", o.Verb)
	case o.compiled.Async && (!async || !validates || o.order != nil || o.sides != nil):
		return nil, fmt.Errorf("the verb %s has a defect: it does not meet the conditions of Compiled.Async", o.Verb)
	case validates || ctx.setup.validation == validateNone:
		return operator, nil
	}
	ctx.setup.validation = validateAll
	return validateBefore(operator, ctx.each(step.Keep{}, frame(expression.NewScope(o.In), ctx))), nil
}

// verbContext returns what a verb or a stage with the given tables is built with.
func (ctx *OperatorContext) verbContext(kind string, specs []verb.TableSpec, f *expression.Frame) *verb.Context {
	return &verb.Context{
		Frame: f, Groups: ctx.Groups, Owns: ctx.Owns, Now: ctx.Now, Reject: ctx.Reject, Late: ctx.Late, Sources: ctx.Sources, Stamps: ctx.stamps,
		Topic: ctx.TopicName, Wake: ctx.Wake, Retrier: ctx.Retrier, NoRetries: ctx.NoRetries, Tracer: ctx.Tracer, Notices: ctx.Notices,
		Validator: func() *step.Validator { return ctx.setup.validator(f) },
		Program:   func(e verb.Expression) *expression.Program { return ctx.setup.rules.program(programOf(e)) },
		Group:     func(r *record.Record) record.KeyGroup { return EnsureGroup(r, ctx.Groups) },
		Table:     func(name string) (Table, error) { return ctx.openTable(kind, specs, name) },
	}
}

// keyRequired rejects records without a key.
type keyRequired struct{ next step.Func }

var errNoKey = errors.New("the record has no key, and an operator with state needs one")

// Apply implements step.Func.
func (k keyRequired) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Key == nil {
		return false, errNoKey
	}
	return k.next.Apply(b, r)
}

// Ahead implements step.Ahead.
func (k keyRequired) Ahead(records []record.Record) int {
	if a, ok := k.next.(step.Ahead); ok {
		return a.Ahead(records)
	}
	return len(records)
}

// validateBefore returns operator with validate in front of it. The result must implement every
// optional interface that operator implements.
func validateBefore(operator, validate Operator) Operator {
	validated := validatedOperator{operator, validate}
	timed, isTimed := operator.(Timed)
	switch parted, isParted := operator.(Parted); {
	case isParted && isTimed:
		return struct {
			validatedParted
			advancer
		}{validatedParted{validated, parted}, timed}
	case isParted:
		return validatedParted{validated, parted}
	case isTimed:
		return struct {
			validatedOperator
			advancer
		}{validated, timed}
	}
	return validated
}

// advancer is what Timed adds to Operator.
type advancer interface {
	Advance(w record.Watermark, b *record.Batch) (verb.Progress, error)
}

type validatedOperator struct {
	Operator
	validate Operator
}

// Process implements Operator.
func (v validatedOperator) Process(b *record.Batch) error {
	if err := v.validate.Process(b); err != nil {
		return err
	}
	return v.Operator.Process(b)
}

type validatedParted struct {
	validatedOperator
	parted Parted
}

// ProcessPart implements Parted.
func (v validatedParted) ProcessPart(b *record.Batch, bytes int) ([]record.Record, error) {
	if err := v.validate.Process(b); err != nil {
		return nil, err
	}
	return v.parted.ProcessPart(b, bytes)
}

// openTable opens a table that the verb's state declares.
func (ctx *OperatorContext) openTable(kind string, specs []verb.TableSpec, name string) (Table, error) {
	spec := tables.Find(specs, name)
	if spec == nil {
		return nil, fmt.Errorf("the verb %s opens the table %s, which its State does not list", kind, name)
	}
	t, err := ctx.State(name)
	if err != nil || spec.Unchecked {
		return t, err
	}
	return tables.Checked(t, spec, ctx.Groups, ctx.Owns), nil
}
