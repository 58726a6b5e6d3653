package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/written"
	"github.com/weirstream/weir/topology/row"
)

// An aggregate may keep long texts of which the operators behind it read nothing, as where a map takes the count alone. Such columns are null in the rows
// between them: to copy the text, and to send it to another instance, would cost more than the rest of the record.

// read notes what an operator or sink reads of its inputs.
func (c *compilation) read(from, names []string) {
	if len(from) > 1 { // their rows have to be alike
		names = append(slices.Clip(names), dag.WholeValue)
	}
	for _, stream := range from {
		c.reads[stream] = append(c.reads[stream], names...)
	}
}

// unread marks the columns of aggregates that nothing reads. The operators behind them know the rows by the same columns.
func (c *compilation) unread() {
	if c.keepsDeadLetters() {
		return // they have the value as the operator got it
	}
	for _, node := range slices.Backward(c.graph.Operators) {
		names := c.reads[node.Name]
		if node.Compiled.PassesValues {
			c.read(node.From, names)
		}
		if out := node.Compiled.Output; out == nil || !out.Prune || slices.Contains(names, dag.WholeValue) {
			continue
		}
		for i := range node.Out.Fields.Columns {
			column := &node.Out.Fields.Columns[i]
			column.Unread = (column.Type == row.String || column.Type == row.Any) && !slices.Contains(names, column.Name)
		}
	}
}

func (c *compilation) keepsDeadLetters() bool {
	return slices.ContainsFunc(c.spec.Sources, func(s written.SourceSpec) bool { return s.DeadLetter != "" || s.LateTopic != "" }) ||
		slices.ContainsFunc(c.spec.Operators, func(o written.OperatorSpec) bool { return o.DeadLetter != "" })
}
