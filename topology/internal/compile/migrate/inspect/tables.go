package inspect

import (
	"cmp"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A backfill can scan only a stage Rows. Filters and maps pass its changes on, and store nothing.
// In
//
//	shops.rows -> filter -> map -> join
//
// a backfill of the join must therefore scan shops.rows. These functions find that stage, and
// recognize the operators whose own state can provide rows.
//
// ../../doc.go defines "stage", "backfill" and "lookup".

// TableOf returns the stage that stores the rows of a stream, or "" if the stream is no table.
func TableOf(now *blueprint.Blueprint, stream string) string {
	if o := now.Graph().Operator(stream); o != nil && !o.Out.Table {
		return ""
	}
	table, _ := TablePath(now, stream)
	return table
}

// TablePath returns the nearest stage Rows before a stream, and the stateless operators in between.
// The operators are in upstream order, beginning with stream itself. table is "" if the way leads
// to an operator with state or several inputs, or to a source that is no table.
func TablePath(b *blueprint.Blueprint, stream string) (table string, steps []*blueprint.OperatorBlueprint) {
	for b.Operator(stream+stepname.Rows) == nil {
		o := b.Operator(stream)
		if o == nil || o.HasState() || len(o.From) != 1 {
			return "", nil
		}
		stream, steps = o.From[0], append(steps, o)
	}
	return stream + stepname.Rows, steps
}

// Expansions counts the operators with flat_map between a stream and its stored table. Each can
// turn one row into several rows with new keys, which the stored table does not have.
func Expansions(b *blueprint.Blueprint, stream string) (n int) {
	_, path := TablePath(b, stream)
	for _, o := range path {
		if o.Step.Kind == steps.FlatMap {
			n++
		}
	}
	return n
}

// RowHolderOf returns the state of o if the current row of each key can be made from it, as from
// the accumulators of an aggregate. Otherwise it returns nil. KeysTable names the part of the state
// that lists the keys, and is "" if the state cannot provide rows. o may be nil.
func RowHolderOf(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) stage.RowHolder {
	if o == nil {
		return nil
	}
	state, _ := blueprint.StateOf(now.Verbs(), o) // Compare reports the error
	if complete := WithFormulas(now, o); complete != nil {
		state = complete
	}
	if holder, ok := state.(stage.RowHolder); ok && holder.KeysTable() != "" {
		return holder
	}
	return nil
}

// WithFormulas returns a description of an aggregate's state that can also compute its formulas,
// such as sum(a) / count(). It returns nil if the step has none.
func WithFormulas(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) verb.State {
	g := now.Graph()
	if g == nil || g.Operator(o.Name) == nil {
		return nil
	}
	return g.Operator(o.Name).Compiled.WithFormulas
}

// Rekeyer is the verb.State of a join whose stored records can get other keys, as after an edit
// from ON shop = code to ON branch = code; see ../inflight/forward_lookup.go. The state of the verb
// join implements it, and RekeyerOf and WasBroadcastLookup test for it.
type Rekeyer interface {
	// TakesKey reports whether the join is a broadcast lookup whose table comes from a topic and
	// not from a file. A shortcut can replace such a broadcast by a lookup by key.
	TakesKey() bool
	// Unwrap takes a record of the stream that waits in the join, and restores the key and the
	// value with which it arrived.
	Unwrap(*record.Record) error
	// StoredRows returns the rows of the lookup's table that one entry of its state holds.
	StoredRows(verb.Entry) ([]record.Record, error)
	// UnwrapRow turns such a row back into an input record. place identifies the row in the stored
	// lookup. With inLanes, each lane has a copy of the row, and place is nil for the copies
	// outside the first lane.
	UnwrapRow(r *record.Record, inLanes bool) (place []byte, _ error)
}

// RekeyerOf returns the state of an operator of now that is a broadcast lookup of a topic, or else
// nil.
func RekeyerOf(now *blueprint.Blueprint, name string) Rekeyer {
	if o := cmp.Or(now.Graph(), &dag.Graph{}).Operator(name); o != nil {
		if join, ok := o.Compiled.State.(Rekeyer); ok && join.TakesKey() {
			return join
		}
	}
	return nil
}

// WasBroadcastLookup reports whether a stored operator is a broadcast lookup of a topic. was may be
// nil.
func WasBroadcastLookup(now *blueprint.Blueprint, was *blueprint.OperatorBlueprint) bool {
	if was == nil {
		return false
	}
	state, err := blueprint.StateOf(now.Verbs(), was)
	join, ok := state.(Rekeyer)
	return err == nil && ok && join.TakesKey()
}
