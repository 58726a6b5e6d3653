package logical

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Props is what is known about the results of a node, besides their Shape.
type Props struct {
	// Columns are the columns of rows, or the declared members of JSON values.
	Columns []Column
	// Ordered is true if each subtask emits its results by due time, key and origin, as a sort does.
	Ordered bool

	// deadLetters and lateLetters are true if on_error or on_late may write a record to a topic.
	deadLetters, lateLetters bool
}

// Column is a column of a stream.
type Column struct {
	Name string
	Type *scalar.Type
	// Origin names the node that first had the column's values, and its name there, as in bids.price.
	Origin string
}

// derive computes n.Props from the Props of the inputs.
func (n *Node) derive() {
	p := Props{lateLetters: n.LateLetters}
	p.Ordered = n.Shape.Timed && n.InStep && (n.Sorts || n.InputOrdered())
	for _, in := range n.Inputs {
		p.deadLetters, p.lateLetters = p.deadLetters || in.Props.deadLetters, p.lateLetters || in.Props.lateLetters
	}
	if n.DeadLetters != nil {
		p.deadLetters = *n.DeadLetters
	}
	for _, c := range n.Shape.Fields.Columns {
		t := scalar.Stored(scalar.At(n.Shape.Types.Value, c.Name), c.Type)
		p.Columns = append(p.Columns, Column{Name: c.Name, Type: t, Origin: n.origin(c.Name)})
	}
	n.Props = p
}

// origin returns Column.Origin of a field of the results, which need not be declared.
func (n *Node) origin(field string) string {
	if i := slices.IndexFunc(n.Props.Columns, func(c Column) bool { return c.Name == field }); i >= 0 {
		return n.Props.Columns[i].Origin
	}
	if from, ok := n.Copies[field]; ok {
		return n.Inputs[from.Input].origin(from.Name)
	}
	if n.Passes && len(n.Inputs) == 1 {
		return n.Inputs[0].origin(field)
	}
	return n.Name + "." + field
}

// InputOrdered reports whether the node has one input, and that input is ordered.
func (n *Node) InputOrdered() bool { return len(n.Inputs) == 1 && n.Inputs[0].Props.Ordered }

// WritesRejected reports whether the node may write an input record to a topic for dead letters or
// late records.
func (n *Node) WritesRejected() bool {
	return n.Props.deadLetters || n.OwnLetters || n.ReportsLate && n.Props.lateLetters
}
