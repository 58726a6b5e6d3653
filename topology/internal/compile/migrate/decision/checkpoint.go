package decision

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// The comparison works on an adapted copy of the stored plan. It may give the steps of an earlier
// plan version today's names, or add a table total.rows whose rows can be made from the aggregate
// total. The restore must see the checkpoint in the same way, so each transition carries these
// facts.
//
// ../../doc.go defines "transition".

// Checkpoint describes the stored steps as the comparison has seen them. Some of those steps have
// no files of their own, so package convert makes their entries from those of other steps.
type Checkpoint struct {
	// Plan is the stored plan after Conversion, with the omitted tables. It may be nil.
	Plan *blueprint.Blueprint
	// Conversion tells how to read the state of an earlier plan version as the state of today's steps.
	Conversion released.Conversion
	// Omitted has the tables whose rows the restore makes from the state of their operators.
	Omitted OmittedTables
}

// OmittedTable is a table that the old pipeline did not store, and whose rows the restore makes
// from the state of its operator.
type OmittedTable struct {
	// Owner is the transition of that operator. State turns its converted entries into rows, and
	// Results has the format and the columns of those rows.
	Owner   Transition
	State   stage.RowHolder
	Results keyed.Values
}

// OmittedTables has such tables by their names in the stored plan.
type OmittedTables map[string]*OmittedTable

// AsCompared returns the version of the stored plan to which the transitions' From names refer.
// That is the argument, unless the comparison has replaced or added steps. It is then the adapted
// plan, which is the same in all transitions.
func (l List) AsCompared(before *blueprint.Blueprint) *blueprint.Blueprint {
	for _, t := range l {
		if t.Checkpoint.Conversion.ReplacesSteps() || len(t.Checkpoint.Omitted) > 0 {
			return l[0].Checkpoint.Plan
		}
	}
	return before
}
