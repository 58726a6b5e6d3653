package topology

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// TableWaits lists where a pipeline waits for a quiet source by default, because the source has
// neither time.idle nor time.follow.
type TableWaits struct {
	// Operators wait, and Sources are waited for. Both are empty if nothing waits.
	Operators, Sources []string

	graph *dag.Graph
}

// DefaultWaits returns the waits for the sources that selects accepts.
func (g *Graph) DefaultWaits(selects func(source string) bool) TableWaits {
	w := TableWaits{graph: g.inner()}
	for i := range w.graph.Operators {
		o := &w.graph.Operators[i]
		for _, name := range o.WaitsFor {
			if !w.graph.Source(name).Time.StatesFollow && selects(name) {
				w.Operators, w.Sources = dag.AppendNew(w.Operators, o.Name), dag.AppendNew(w.Sources, name)
			}
		}
	}
	return w
}

// Text names the steps and the sources, and both choices that the user can state.
func (w TableWaits) Text() string {
	names := w.graph.Names
	var steps, sources []string
	for _, name := range w.Operators {
		steps = dag.AppendNew(steps, names.Step(name))
	}
	for _, name := range w.Sources {
		sources = dag.AppendNew(sources, names.View(name))
	}

	noun, waits, follows := "source", "time.follow: table", "time.idle: 10s"
	if slices.ContainsFunc(w.Sources, func(name string) bool { return w.graph.Places[name] != "" }) {
		noun, waits, follows = "table", "'weir.time.follow' = 'table'", "'scan.watermark.idle-timeout' = '10s'"
	}
	return enumerate(steps, "and") + " will wait while " + enumerate(sources, "or") + " is quiet; give such a " + noun +
		" " + waits + " to accept that, or " + follows + " to go on without it, which makes its records late " +
		"if its producer pauses for longer"
}

// enumerate joins words as in "a, b and c".
func enumerate(words []string, conjunction string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}

// WaitsFor returns the sources for which a step waits while they are quiet and its other sources go on.
func (p *Plan) WaitsFor(step int) []string {
	st, rules := &p.Steps[step], p.inner().KeyRules()
	if rules == nil || st.Owner.Kind != dag.OperatorOwner {
		return nil
	}

	// One step stands for the operator: the verb if it has state and gets watermarks, or else the stage that sorts.
	o, waiting := rules.Graph.Operator(st.Owner.Name), dag.RoleVerb
	if !o.ByKey() {
		waiting = dag.RoleRows
	} else if !o.UsesWatermarks() || !o.Keyed {
		waiting = dag.RoleOrder
	}
	if st.Role != waiting {
		return nil
	}
	return o.WaitsFor
}
