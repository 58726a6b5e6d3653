package released

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Some scripts give other results than they do with a release up to plan version 5, although their
// stored plans may be the same. This file finds them for weir upgrade.

// ChangedResult tells how the results of a source, an operator or a sink differ from that release's.
type ChangedResult struct {
	Name, Reason string
	// Stops is true if the job would meet record errors.
	Stops bool
}

// ChangedResults returns the differences for the pipeline g.
func ChangedResults(g *dag.Graph) (all []ChangedResult) {
	for _, s := range g.Sources {
		if s.Decoding.ShowsBranches() {
			all = append(all, ChangedResult{Name: s.Name, Reason: "a ROW has members that tell the branch of an Avro " +
				"union, which the running release does not fill; to do without them, remove them from the column"})
		}
	}
	for i := range g.Operators {
		all = append(all, changedExpressions(&g.Operators[i])...)
	}
	for _, s := range g.SinksBySubject() {
		if s.Encoding.AddsOffsets() {
			all = append(all, ChangedResult{Name: s.Name, Reason: "a TIMESTAMP gets the offset Z, which the " +
				"format of its property asks for; to write it without, declare the column as STRING"})
		}
	}
	return all
}

func changedExpressions(o *dag.OperatorNode) (all []ChangedResult) {
	has := func(test func(*expr.Expr) bool) bool {
		passes := func(p *expression.Program) bool { return p != nil && p.SQL().Contains(test) }
		return slices.ContainsFunc(o.Programs(), passes)
	}
	isDocument := func(e *expr.Expr) bool { return e.Calls(function.FromJSONB) }
	isCastDocument := func(e *expr.Expr) bool {
		return e.Op == expr.Cast && e.Type.Kind == types.String && isDocument(e.Args[0])
	}

	if has(expr.HasNaNRule) {
		all = append(all, ChangedResult{Name: o.Name, Reason: "the running release gives wrong results here if a DOUBLE " +
			"is NaN; if the job has read such a value, run weir rebuild"})
	}
	const asText = "a VARIANT from Debezium is the document itself, and not a string with its text; " +
		"to keep the text, declare the column as STRING"
	if has(isDocument) {
		all = append(all, ChangedResult{Name: o.Name, Reason: asText, Stops: has(isCastDocument)})
	}
	return all
}
