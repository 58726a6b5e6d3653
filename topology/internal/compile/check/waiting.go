package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// streamsThatCannotWait warns of each lookup whose stream comes from a source that also feeds the table
// of a lookup. Such a source is never held, because it would wait for itself.
func (l *linter) streamsThatCannotWait(g *dag.Graph) {
	var lookups []*dag.OperatorNode
	var tables []string
	for i := range g.Operators {
		if o := &g.Operators[i]; g.LooksUpTopic(o) {
			lookups = append(lookups, o)
			tables = append(tables, o.Sides[verb.Right].From...)
		}
	}

	feedsTable := g.Feeding(tables)
	for _, o := range lookups {
		remedy := "declare its topic a second time, and read the input of this lookup from there"
		if feedsTable[o.Name] {
			remedy = "write the result of this lookup to a topic, and look that topic up"
		}
		feedsStream := g.Feeding(o.Sides[verb.Left].From)
		for _, s := range g.Sources {
			if feedsStream[s.Name] && feedsTable[s.Name] {
				l.warn("operators."+o.Name, "this lookup can miss a row that was just written: %s does not wait "+
					"for tables, because it feeds the table of a lookup itself; %s", s.Name, remedy)
			}
		}
	}
}
