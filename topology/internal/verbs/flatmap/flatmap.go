// Package flatmap defines the verb flat_map.
package flatmap

import (
	"cmp"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/fuse"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// RowsOption is the option that gives typed fields to the results of an UNNEST. SQL's UNNEST compiles
// to a flat_map whose expression is a call of UNNEST_ROWS.
const RowsOption = "unnest_output"

// RowsSuffix ends the description of an operator with unnest_output: rows.
const RowsSuffix = "; " + RowsOption + ": rows"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "flat_map", Doc: "Expression that yields a list; each element becomes the value of a record. " +
				"Over a table, each element is a row with the key [key, position].",
		},
		Options: []verb.Property{{
			Name: RowsOption, Enum: []string{"rows"},
			Doc: "With rows, the results of a flat_map of UNNEST_ROWS have typed fields, as those of a map do. " +
				"Otherwise they are JSON objects. SQL sets this option.",
		}},
		Compile: compile,
	}
}

// compile compiles the expression of a flat_map. A list has no static type of its own, so the
// expression must be of the type any. The results are JSON values, or rows with unnest_output:
// rows.
func compile(c *verb.Compiler) verb.Compiled {
	arg := c.Args.Get("flat_map")
	list := c.Expression(arg)
	if list == nil {
		return verb.Compiled{}
	}
	if list.Type() != row.Any {
		c.Errorf(arg, "the expression is of type %s, expected a list", list.Type())
	}
	asRows, ofTable := c.Args.Get(RowsOption).Given(), c.In.Table
	output := elements
	if asRows {
		output = unnestedRows
	}
	compiled := verb.Compiled{
		Output: output(c, list), OnlyExpressions: true,
		Traits: verb.Traits{Results: verb.Elements, Idempotent: true, RejectsCleanly: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			m := step.NewFlatMap(ctx.Frame, ctx.Program(list), format.JSON, ctx.Reject)
			m.Validator = ctx.Validator()
			if asRows {
				m.EmitRows(packed.NewObjects(ctx.Output).AppendRow)
			}
			// Package fuse can combine an UNNEST and the steps after it into one operator. Over a
			// stream, the subtask does that later. Over a table, the UNNEST is not combined with other
			// steps, so it is given to fuse here, alone.
			if ofTable {
				return fuse.Unnest(m), nil
			}
			return m, nil
		},
	}
	// Over a table, the planner adds the comparison of the old and the new row's list; see
	// change.Expand. Each element gets the key [key, position], which KeyMeans describes for checkpoints.
	if ofTable {
		compiled.Tables, compiled.Traits.Results = verb.RowByRow, verb.AnyResults
		compiled.KeyMeans = cmp.Or(c.In.Made["key"], "key") + " and a position"
	}
	return compiled
}

// elements describes results that are the elements of the list, as JSON. Their Origin says how they
// are computed, so that a later edit of the pipeline can be compared with it.
func elements(c *verb.Compiler, list verb.Expression) *verb.Output {
	origin := &verb.Origin{From: []verb.Expression{list}, Means: "each of " + c.Meaning(list)}
	program, _ := list.(*expression.Program)
	origin.Recipe = recipe.Call("each element", program)
	return &verb.Output{Format: format.JSON, Origin: origin}
}

// unnestedRows describes the results of unnest_output: rows, which have a typed column for each
// name in the call of UNNEST_ROWS. It reports an error and returns nil for any other expression.
func unnestedRows(c *verb.Compiler, list verb.Expression) *verb.Output {
	program, _ := list.(*expression.Program)
	sources := expression.NewScope(c.In).UnnestSources(program)
	if sources == nil {
		c.Errorf(c.Args.Get(RowsOption), "needs a call of UNNEST_ROWS with distinct, literal names; remove the option")
		return nil
	}

	out := &verb.Output{Format: format.Row}
	for _, column := range program.UnnestColumns() {
		source := sources[column.Name]
		out.Columns = append(out.Columns, verb.Column{Name: column.Name, Type: column.Type, Origin: &verb.Origin{
			From: []verb.Expression{list}, Means: recipe.UnnestMeans(column.Name, c.Meaning(source)),
			Recipe: recipe.Call(column.Name+" of UNNEST", source),
		}})
	}
	return out
}
