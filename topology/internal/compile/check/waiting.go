package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// streamsThatCannotWait warns of each lookup that can miss a row which was just written.
//
// A lookup normally holds back the source of its stream until its table has caught up, so that an
// order finds a shop that was created just before. But suppose that each order looks up the total
// of its shop, which is computed from the same orders:
//
//	orders -+--------------------> lookup
//	        +-> total by shop ---> its table
//
// Holding orders back would stall that table too. So a source that feeds the table of any lookup is
// never held.
//
// No remedy makes a lookup in its own results wait for them, so package config only gives advice there.
func (l *linter) streamsThatCannotWait(g *dag.Graph) {
	var lookups []*dag.OperatorNode
	var tables []string
	for i := range g.Operators {
		if o := &g.Operators[i]; g.LooksUpTopic(o) && !g.LooksUpOwnResults(o) {
			lookups = append(lookups, o)
			tables = append(tables, o.Sides[verb.Right].From...)
		}
	}

	// Feeding returns the given streams and all that are upstream of them.
	feedsTable := g.Feeding(tables)
	for _, o := range lookups {
		remedy := "declare its topic a second time, and read the input of this lookup from there"
		// A second source would not help, because it would feed a table through this very lookup.
		if feedsTable[o.Name] {
			remedy = "write the result of this lookup to a topic, and look that topic up"
		}
		feedsStream := g.Driving(o.Sides[verb.Left].From)
		for _, s := range g.Sources {
			if feedsStream[s.Name] && feedsTable[s.Name] {
				l.warn("operators."+o.Name, "this lookup can miss a row that was just written: %s does not wait "+
					"for tables, because it feeds the table of a lookup itself; %s", s.Name, remedy)
			}
		}
	}
}
