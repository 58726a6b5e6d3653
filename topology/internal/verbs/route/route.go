// Package route defines the verb route, which sends each record to the first branch whose condition
// is true. A record without such a branch goes to the operator's main output.
package route

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{Name: "route", Form: verb.Map,
			Doc: "Conditions by branch name. A record goes to the first branch whose condition is true, " +
				"which is read as `OPERATOR.BRANCH`. A record without a match is read as `OPERATOR`. " +
				"Every output needs a reader, except a branch whose name starts with an underscore."},
		Compile: compile,
	}
}

// compile also lists the outputs that need a reader, so that no record is lost unnoticed. Those are
// the branches whose names do not begin with an underscore, and the main output unless a condition
// is the literal true.
func compile(c *verb.Compiler) verb.Compiled {
	arg := c.Args.Get("route")
	if len(arg.Items) == 0 {
		c.Errorf(arg, "is empty, expected a condition for each branch")
	}
	compiled := verb.Compiled{
		PassesValues: true, OnlyExpressions: true, Tables: verb.RowByRow,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true, PassesRecords: true},
	}
	var conditions []verb.Expression
	// takesAll is the name of the branch whose condition is the literal true.
	takesAll := ""
	for _, a := range arg.Items {
		if takesAll != "" {
			c.Errorf(a, "gets no records, because the condition of %s is always true; put %[1]s last", takesAll)
		} else if strings.TrimSpace(a.Text) == "true" {
			takesAll = a.Name
		}
		conditions = append(conditions, condition(c, a))
		branch := verb.Arg{Text: a.Name, Path: a.Path}
		compiled.Branches = append(compiled.Branches, branch)
		if !strings.HasPrefix(a.Name, "_") {
			compiled.NeedReaders = append(compiled.NeedReaders, verb.NeedReader{
				Output: branch, Otherwise: "rename it to _" + a.Name + " to discard them",
			})
		}
	}
	if takesAll == "" {
		compiled.NeedReaders = append(compiled.NeedReaders, verb.NeedReader{
			Output:    verb.Arg{Path: arg.Path},
			Otherwise: "add _rest: true as the last branch to discard the records without a match",
		})
	}
	compiled.New = func(ctx *verb.Context) (verb.Operator, error) {
		r := &router{frame: ctx.Frame, branches: arg.Items}
		for _, e := range conditions {
			r.conditions = append(r.conditions, ctx.Program(e))
		}
		return ctx.Each(r), nil
	}
	return compiled
}

func condition(c *verb.Compiler, a verb.Arg) verb.Expression {
	e := c.Expression(a)
	if e != nil && e.Type() != row.Bool && e.Type() != row.Any {
		c.Errorf(a, "the expression is of type %s, expected a condition", e.Type())
	}
	return e
}

// router marks each record with its branch. It sets record.Record.Side to the number of the branch,
// from 1. Side 0 is the main output.
type router struct {
	frame      *expression.Frame
	branches   []verb.Arg
	conditions []*expression.Program
}

// Apply implements step.Func. A condition that fails on a tombstone counts as false, as in a filter.
func (t *router) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	t.frame.Load(r)
	for i, condition := range t.conditions {
		v, err := condition.Eval(t.frame)
		if err == nil && v.Kind() != row.IsBool {
			err = fmt.Errorf("the condition is of type %s, want bool", v.Kind())
		}
		if err != nil && r.Value != nil {
			return false, fmt.Errorf("%s: %w", t.branches[i].Name, err)
		}
		if err == nil && v.Bool() {
			r.Side = uint8(i + 1) //nolint:gosec // the compiler limits the number of branches
			break
		}
	}
	return true, nil
}
