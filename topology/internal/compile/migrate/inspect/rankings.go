package inspect

import (
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// SQL uses the verb top with output: rows both for a top-N and for the last row of each key. Edits
// treat them differently. A top-3 emits stored rows again when their ranks change, so those rows
// need all columns. A last row is only ever replaced. Plans of version 0 compute some last rows
// with an aggregate, and the edits that an aggregate accepts must work for the top too.
//
// The ranked rows of one key are a list. The key of such a row is that of its list, followed by a
// slot, which tells the rows of the list apart.
//
// ../../doc.go defines "top" and "backlog".

// TopKind is the kind of state of the verb top.
const TopKind = "top"

// RowRanker is the verb.State of a top. dag.TimeNeutral provides HasEventTime.
type RowRanker interface {
	verb.State
	dag.TimeNeutral
	// EmitsRows reports whether the top has output: rows.
	EmitsRows() bool
	// RanksSeveral reports whether a list can have more than one row.
	RanksSeveral() bool
	HasTTL() bool
	// EditsAsAggregate reports whether the top holds only the last row of each key, for a query that
	// is an aggregate in plans of version 0.
	EditsAsAggregate() bool
	// StartsSlots reports whether this state differs from the stored state (was) only in the number
	// that ends each row's key. That number used to be the row's rank. It is now a slot, which stays
	// the same when the rank changes.
	StartsSlots(was verb.State) bool
	// NeedsTimers reports whether the entries of the stored state (was) need other timers now, as
	// when the top gains or loses a TTL.
	NeedsTimers(was verb.State) bool
	// WithTimers returns the stored entries with those timers. groups and taken are the
	// checkpoint's number of key groups and its time.
	WithTimers(was verb.State, stored keyed.Entries, groups int, taken time.Time) keyed.Entries
}

// TopOf returns the state of o if that has top.output: rows, and otherwise nil. o may be nil.
func TopOf(o *blueprint.OperatorBlueprint) RowRanker {
	if o == nil || o.StateKind != TopKind {
		return nil
	}
	state, _ := blueprint.StateOf(nil, o) // migrate.Compare reports the error
	if ranker, ok := state.(RowRanker); ok && ranker.EmitsRows() {
		return ranker
	}
	return nil
}

// RanksSeveral reports whether a step belongs to a top with more than one row in a list.
func RanksSeveral(b *blueprint.Blueprint, step string) bool {
	ranker := TopOf(b.Operator(stepname.Owner(step)))
	return ranker != nil && ranker.RanksSeveral()
}

// EditsAsAggregate reports whether o is a top with the last row of each key, and with the option
// latest or a TTL. Plans of version 0 run those queries as aggregates, so the top must accept the
// same edits.
func EditsAsAggregate(o *blueprint.OperatorBlueprint) bool {
	s := TopOf(o)
	return s != nil && s.EditsAsAggregate()
}

// ShowsNoStoredRow reports whether o is a top whose stored rows never reach a reader again, so that
// a missing column in them does no harm. Three things must hold:
//
//   - The top keeps only the last row of each key, which a new row replaces.
//   - It has no stage Rows, which would emit the old row together with the new one.
//   - It has no event time. Otherwise it would store records until the watermark passes, and emit
//     them then. Without event time, records wait in it only in a backlog.
func ShowsNoStoredRow(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return EditsAsAggregate(o) && !TopOf(o).HasEventTime() && b.Operator(o.Name+stepname.Rows) == nil
}
