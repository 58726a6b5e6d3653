package netting

import "github.com/weirstream/weir/topology/internal/compile/dag"

// EmitEachChange returns the tables whose stage Rows must emit the changes of a key with the same due time
// one by one, because a reader lists them. That holds only where each is the whole effect of one record of
// a stream. The net change of any other table hides rows that never existed, on which its readers rely.
func EmitEachChange(g *dag.Graph) map[string]bool {
	tables, flows := map[string]bool{}, flowsOf(g)
	for i := range g.Sources {
		tables[g.Sources[i].Name] = g.Sources[i].Demand.Listed
	}
	for i := range g.Operators {
		o := operatorIn(g, i, flows)
		isRanking := o.Op == dag.TopN && !o.Compiled.Traits.Ranked.Latest
		readsOneStream := o.Sides == nil && !o.In.Table && o.Merger() == nil
		tables[o.Name] = o.Demand.Listed && readsOneStream && !isRanking && !o.makesTransientRows()
	}
	return tables
}
