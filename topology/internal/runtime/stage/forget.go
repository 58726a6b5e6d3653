package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A row is final if it can no longer change, as after its TTL. The stage Rows can then free its
// state, while the row stays in the output. An operator declares a row final with a special
// tombstone, which this file defines and handles.

// Forget is the record.Record.Side of a tombstone that declares a row final. The stage Rows then
// removes the row from its state, but sends no deletion to its readers.
const Forget = keyed.FinalSide

// OpenChange replaces the change in r by its new row, or by a tombstone for a deletion. A final
// change becomes a tombstone with the side Forget.
//
// It serves a verb that cannot compute a result a second time; see results.go. The verb then
// replaces the row by its result, or by a tombstone if it has none. The stage Rows after the verb
// stores that result, and takes it back when the row changes.
func OpenChange(r *record.Record) (err error) {
	if change.IsFinal(r.Value) {
		r.Value, r.Side = nil, Forget
		return nil
	}

	_, r.Value, err = change.Rows(r.Value)
	return err
}

// NewForgettingRows returns the stage Rows for an operator that declares rows final. The stage
// removes such a row from its state, and tells no reader, so the readers keep their copies. It is
// for a join whose rows expire without final: true. Other verbs with final rows get NewFinalRows.
func NewForgettingRows(ctx *verb.Context) (verb.Operator, error) {
	return newRows(ctx, &rows{forgets: true})
}

// NewFinalRows returns a stage Rows that removes final rows from its state, and sends its readers a
// final change for each, so that they can free their state too.
func NewFinalRows(ctx *verb.Context) (verb.Operator, error) {
	return newRows(ctx, &rows{forgets: true, final: true})
}

// forget removes the final row of a key, after it has emitted any pending change. If a running
// backfill has not scanned the row yet, forget first sends it to the new readers, which would
// otherwise never get it.
func (h *rows) forget(c *keyed.Call, r *record.Record, s *storedRow) error {
	// A row is pending while its change is held for further ones with the same due time. None can
	// follow now.
	s.pending = false
	if !change.Same(s.emitted, s.row) {
		if err := h.emit(c, r, s); err != nil {
			return err
		}
	}
	if s.unscanned && h.scan != nil {
		h.scan.emit(c.Group, c.Key, s)
	}
	if h.final && s.row != nil {
		h.ascend(c, r, s) // the final change must not be due before the row's previous change
		c.Emit(change.PackFinal(c.Batch, s.row), c.Time)
	}
	// A new row of the key must not be due before the last emitted change; see ascending.go. The
	// verb emits no row before c.Time, so only a later due time must be remembered.
	if s.changed.known && s.changed.due > c.Time {
		return h.remove(c, &storedRow{version: noVersion, changed: s.changed})
	}
	return h.table.Delete(c.Group, c.Key)
}
