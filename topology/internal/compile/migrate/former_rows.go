package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// FormerRowsIn returns the records of each step that wait for a topic which p no longer writes.
// inflight.Forward fails for them, unless they are discarded or p gets the topic as a former
// output, which is a topic that the plan writes only to deliver such records.
//
// For example, an edit removes a query with ORDER BY while its last results wait for the watermark.
func FormerRowsIn(p *physical.Plan, list decision.List) (found []*action.FormerRows) {
	for i := range list {
		f := action.Get[*action.Forward](list[i].Actions)
		writes := func(o physical.Output) bool { return o.Topic == f.Topic }
		if f != nil && !slices.ContainsFunc(p.Outputs, writes) {
			found = append(found, f.ToFormerTopic(&list[i].Actions))
		}
	}
	return found
}
