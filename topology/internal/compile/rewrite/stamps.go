package rewrite

import "github.com/weirstream/weir/topology/internal/compile/dag"

// A step that sorts gives each result a stamp, which later steps sort by. A stamp (record.Stamp)
// has the due time of the result and a tie-breaker. Allocating those stamps is costly. If nothing
// keeps a pointer to them, the step can lend them: it reuses their memory after the batch. That is
// safe in sort -> aggregate -> sink. It is not before a call to a service, which keeps its records
// while it waits, or before code that the compiler cannot see into.

// lendStamps marks the steps whose results reach no code that may keep a stamp beyond its batch.
// That is true for most steps, so weir plan does not list them. For a stage Rows, only the readers
// count (Demand.KeepsStamps). For the steps up to the verb, the operator itself counts too.
func lendStamps(g *dag.Graph) {
	lend := func(step string, kept bool) {
		mark(g, step, func(m *dag.Marks) { m.LendsStamps = !kept })
	}

	for i := range g.Sources {
		if s := &g.Sources[i]; s.Rows != nil {
			lend(s.Name+s.Rows.Suffix, s.Demand.KeepsStamps)
		}
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, step := range o.StepsToVerb() {
			lend(step, o.KeepsStamps())
		}
		if o.Rows != nil {
			lend(o.Name+o.Rows.Suffix, o.Demand.KeepsStamps)
		}
	}
}
