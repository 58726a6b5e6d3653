package inspect

import (
	"cmp"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// State is of two kinds. A sum stores only results, so an edit of the steps before it affects only
// new records. A join stores input records, which the new pipeline must still be able to read.
// These functions tell what a step of a blueprint stores.
//
// ../../doc.go defines "shortcut" and "blueprint".

// ownsState reports whether o is an operator, and not a stage, and has state or a stage Rows.
func ownsState(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return stepname.Owner(o.Name) == o.Name && (o.HasState() || b.Operator(o.Name+stepname.Rows) != nil)
}

// OwnsEntries reports whether o is an operator for which a checkpoint can have entries: in its own
// state, in its stage Rows, or in the stage Order by which it only sorts for its reader (SortsFor).
func OwnsEntries(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return ownsState(b, o) || SortsFor(b, o) != nil
}

// OverKind is the kind of state of the verb over (SQL's OVER), which emits each input record with
// aggregate columns added.
const OverKind = "over"

// Accumulates reports whether o is an aggregate or an over.
func Accumulates(o *blueprint.OperatorBlueprint) bool {
	return o.Aggregates() || o.StateKind == OverKind
}

// recordStorer is a verb.State that tells whether it contains input records. For a state without
// this method, the function StoresRecords infers the answer.
type recordStorer interface {
	StoresRecords() bool
}

// StoresRecords reports whether the state of o may contain input records. It asks the state if that
// implements recordStorer. Otherwise it assumes that two kinds of steps store records. One is a verb
// that may use the whole value of a record, and not only the results of its expressions; the
// blueprint marks it with dag.InputArg in StateArgs. The other is any stage except Sequence, which
// keeps the results of a key in order and stores only their times.
func StoresRecords(r *dag.Registry, o *blueprint.OperatorBlueprint) bool {
	if state, err := blueprint.StateOf(r, o); err == nil {
		if s, ok := state.(recordStorer); ok {
			return s.StoresRecords()
		}
	}
	_, readsValues := o.StateArgs[dag.InputArg]
	return readsValues || stage.IsKind(o.StateKind) && o.StateKind != stage.Sequence
}

// OfferedShortcuts returns the shortcuts that a job of b could take, whether or not it does. A
// parsed plan has none.
func OfferedShortcuts(b *blueprint.Blueprint) dag.Shortcuts {
	return cmp.Or(b.Graph(), &dag.Graph{}).Shortcuts
}

// WithoutForm returns the layout of an aggregate without its storage version (Form) and without
// Shared, which tells how distinct values are stored, so that layouts of different releases can be
// compared. l may be nil.
func WithoutForm(l *aggregate.Layout) *aggregate.Layout {
	if l == nil {
		return nil
	}
	plain := *l
	plain.Form, plain.Shared = 0, false
	return &plain
}

// Windowed is implemented by the state of a verb that can have windows.
type Windowed interface{ HasWindows() bool }

// HasWindows reports whether an operator of b groups its input into windows.
func HasWindows(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(b.Verbs(), o) // Compare reports the error
	w, ok := state.(Windowed)
	return ok && w.HasWindows()
}
