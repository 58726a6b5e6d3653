// Package mapping defines the verbs map, map_once and to_changelog.
package mapping

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "map", Form: verb.StringOrMap, Doc: "Named expressions that become the fields of the new value, " +
				"or a single expression for the whole value. A single expression that yields null makes a tombstone. " +
				"Tombstones pass unchanged, unless a single expression yields a value for them.",
		},
		Roles: verb.Roles{"map": verb.RoleColumns},
		Compile: func(c *verb.Compiler) verb.Compiled {
			arg := c.Args.Get("map")
			if len(arg.Items) == 0 {
				return replace(c, arg)
			}
			return project(c, arg.Items)
		},
	}
}

// replace compiles a map to a single expression.
func replace(c *verb.Compiler, arg verb.Arg) verb.Compiled {
	value := c.Expression(arg)
	if value == nil {
		return verb.Compiled{}
	}
	f := format.OfType(value.Type())
	return verb.Compiled{
		Output: &verb.Output{Format: f, Origin: origin(c, value)}, OnlyExpressions: true, Tables: verb.RowByRow,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			return ctx.Each(&step.Replace{Frame: ctx.Frame, Value: ctx.Program(value), Format: f}), nil
		},
	}
}

// project compiles a map to named columns.
func project(c *verb.Compiler, fields []verb.Arg) verb.Compiled {
	out, values := columns(c, fields)
	return verb.Compiled{
		Output: out, OnlyExpressions: true, Tables: verb.RowByRow,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true},
		New:    func(ctx *verb.Context) (verb.Operator, error) { return ctx.Each(projection(ctx, values)), nil },
	}
}

// columns compiles named expressions. It returns the description of the resulting row, and the
// expression of each column. A field with an error is reported and left out.
func columns(c *verb.Compiler, fields []verb.Arg) (out *verb.Output, values []verb.Expression) {
	out = &verb.Output{Format: format.Row}
	for _, field := range fields {
		if value := c.Expression(field); value != nil {
			values = append(values, value)
			out.Columns = append(out.Columns, verb.Column{Name: field.Name, Type: value.Type(), Origin: origin(c, value)})
		}
	}
	return out, values
}

func projection(ctx *verb.Context, values []verb.Expression) *step.Project {
	p := &step.Project{Frame: ctx.Frame, Schema: ctx.Output}
	for _, value := range values {
		p.Values = append(p.Values, ctx.Program(value))
	}
	return p
}

// origin describes how a value is computed, so that a later edit can be compared with it.
func origin(c *verb.Compiler, e verb.Expression) *verb.Origin {
	return &verb.Origin{From: []verb.Expression{e}, Means: c.Meaning(e)}
}
