package topology

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
)

// ScriptNames returns Spec.Names of the spec of g, which may be nil. It is for Weir's commands.
func ScriptNames(g *Graph) *scriptnames.Names {
	if g == nil || g.compiled == nil {
		return nil
	}
	return g.compiled.Names
}

// PlannedNames is ScriptNames for the graph of a plan.
func PlannedNames(p *Plan) *scriptnames.Names {
	if rules := p.inner().KeyRules(); rules != nil {
		return rules.Graph.Names
	}
	return nil
}

// ComparedNames is ScriptNames with the operators that a result of Compare removes.
func ComparedNames(g *Graph, list []Transition) *scriptnames.Names {
	return ScriptNames(g).WithFormer(migrate.StoredViews(list))
}

// DroppedWith returns the other operators for which --drop-state covers the losses of t.
func DroppedWith(t *Transition) []string { return migrate.DroppedWith(t) }

// Formulas returns a function that gives the SQL for a generated field of a stored step, and returns
// other names as they are. It is for Weir's commands.
func Formulas(b *Blueprint, step string) func(field string) string {
	return migrate.WordingOf(b, step).Message
}
