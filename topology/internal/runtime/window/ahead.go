package window

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Reading the state of one record at a time would wait for memory or the disk once per record. The
// functions in this file prefetch the state of the next few records together. They also keep the
// keys that they have computed, so that the handler need not compute them again. spec.go explains
// panes and cells.

// warmAhead is the number of cells that are prefetched together.
const warmAhead = 32

// lookahead has, for each of the next records, the key of the cell that it will change if it is not
// late.
type lookahead struct {
	records []record.Record
	// shadows are stand-ins for the records in Table.Warm. Each has the key of the state entry that
	// its record changes.
	shadows [warmAhead]record.Record
	keys    []byte
	// next is the index in records at which keyOf continues its search. Records are handled in
	// order, so it never has to go back.
	next int
}

// Ahead implements step.Ahead. It prefetches the cells of the first records.
func (h *fixed) Ahead(records []record.Record) int { return h.warm(h.cells, records, true) }

// Ahead implements step.Ahead. It prefetches the packs of the first records. A pack is the entry
// that holds the panes of one key (pack.go). A pane that does not fit there has an entry of its own
// in cellsTable. Those entries are prefetched too if a record has needed one since the last call.
// The packs must come last, because keyOf has only the keys of the last call of warm.
func (h *packed) Ahead(records []record.Record) int {
	if h.usedCells {
		records, h.usedCells = records[:h.fixed.Ahead(records)], false
	}
	return h.warm(h.packs, records, false)
}

// warm prefetches the entries of the first records, keeps their keys for keyOf, and returns the
// number of records that it has covered. If named is true, a key ends with the name of the record's
// pane, as in cellsTable. Otherwise it is the key of a pack, the entry that has several panes of a
// hopping window.
func (h *fixed) warm(table verb.Table, records []record.Record, named bool) int {
	a := &h.ahead
	records = records[:min(len(records), warmAhead)]
	keys := a.keys[:0]
	for i := range records {
		r, shadow, from := &records[i], &a.shadows[i], len(keys)
		if r.Key == nil || r.Value == nil { // a tombstone may have no event time
			shadow.Key = nil
			continue
		}
		shadow.Group = r.Group
		if r.Group == record.NoGroup {
			shadow.Group = h.ctx.Group(r)
		}
		keys = verb.AppendKey(keys, r.Key, nil)
		if named {
			keys = append(keys, h.grid.windowsOf(r.Timestamp).name...)
		}
		shadow.Key = keys[from:]
	}
	a.records, a.keys, a.next = records, keys, 0
	return table.Warm(a.shadows[:len(records)], func(r *record.Record) record.KeyGroup { return r.Group })
}

// keyOf returns the key of the cell of r, or of its pack for hopping windows. r must point to one of
// the records of the last Ahead, or keyOf panics.
func (a *lookahead) keyOf(r *record.Record) []byte {
	for &a.records[a.next] != r {
		a.next++
	}
	return a.shadows[a.next].Key
}
