package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// lookupJoin joins a stream with the current row of a table. With at: as_of, the operator sorts both
// inputs by time, and at equal times puts the table's changes first. The current row is then the one
// that is valid at the record's event time.
type lookupJoin struct {
	*output
	rows verb.Table
	// recent has the last changes of the table; see recent.go. It may be nil.
	recent *recentChanges
}

// newLookup returns the handler of a lookup that reads the current rows of its table: a broadcast,
// a lookup for the rows of a left table, or a lookup by key for a stream.
func newLookup(out *output, tables map[string]verb.Table) (keyed.Handler, error) {
	out.watchFile()
	if out.Broadcast {
		return newBroadcastLookup(out, tables)
	}

	h := lookupJoin{output: out, rows: tables[rightTable], recent: newRecentChanges(out)}
	if out.Kind == rowsLatest {
		return &latestRowLookup{h}, nil
	}
	return &h, nil
}

// Ahead implements step.Ahead.
func (h *lookupJoin) Ahead(records []record.Record) int { return h.rows.Warm(records, h.ctx.Group) }

// Record implements keyed.Handler. A right record changes the stored table, and a left record is
// joined with the row of its key. With at: as_of, a left record is late if its due time (c.Time)
// is after its event time, which shows that it was behind the watermark. The row that was valid at
// its event time may have been replaced by then.
func (h *lookupJoin) Record(c *keyed.Call, r *record.Record) error {
	var e envelope
	err := h.openInto(&e, r)
	switch {
	case err != nil:
		return err
	// The right row has expired upstream, so later records must not find it.
	case e.final:
		return store(c, h.rows, nil)
	case !isLeft(r):
		return h.change(c, r, e.row)
	case h.Kind == asOf && c.Time > r.Timestamp:
		return h.late(r)
	}
	var pair [2]half
	pair[verb.Left].Key, pair[verb.Left].Value = e.key, e.row
	result := r
	// A null join key finds no row. The key of r then served only for routing, and the result has
	// none. A composite join key with a null part finds no row either, but the result keeps it.
	if e.nullKey {
		keyless := *r
		keyless.Key, result = nil, &keyless
	} else if !e.nullPart {
		if h.Kind == asOf {
			h.lookedUp.note(c, c.Time)
		}
		if pair[verb.Right], err = h.find(c, r); err != nil {
			return err
		}
	}
	if matches, err := h.matches(result, pair); err != nil {
		return h.showingPair(pair, err)
	} else if !matches {
		pair[verb.Right] = half{}
		h.countUnmatched(result)
		if h.Type == innerJoin {
			return nil
		}
	}
	value, err := h.row(c, result, pair)
	if err != nil {
		return h.showingPair(pair, err)
	}
	passAs(c, r, result, value)
	return nil
}

// change stores a row of the table, or deletes it for nil. A left record that was written to Kafka
// before this change may reach the join after it, and should still find the old row. So change also
// notes the old row in h.recent, for a deletion and for the updates that needsUpdate selects.
func (h *lookupJoin) change(c *keyed.Call, r *record.Record, row []byte) error {
	former := func() ([]byte, error) {
		old, err := load(c, h.rows)
		return old.Value, err
	}
	if err := h.watchVersion(c, r, row, former); err != nil {
		return err
	}
	if h.recent.wants(c) && (row == nil || h.recent.needsUpdate(c.Key, r)) {
		old, err := load(c, h.rows)
		if err != nil {
			return err
		}
		h.recent.add(c.Key, half{Value: old.Value}, row, r)
	}
	return store(c, h.rows, row)
}

// find returns the right row for the left record r. If h.recent knows that the row was changed or
// deleted after r was written to Kafka, find returns the version from before. If the row was only
// inserted after r, that is its first version. Otherwise find returns the current row. The table of
// a file (h.File) is held in memory instead of in h.rows, and has no changes.
func (h *lookupJoin) find(c *keyed.Call, r *record.Record) (half, error) {
	if h.File {
		return half{Key: c.Key, Value: h.ctx.Lookup(c.Key)}, nil
	}

	if rows := h.recent.pastOf(c.Key, r).rows; len(rows) > 0 && rows[0].Value != nil {
		return half{Key: c.Key, Value: rows[0].Value}, nil
	}
	return load(c, h.rows)
}

// Timer implements keyed.Handler.
func (*lookupJoin) Timer(*keyed.Call, []byte) error { return nil }
