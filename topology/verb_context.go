package topology

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// build builds the operator of the node's verb for one subtask.
func (o *OperatorNode) build(ctx OperatorContext) (Operator, error) {
	f, validates := frame(o.scope, ctx), false
	validator := func() *step.Validator {
		validates = true
		return ctx.setup.validator(f)
	}
	operator, err := o.compiled.New(&verb.Context{
		Frame: f, Output: o.Out.Fields, Groups: ctx.Groups, Owns: ctx.Owns, Now: ctx.Now, Reject: ctx.Reject,
		Validator: validator,
		Program:   func(e verb.Expression) *expression.Program { return ctx.setup.rules.program(programOf(e)) },
		Group:     func(r *record.Record) record.KeyGroup { return EnsureGroup(r, ctx.Groups) },
		Table:     func(name string) (Table, error) { return o.openTable(ctx, name) },
		Each: func(apply step.Func) *step.Each {
			if o.Keyed {
				apply = keyRequired{apply}
			}
			return step.NewEach(validator().Around(apply), ctx.Reject)
		},
	})
	switch {
	case err != nil:
		return nil, err
	case validates || ctx.setup.validation == validateNone:
		return operator, nil
	}
	ctx.setup.validation = validateAll
	return validateBefore(operator, ctx.each(step.Keep{}, frame(expression.NewScope(o.In), ctx))), nil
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
	if parted, ok := operator.(Parted); ok {
		return validatedParted{validatedOperator{operator, validate}, parted}
	}
	return validatedOperator{operator, validate}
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
func (o *OperatorNode) openTable(ctx OperatorContext, name string) (Table, error) {
	spec := tables.Find(o.tables, name)
	if spec == nil {
		return nil, fmt.Errorf("the verb %s opens the table %s, which its State does not list", o.Verb, name)
	}
	t, err := ctx.State(name)
	if err != nil || spec.Unchecked {
		return t, err
	}
	return tables.Checked(t, spec, ctx.Groups, ctx.Owns), nil
}
