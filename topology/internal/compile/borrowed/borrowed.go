// Package borrowed reads a borrowed table: the result table of a top (a top-N operator) whose rows
// are stored only in the state of that top.
//
// A top-3 can store the three rows of a key as one entry, called a packed list. Its table NAME.rows
// then has no entries of its own; see dag/ranked.go. Code that needs the rows of that table from a
// checkpoint, as for a backfill, gets them here.
//
// ../doc.go defines "top" and "backfill".
package borrowed

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// IsTable reports whether a step of b is a borrowed table.
func IsTable(b *blueprint.Blueprint, step string) bool {
	var state stage.State
	o := b.Operator(step)
	return o != nil && o.StateKind == stage.Rows && json.Unmarshal(o.StateSpec, &state) == nil && state.Borrowed
}

// Rows returns the entries that a borrowed table would have if it stored its rows: one for each row
// of each list. lists are the entries of its top, in a checkpoint with the given number of key
// groups. The result is an iterator, which returns any error when it runs.
func Rows(b *blueprint.Blueprint, table string, lists keyed.Entries, groups int) keyed.Entries {
	state, err := TopState(b, stepname.Owner(table), table)
	if err != nil {
		return func(func(verb.Entry) error) error { return err }
	}
	return state.UnpackRows(groups).Entries(lists)
}

// TopState returns the description of the state of the top called holder, which has the rows of
// step. It fails with ErrVersion if holder is no top, or does not list the columns of its rows.
// step appears only in that error.
func TopState(b *blueprint.Blueprint, holder, step string) (*top.State, error) {
	stored, err := blueprint.StateOf(b.Verbs(), cmp.Or(b.Operator(holder), new(blueprint.OperatorBlueprint)))
	if err != nil {
		return nil, err
	}

	state, isTop := stored.(*top.State)
	if !isTop || len(state.Input.Columns) == 0 {
		return nil, fmt.Errorf("%s has the rows of %s in an unknown form: %w", holder, step, blueprint.ErrVersion)
	}
	return state, nil
}
