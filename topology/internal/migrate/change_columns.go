package migrate

import (
	"maps"
	"time"

	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/verb"
)

// reorderer is a verb.State that matches the columns of its stored rows by name.
type reorderer interface {
	// Reorder returns the migration from a state that differs only in the order of the input's columns.
	// It reports false for any other state, and for an equal one.
	Reorder(stored verb.State) (verb.Migration, bool)
}

// compareReordered reports whether an operator can continue although the columns of its input have
// another order. stored and state are the states of was and is.
func compareReordered(was, is *blueprint.OperatorBlueprint, stored, state verb.State) (verb.Comparison, bool) {
	r, ok := state.(reorderer)
	if !ok {
		return verb.Comparison{}, false
	}
	before, now := maps.Clone(was.StateArgs), maps.Clone(is.StateArgs)
	delete(before, dag.InputArg)
	delete(now, dag.InputArg)
	migration, ok := r.Reorder(stored)
	return verb.Comparison{
		Notes:   []string{"the fields of its input have another order, and are matched by name"},
		Migrate: func(_, _ time.Time) verb.Migration { return migration },
	}, ok && changedArgs(before, now) == ""
}
