package rewrite

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/internal/eval/prune"
)

// pruneExchange drops unread columns at the key change before a node with state, if no node stores
// those records. A later pipeline therefore never meets them.
func pruneExchange(p *logical.Plan, did func(*logical.Node, string)) {
	required := p.Require(func(n *logical.Node, input int) needed.Columns {
		if n.Whole {
			return needed.All()
		}
		return reads(n, input)
	})
	for _, n := range p.Nodes {
		if !n.Keyed || n.Inputs[0].Op != logical.KeyBy {
			continue
		}
		key := n.Inputs[0]
		if keep := Kept(&key.Shape, required[key].Results); keep != nil {
			key.Marks.Keep, key.Marks.IfAligned = keep, true
			several := "subtasks"
			if len(keep) == 0 {
				several = "instances"
			}
			did(key, "keeps "+list(keep)+", if there are several "+several+" and checkpoints are aligned")
		}
	}
}

// declareStored sets Marks.Stored of the nodes that store records.
func declareStored(p *logical.Plan) {
	required := p.Require(reads)
	for _, n := range p.Nodes {
		if !onlyStores(n) {
			continue
		}
		stored := make([][]string, len(n.Inputs))
		for i, in := range n.Inputs {
			if stored[i] = Kept(&in.Shape, required[n].Inputs[i]); stored[i] != nil {
				n.Marks.Stored = stored
			}
		}
	}
}

// pruneState drops the columns that Marks.Stored lacks. The key change before the node does that if
// there is one, because it scans the value anyway and precedes the exchange.
func pruneState(p *logical.Plan, did func(*logical.Node, string)) {
	for _, n := range p.Nodes {
		for i, keep := range n.Marks.Stored {
			at := n.Inputs[i]
			if at.Op != logical.KeyBy {
				at = n
			}
			if keep != nil && (at != n || n.Sorts) {
				at.Marks.Keep = keep
				did(at, "keeps "+list(keep))
			}
		}
	}
}

// onlyStores reports whether n stores input values, and reads them only through expressions.
// Materialize also compares rows, and TopN shows them.
func onlyStores(n *logical.Node) bool {
	return n.Whole &&
		slices.Contains([]logical.Op{logical.Order, logical.Deduplicate, logical.Aggregate, logical.Join}, n.Op)
}

// reads returns the columns of an input that the output of n depends on.
func reads(n *logical.Node, input int) (columns needed.Columns) {
	in := &n.Inputs[input].Shape
	comparesRows := in.Table && n.Op != logical.Join // a change between equal rows is dropped
	if n.Op == logical.Extension || n.Whole && !onlyStores(n) || n.WritesRejected() || comparesRows {
		return needed.All()
	}
	for _, e := range n.Exprs {
		columns = columns.Union(ReadBy(e, n, input))
	}
	return columns
}

// ReadBy returns the columns of an input that an expression of n reads.
func ReadBy(e *expression.Program, n *logical.Node, input int) (columns needed.Columns) {
	in := &n.Inputs[input].Shape
	for _, name := range e.Names() {
		isField := !expression.Attribute(name) || name == in.Key.Name
		if n.Op == logical.Join {
			var side int
			side, name = expression.SideOf(name)
			if side != input {
				continue
			}
			isField = name != "key" || in.Fields.Index(name) >= 0
		}
		if name == "" || name == "value" {
			return needed.All()
		}
		if isField {
			columns = columns.With(name)
		}
	}
	return columns
}

// Kept returns the columns that pruned values of a shape have, or nil if nothing can be dropped.
func Kept(shape *format.Shape, required needed.Columns) []string {
	if shape.Format == format.JSON {
		return required.Names()
	}
	names := []string{}
	for _, c := range shape.Fields.Columns {
		if required.Has(c.Name) || !prune.Shrinks(c.Type) {
			names = append(names, c.Name)
		}
	}
	if len(names) == len(shape.Fields.Columns) {
		return nil
	}
	return names
}

func list(columns []string) string { return cmp.Or(strings.Join(columns, ", "), "no column") }
