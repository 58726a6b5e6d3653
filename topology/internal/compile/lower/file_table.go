package lower

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// A join with a source such as {file: countries.csv} gets no records from its right side. It calls
// a function that finds a row in the loaded file. The job loads its files after planning, so the
// step reads Plan.Files only when it is built.

// lookUpIn gives the step of a join the table of a file source, which has no stream and no steps.
func (p *planner) lookUpIn(source string, st *physical.Step) {
	plan, build := p.plan, st.New
	st.New = func(ctx dag.OperatorContext) (verb.Operator, error) {
		table := plan.Files[source]
		if table == nil {
			return nil, fmt.Errorf("the file of source %s is not loaded; set Plan.Files", source)
		}
		return dag.Configure(build, func(s *dag.StepSetup) { s.Lookup, s.LookupKeys = table.Row, table.Keys })(ctx)
	}
}
