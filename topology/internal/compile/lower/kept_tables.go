package lower

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// keepTables makes each operator that keeps the table of its reader emit the changes of that table.
// The steps of the reader stay in the plan for their counters, their edge and their in-flight records.
func (p *planner) keepTables() {
	for _, s := range p.plan.Shortcuts() {
		if s.Keeps == "" {
			continue
		}

		table := p.graph.Operator(s.Keeps)
		relay := *table.Rows
		relay.Build = stage.NewRelay

		for i := range p.plan.Steps {
			switch st := &p.plan.Steps[i]; {
			case st.Name == s.Operator && st.Role == dag.RoleVerb:
				st.New = dag.Configure(st.New, keeperSetup(p.plan, s))
			case st.Owner != table.Owner():
			case st.Role == dag.RoleKey, st.Role == dag.RoleVerb:
				st.New = func(dag.OperatorContext) (dag.Operator, error) { return unchanged{}, nil }
			case st.Role == dag.RoleRows:
				st.New = withStamps(relay.Operator, table.Out.Timed && table.Demand.Stamps)
			}
		}
	}
}

// keeperSetup configures the operator of s. That merges no changes during a recomputation, in which the
// sink treats the changes of scanned rows differently.
func keeperSetup(plan *physical.Plan, s *dag.Shortcut) func(*dag.StepSetup) {
	return func(setup *dag.StepSetup) {
		setup.RowKeys = s.RowKeys
		if plan.Backfill == nil {
			setup.NetColumns = s.NetColumns
		}
	}
}

// unchanged is the operator of a step whose work another step has done.
type unchanged struct{}

// Process implements dag.Operator.
func (unchanged) Process(*record.Batch) error { return nil }

// Barrier implements dag.Operator.
func (unchanged) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
