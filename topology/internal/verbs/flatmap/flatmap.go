// Package flatmap defines the verb flat_map.
package flatmap

import (
	"cmp"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "flat_map", Doc: "Expression that yields a list; each element becomes the value of a record. " +
				"Over a table, each element is a row with the key [key, position].",
		},
		Compile: compile,
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	arg := c.Args.Get("flat_map")
	list := c.Expression(arg)
	if list == nil {
		return verb.Compiled{}
	}
	if list.Type() != row.Any {
		c.Errorf(arg, "the expression is of type %s, expected a list", list.Type())
	}
	origin := &verb.Origin{From: []verb.Expression{list}, Means: "each of " + c.Meaning(list)}
	program, _ := list.(*expression.Program)
	origin.Recipe = recipe.Call("each element", program)
	compiled := verb.Compiled{
		Output: &verb.Output{Format: format.JSON, Origin: origin}, OnlyExpressions: true,
		Traits: verb.Traits{Results: verb.Elements, Idempotent: true, RejectsCleanly: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			m := step.NewFlatMap(ctx.Frame, ctx.Program(list), format.JSON, ctx.Reject)
			m.Validator = ctx.Validator()
			return m, nil
		},
	}
	if c.In.Table { // the planner compares the lists of the old and the new row; see change.Expand
		compiled.Tables, compiled.Traits.Results = verb.RowByRow, verb.AnyResults
		compiled.KeyMeans = cmp.Or(c.In.Made["key"], "key") + " and a position"
	}
	return compiled
}
