package explain

import (
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// The user accepts a loss of state with --drop-state=NAME. This file provides names for that flag
// which the new pipeline alone does not show: the views of the stored script, and the names that an
// operator has in plans of version 0. For example, the operator of a view "latest" is named
// "latest-last" there, and "latest-top" in later versions. --drop-state accepts both names.

// StoredViews returns the views of the stored operators, by the names of those operators. Each
// transition in list has the same stored plan, so the first suffices.
func StoredViews(list decision.List) map[string]scriptnames.Place {
	if len(list) == 0 || list[0].Checkpoint.Plan == nil {
		return nil
	}
	return list[0].Checkpoint.Plan.Views()
}

// releasedNames returns the names that the step of t has in plans of version 0, and that
// --drop-state accepts too. Those plans run some queries for the last row of each key as an
// aggregate named VIEW-last. Today's plan has a top named VIEW-top instead, which
// inspect.EditsAsAggregate recognizes. The old name counts only if the step starts empty, and
// neither plan has an operator of that name.
func releasedNames(c *decision.Comparison, t *decision.Transition) []string {
	top := c.Now.Operator(stepname.Owner(t.To))
	if !t.Empty || inspect.TopOf(top) == nil {
		return nil
	}

	view, generated := strings.CutSuffix(top.Name, "-top")
	former := view + "-last"
	if generated && inspect.EditsAsAggregate(top) && c.Now.Operator(former) == nil && c.Before.Operator(former) == nil {
		return []string{former}
	}
	return nil
}
