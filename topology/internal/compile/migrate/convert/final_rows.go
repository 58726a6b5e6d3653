package convert

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A backfill computes a table again, and writes a tombstone for each former key that gets no row. A
// final row has expired from the input, so the scan cannot bring it back, and its valid result
// would be deleted from the sink. This file carries out action.KeepFinalRows, which prevents that
// for a last_row operator. Take users with a TTL, and a sink with the key email:
//
//	an email has only an expired user  the key is spared: it gets no tombstone
//	it has a live user too             the expired row is also carried into the new state, where
//	                                   it competes with the scanned row
//
// The code runs twice: for the operator, and for the table of its results. c.marker, which prepares
// the entries of a table for the backfill, is nil in the run for the operator.
//
// ../../doc.go defines "backfill".

// keySet is a set of keys. It stores 16-byte digests, so that long keys need no more memory.
type keySet map[[16]byte]bool

// maxFinalKeys limits a keySet to about 600 MB.
const maxFinalKeys = 16 << 20

// digestOf returns the element that stands for key in a keySet.
func digestOf(key []byte) (digest [16]byte) {
	latest.AppendDigest(digest[:0], key)
	return digest
}

// has reports whether key is in s. It computes no digest if s is empty.
func (s keySet) has(key []byte) bool { return len(s) > 0 && s[digestOf(key)] }

// keepFinalRows emits the final rows for the operator or for its table. It returns the keys that
// must get no tombstones. f may be nil.
//
// A final row is Alone if its key has no other row that can still change. Such a row only has to
// stay in the sink, so it is not emitted. But if an earlier backfill is unfinished (f.Unfinished),
// the key's other rows may not have arrived yet, so such a row is emitted all the same. If
// f.Columns is nil, no row fits the new columns, and none is emitted.
func keepFinalRows(f *action.KeepFinalRows, c *Converter, walk Walk, emit func(verb.Entry) error) (keySet, error) {
	spared := keySet{}
	if f == nil {
		return spared, nil
	}

	// Package latest implements last_row. The rows of one key may span several entries, which
	// WalkMerged joins into one. FinalIn finds the final row among them. An entry without a final
	// row may be part of the step's queue, where a change that makes a row final can be waiting.
	err := latest.WalkMerged(walk, f.Step, func(e verb.Entry) error {
		final, found, err := latest.FinalIn(e)
		switch {
		case err != nil:
			return err
		case len(spared) > maxFinalKeys:
			return PrematureError{Moment: "over 16 million keys had final rows"}
		case !found:
			return spareWaiting(f, e, spared, func(r *record.Record) bool { return change.IsFinal(r.Value) })
		}

		// A final row that is not Alone and cannot be converted is forgotten. Its key is not
		// spared, and gets whatever result the scanned rows give.
		if final.Alone || f.Columns != nil {
			spared[digestOf(final.Key)] = true
		}
		// The row is not carried if it cannot be converted, or if no other row will compete with
		// it.
		if f.Columns == nil || final.Alone && !f.Unfinished {
			return nil
		}
		return carry(f, final, c, emit)
	})
	// Without a marker, this is the run for the operator, which has no further queue to search.
	if err != nil || c.marker == nil {
		return spared, err
	}

	// A message that makes a row final (stage.Forget) may also wait in the queue of the table.
	return spared, walk(f.Results, func(e verb.Entry) error {
		return spareWaiting(f, e, spared, func(r *record.Record) bool { return r.Side == stage.Forget })
	})
}

// spareWaiting looks in a stored queue entry for changes that make a row final, and adds their keys
// to spared. With f.Strict, such a change fails the restore, because the backfill would drop it.
func spareWaiting(f *action.KeepFinalRows, e verb.Entry, spared keySet, isFinal func(*record.Record) bool) error {
	waits := false
	// Pending visits the items in an entry of a queue. r is nil for a timer.
	err := keyed.Pending(e, func(_ int64, r *record.Record) {
		if r != nil && isFinal(r) {
			waits = true
			spared[digestOf(r.Key)] = true
		}
	})

	if waits && f.Strict {
		return PrematureError{Operator: f.Operator, Moment: "rows were expiring", Loss: "may lose their last changes"}
	}
	return err
}

// carry emits one final row with its new columns: as a result for the table, or as an entry for the
// operator. The row's Version decides which row of a key is the latest. f.Aged is set if the edit
// changes where the times of the rows come from. Old and new versions are then not comparable, so
// the stored one is made older than all new ones.
func carry(f *action.KeepFinalRows, final latest.Final, c *Converter, emit func(verb.Entry) error) error {
	converted, result, err := f.Carrier.CarryFinal(f.Columns, final.Stored)
	if err != nil {
		return &migration.Error{Cause: err}
	}

	group := record.GroupOf(final.Key, c.to)
	if c.marker != nil {
		return c.marker.Seed(group, final.Key, result, emit)
	}

	final.Stored = converted
	if f.Aged {
		final.Version = final.Version.Aged()
	}

	e := final.Entry()
	e.Group = group
	return emit(e)
}
