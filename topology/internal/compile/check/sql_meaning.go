package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/logical"
)

// traceSQLRows gives each field of the rows that SQL unpacks a meaning of its own. The meaning of the
// whole value quotes all fields, so a further column would change every key downstream.
// Checkpoints store the wording.
func (v *verbCompilation) traceSQLRows(made map[string]string) {
	node := v.node
	if v.graph.SQLRules == 0 || len(node.Expressions) != 1 || len(node.From) != 1 {
		return
	}
	switch p, before := node.Expressions[0].Program, v.graph.Operator(node.From[0]); {
	case node.Op == logical.Unnest:
		for field, source := range node.Scope.UnnestSources(p) {
			made[field] = field + " of UNNEST from " + node.MeaningOf(source)
		}
	case node.Op == logical.Project && p.Source() == "top[0]" && before != nil && before.Op == logical.TopN:
		for _, c := range before.In.Fields.Columns {
			made[c.Name] = "top of " + dag.Meaning(&before.In, c.Name)
		}
	}
}
