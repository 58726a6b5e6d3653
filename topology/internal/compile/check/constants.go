package check

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A constant that cannot be converted is an error, unless no record gets to it. A script may turn a
// whole query off, as with WHERE env('LEAST') <> '', and convert that variable in a later step.

// compileChecked compiles the expression at path, and checks its constants if records can reach it.
func (c *compilation) compileChecked(path string, scope *expression.Scope, source string) (*expression.Program, error) {
	if c.unreached {
		return scope.Compile(source)
	}
	return scope.CompileChecked(source, slices.Concat(c.spec.Variables[path], c.spec.Variables[""]))
}

// areEmpty reports whether constant filters leave no record in the streams.
func (c *compilation) areEmpty(streams []string) bool {
	return len(streams) > 0 && !slices.ContainsFunc(streams, func(name string) bool { return !c.empty[name] })
}

// noteEmpty records whether o is a filter that drops all records, or lies behind one.
func (c *compilation) noteEmpty(o *dag.OperatorNode) {
	dropsAll := func(e dag.VerbExpression) bool {
		return e.Arg.Name == "filter" && e.Program != nil && e.Program.NeverTrue()
	}
	c.empty[o.Name] = c.unreached || o.Op == dag.Filter && slices.ContainsFunc(o.Expressions, dropsAll)
}
