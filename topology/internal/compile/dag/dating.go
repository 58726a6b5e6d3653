package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/verb"
)

// When several rows get the same key in a sink, the latest row must win. Take orders JOIN shops
// with a sink keyed by customer: the customer's last order should win, even if the shop of an older
// one has changed since.
//
// The key of each result of that join identifies its pair, and so contains the time of the order. A
// latest.Dating is the function that reads that time from a key. This file finds the function for
// each table, and check/dates.go hands it to the operator that picks the latest row.

// dater is implemented by the verb.State of a join. Given the Dating of each input, it returns that
// of the results. datingOf tests for it; the results of a verb without it have no Dating.
type dater interface {
	Dating(inputs [2]latest.Dating) latest.Dating
}

// datingOf returns the function that reads a row's time from its key in the results of o, or nil. A
// filter or a map keeps the keys, so the function of its input still applies. A join whose keys
// identify pairs derives its own function from those of its inputs.
func (g *Graph) datingOf(o *OperatorNode) latest.Dating {
	left := g.Merged(o.From).Dating
	// An UNNEST (ExpandsTable) also works row by row, but gives its results new keys.
	if o.PassesTable() && !o.ExpandsTable() && o.Out.Table {
		return left
	}

	// Any other operator has such a function only if it is a regular join that makes a table. Only
	// there does a key identify a pair of rows (ByPair).
	state, joins := o.Compiled.State.(dater)
	if !joins || o.Sides == nil || !o.Out.Table || !o.Compiled.TwoInputs.ByPair {
		return nil
	}
	return state.Dating([2]latest.Dating{left, g.Merged(o.Sides[verb.Right].From).Dating})
}
