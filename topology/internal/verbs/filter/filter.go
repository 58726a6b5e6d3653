// Package filter defines the verb filter.
package filter

import (
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "filter",
			Doc:  "Condition that a record must meet to pass. A tombstone is dropped unless the condition is true.",
		},
		Options: []verb.Property{ordering.Property()},
		Compile: compile,
	}
}

// compile compiles the condition of a filter. An expression of the type any is accepted, because
// its type is known only for each record.
//
// With the option "order: event_time", the filter also sorts its input by time. That option is
// allowed only for a stream, because a table's source decides the order of its changes.
func compile(c *verb.Compiler) verb.Compiled {
	arg := c.Args.Get("filter")
	condition := c.Expression(arg)
	if condition != nil && condition.Type() != row.Bool && condition.Type() != row.Any {
		c.Errorf(arg, "the expression is of type %s, expected a condition", condition.Type())
	}
	if c.In.Table {
		ordering.RefuseForTable(c)
	} else {
		// This call only validates the option. The compiler adds the stage that sorts.
		ordering.OnArrival(c)
	}
	return verb.Compiled{
		PassesValues: true, OnlyExpressions: true, Tables: verb.RowByRow,
		Traits: verb.Traits{
			Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true, PassesRecords: true, Filters: true,
		},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			return ctx.Each(&step.Filter{Frame: ctx.Frame, Condition: ctx.Program(condition)}), nil
		},
	}
}
