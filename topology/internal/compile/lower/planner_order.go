package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// applyPace tells each keyed step whether it sorts its input, and whether it needs the watermark.
func (p *planner) applyPace() {
	for i := range p.plan.Steps {
		st := &p.plan.Steps[i]

		switch {
		case !st.Keyed:
		case st.Owner.Kind == dag.SourceOwner:
			s := p.graph.Source(st.Owner.Name)
			takeOnArrival(st, s.Time != nil, s.Pace.ImmediateRows)
		case st.Owner.Kind == dag.OperatorOwner:
			paceOperatorStep(st, p.graph.Operator(st.Owner.Name))
		}
	}
}

func paceOperatorStep(st *physical.Step, o *dag.OperatorNode) {
	physical.SetPassive(st, o.IgnoresWatermarks())

	switch {
	case st.Role == dag.RoleRows:
		takeOnArrival(st, o.Out.Timed, o.Pace.ImmediateRows)
	case st.Role == dag.RoleMerge, st.Role == dag.RoleVerb && o.AnyOrder():
		takeOnArrival(st, o.In.Timed, o.Pace.Immediate)
	}
}

// takeOnArrival sets verb.Context.Immediate for a step that is immediate or has no event time.
func takeOnArrival(st *physical.Step, timed, immediate bool) {
	if immediate {
		st.Does += dag.OnArrivalSuffix
		st.Takes += physical.UnsortedMark
	}
	if immediate || !timed {
		st.New = dag.Configure(st.New, func(s *dag.StepSetup) { s.Immediate = true })
	}
}
