package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A lookup such as ON shop = code does not use the primary key of its table. The optimizer can then
// store the rows under their lookup key, here the code, in place of a broadcast (pairing.Plan.Key).
// An edit may change that key, so this file lets a restore read the stored rows back as records.
//
// That works only if no row is missing. A row whose lookup key is null matches nothing, but it is
// stored all the same, once, under its own key.

// setAside applies a change of a right row whose lookup key is null.
//
// In this kind of lookup, a deletion carries the old row, from which its lookup key is computed. The
// flag final then marks the envelope as a deletion (lanes.go). The argument existed of save is
// always false here, because save ignores it for the rows in nullTree.
func (h *broadcastLookup) setAside(c *keyed.Call, e envelope, wrapped []byte) error {
	if e.final {
		e.row = nil
	}
	// Drop the lookup key that selectRows may have left in the name of the tree.
	h.store.name = h.store.name[:1]
	return h.store.save(c, &storedRow{half: e.own(), tree: nullTree + verb.Right, id: e.key, wrapped: wrapped}, false)
}

// Unwrap takes a record that waits in the join out of its envelope. r gets back the key and the
// value that it had before the step of its side.
func (*State) Unwrap(r *record.Record) error {
	e, err := open(r)
	r.Key, r.Value = e.key, e.row
	return err
}

// StoredRows returns the rows in a stored entry of a lookup, as the records that have written them.
// The records share the memory of e.
func (*State) StoredRows(e verb.Entry) (records []record.Record, _ error) {
	if e.Table != storedTable {
		return nil, nil
	}

	key, _, _ := verb.SplitKey(e.Key)
	entries, err := btree.Leaf(e.Value)
	for _, entry := range entries {
		var row storedRow
		if err := row.read(entry, key); err != nil {
			return nil, err
		}
		records = append(records, record.Record{Key: key, Value: row.wrapped, Side: verb.Right})
	}
	return records, err
}

// UnwrapRow is Unwrap for a record of the table of a lookup. The value becomes nil if the record
// removes its row.
//
// The result place is an ID of the stored row, made of its join key and its own key. Of several
// records with the same place, the last one tells what is stored. With lanes, only the copy in
// firstLane counts, so place is nil for the other copies; see lanes.go.
func (*State) UnwrapRow(r *record.Record, inLanes bool) (place []byte, _ error) {
	e, err := open(r)
	if err != nil || inLanes && !e.nullKey && string(r.Key) != firstLane {
		return nil, err
	}
	if e.final {
		e.row = nil
	}

	place = btree.AppendTerminated([]byte{flag(e.nullKey, nullKeyFlag)}, r.Key)
	r.Key, r.Value = e.key, e.row
	return btree.AppendTerminated(place, e.key), nil
}
