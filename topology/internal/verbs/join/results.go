package join

import (
	"encoding/hex"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A row of a regular join can have two kinds of results: a pair for each match, and a result of its
// own, such as the unmatched row of an outer join or the left row of a semi join. This file tells
// which of them exist, and emits them with their keys.

// filters reports whether the results are left rows, and never pairs.
func (s *State) filters() bool { return s.Type == semiJoin || s.Type == antiJoin }

// standsAlone reports whether a row with the given number of matches has a result without the other
// side.
func (s *State) standsAlone(side uint8, matches uint64) bool {
	if s.filters() {
		return side == verb.Left && (matches > 0) == (s.Type == semiJoin)
	}
	return matches == 0 && s.keepsUnmatched(side)
}

// counts reports whether a result depends on the number of matches that a row of the side has.
// standsAlone tells only no match from some, so testing 0 and 1 covers all numbers.
func (s *State) counts(side uint8) bool { return s.standsAlone(side, 0) || s.standsAlone(side, 1) }

// results emits the results of a regular join.
type results struct {
	*output
	// cause is the record of the call, with the key that expressions see.
	cause record.Record
	// part tells whether the next results belong to the replacement of one result by another; see
	// replace.go.
	part change.Part
	buf  []byte
}

// resultID identifies the result of a row for its errors. other may be nil.
func resultID(c *keyed.Call, row, other *storedRow) failing.ID {
	var ids [2][]byte
	ids[row.tree.side()] = row.id
	if other != nil {
		ids[other.tree.side()] = other.id
	}
	return failing.ID{Key: c.Key, Row: ids[verb.Left], Other: ids[verb.Right]}
}

// beginResult declares that the next error concerns the result of row and other, if the results
// form a table. Package failing then holds the error until the checkpoint, because a later change
// may take the result back. The caller must call Failing.End.
func (o *results) beginResult(c *keyed.Call, row, other *storedRow) {
	if o.makesTable() {
		o.ctx.Failing.Begin(c.Group, resultID(c, row, other))
	}
}

// emitPair emits the result of two rows that match. In a table, the result has a key of its own,
// and becomes a tombstone if select fails. In a stream, it has the join key, or in a broadcast the
// key of the left record.
func (o *results) emitPair(c *keyed.Call, row, other *storedRow) error {
	o.noteMatch()
	if o.filters() {
		return nil
	}
	pair, result := row.with(other.half), o.cause
	var due int64
	if !o.makesTable() {
		due = o.datePair(c, &result, row, other)
	}
	o.beginResult(c, row, other)
	value, err := o.rowOrReject(c, &result, pair)
	o.ctx.Failing.End()
	switch {
	case err != nil:
	case o.makesTable():
		o.put(c, row, other, value)
	case value != nil:
		if o.Broadcast {
			result.Key, result.Group = pair[verb.Left].Key, record.NoGroup
			if result.Key != nil {
				result.Key = format.Copy(c.Batch, result.Key)
			}
		}
		c.EmitDue(&result, value, due)
	}
	return err
}

func (o *results) deletePair(c *keyed.Call, row, other *storedRow) {
	if !o.filters() {
		o.put(c, row, other, nil)
	}
}

// emitAlone emits the result that a row has without the other side, or deletes the one that it had.
// had is true if the row had such a result before this change.
func (o *results) emitAlone(c *keyed.Call, row *storedRow, had bool) (err error) {
	if had {
		o.ctx.Failing.Retract(&o.cause, resultID(c, row, nil))
	}

	var value []byte
	// row.Value is nil if the change has deleted the row.
	if row.Value != nil && o.standsAlone(row.tree.side(), row.matches) {
		o.beginResult(c, row, nil)
		value, err = o.rowOrReject(c, &o.cause, row.with(half{}))
		o.ctx.Failing.End()
	}
	if value != nil || had {
		o.put(c, row, nil, value)
	}
	return err
}

// put emits a row of the resulting table, or a tombstone. other may be nil. If a later step must
// tell a replaced result from a deleted one (MarksMoves), the result is marked with o.part.
func (o *results) put(c *keyed.Call, row, other *storedRow, value []byte) {
	c.PassAs(o.key(c, row, other), value)
	if o.ctx.MarksMoves {
		o.part.Mark(c.LastResult())
	}
}

// forget declares a row of the resulting table final. other may be nil.
func (o *results) forget(c *keyed.Call, row, other *storedRow) {
	result := c.Blank()
	result.Key, result.Group = o.key(c, row, other), record.NoGroup
	c.EmitTo(stage.Forget, result)
}

// key returns the key in the resulting table: a JSON list of the join key and both identities. A row
// whose join key is null is routed by a substitute key (c.Key; see sideStep.send). Its list begins
// with two elements in place of the join key: null, and that substitute.
//
// The join key is a part so that all changes of one result come from one subtask. If a row moves to
// another join key, the deletions and the insertions then cannot overwrite each other.
func (o *results) key(c *keyed.Call, row, other *storedRow) []byte {
	b := append(o.buf[:0], '[')
	if row.tree.isNull() {
		b = append(b, "null,"...)
	}
	b = appendKeyPart(b, c.Key)
	var rows [2]*storedRow
	rows[row.tree.side()], rows[1-row.tree.side()] = row, other
	for side, part := range rows {
		b = append(b, ',')
		switch {
		case part == nil:
			b = append(b, "null"...)
		case o.OfTable[side]:
			b = appendKeyPart(b, part.id)
		default:
			b = append(hex.AppendEncode(append(b, '"'), part.id), '"')
		}
	}
	o.buf = append(b, ']')
	return format.Copy(c.Batch, o.buf)
}

// appendKeyPart appends a JSON string, or {"hex":...} for bytes that are no text. Each join of a
// chain escapes the key again. A quote therefore becomes \u0022, because \" would double each time.
func appendKeyPart(dst, key []byte) []byte {
	if !utf8.Valid(key) {
		return append(hex.AppendEncode(append(dst, `{"hex":"`...), key), `"}`...)
	}
	dst = append(dst, '"')
	for i, b := range key {
		if b < ' ' || b == '"' || b == '\\' {
			dst = hex.AppendEncode(append(dst, `\u00`...), key[i:i+1])
		} else {
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}
