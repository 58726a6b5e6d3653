package lower

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// lookUpIn gives the step of a join the table of a file source, which has no stream and no steps.
func (p *planner) lookUpIn(source string, st *physical.Step) {
	plan, build := p.plan, st.New
	st.New = func(ctx dag.OperatorContext) (dag.Operator, error) {
		table := plan.Files[source]
		if table == nil {
			return nil, fmt.Errorf("the file of source %s is not loaded; set Plan.Files", source)
		}
		return dag.Configure(build, func(s *dag.StepSetup) { s.Lookup, s.LookupKeys = table.Row, table.Keys })(ctx)
	}
}
