package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// A top with the last row of each key emits a stored row again only for an edit. With top.latest or
// a TTL, it accepts the edits of the aggregate that it has replaced.

// editsAsAggregate reports whether o is such a top.
func editsAsAggregate(o *blueprint.OperatorBlueprint) bool {
	s := topOf(o)
	return s != nil && s.EditsAsAggregate()
}

// showsNoStoredRow reports whether o is such a top without a table, in which only a backlog can
// wait.
func showsNoStoredRow(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return editsAsAggregate(o) && !topOf(o).HasEventTime() && b.Operator(o.Name+stepname.Rows) == nil
}

// readsLastRows reports whether the only input of the step is the table of such a top.
func (p operatorPair) readsLastRows() bool {
	return len(p.is.From) == 1 && len(p.is.Mirrors) == 1 &&
		editsAsAggregate(p.now.Operator(stepname.Owner(p.is.Mirrors[0])))
}

// renamedRanked returns the stored name of each column that the map before such a top has renamed. was and
// is may also be the table of the top.
func renamedRanked(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) map[string]string {
	was, is = before.Operator(stepname.Owner(was.Name)), now.Operator(stepname.Owner(is.Name))
	if !editsAsAggregate(was) || !editsAsAggregate(is) || len(was.From) != 1 || len(is.From) != 1 {
		return nil
	}
	did, does := before.Operator(was.From[0]), now.Operator(is.From[0])
	if did == nil || does == nil || did.Step.Kind != steps.Map || does.Step.Kind != steps.Map {
		return nil
	}

	renamed := map[string]string{}
	for _, old := range did.Step.Columns {
		replaces := func(c steps.Value) bool {
			return !does.Step.Column(old.Name).Given() && !did.Step.Column(c.Name).Given() &&
				provenance.Value(now, does.From, c.Tree).Continues(provenance.Value(before, did.From, old.Tree))
		}
		if i := slices.IndexFunc(does.Step.Columns, replaces); i >= 0 {
			renamed[does.Step.Columns[i].Name] = old.Name
		}
	}
	return renamed
}
