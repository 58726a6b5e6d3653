package pairing

import (
	"bytes"
	"hash/maphash"
	"math"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
)

// This file evaluates the parts of a join's condition that the index needs. It turns the values
// that a row compares into a span of numbers, and a change into probes: the spans in which the rows
// of the other side can match. It also runs the filters that rule out a row or a pair early.

// Row is a row of one side. Its Value is nil if it is absent.
type Row struct{ Key, Value []byte }

// Evaluator runs the expressions of a Plan. It belongs to one goroutine.
type Evaluator struct {
	Plan
	// sides evaluates the expressions on one row, and pairs those on both rows. Side 0 is the left
	// one, and side 1 the right one.
	sides [2]*expression.Frame
	pairs *expression.Frame
	// rows and pair are scratch records for those frames.
	rows [2]record.Record
	pair record.Record
	// seed serves the hashes of strings and the priorities of tree nodes. No checkpoint stores
	// either.
	seed maphash.Seed
}

// NewEvaluator returns the evaluator of p. A nil plan permits any pair.
func NewEvaluator(p *Plan) *Evaluator {
	if p == nil {
		return &Evaluator{}
	}

	// The value of pair is empty but not nil, because expressions take nil for a tombstone.
	e := &Evaluator{Plan: *p, pair: record.Record{Value: []byte{}}, seed: maphash.MakeSeed()}
	for side, scope := range p.Sides {
		e.sides[side] = scope.Frame(nil)
	}
	if p.Pairs != nil {
		e.pairs = p.Pairs.Frame(nil)
	}
	return e
}

func (e *Evaluator) recordOf(side uint8, r Row) *record.Record {
	e.rows[side].Key, e.rows[side].Value = r.Key, r.Value
	return &e.rows[side]
}

// Passes reports whether both rows, and the pair as a whole, pass the filters of the plan.
func (e *Evaluator) Passes(left, right Row) bool {
	if !e.admits(0, left) || !e.admits(1, right) {
		return false
	}
	if e.Filters == nil {
		return true
	}

	e.pairs.SetSides(e.recordOf(0, left), e.recordOf(1, right))
	e.pairs.Load(&e.pair)
	return passesAll(e.Filters, e.pairs)
}

// admits reports whether a row passes the filters that read only its side.
func (e *Evaluator) admits(side uint8, r Row) bool {
	if e.RowFilters[side] == nil {
		return true
	}
	e.sides[side].Load(e.recordOf(side, r))
	return passesAll(e.RowFilters[side], e.sides[side])
}

// passesAll reports whether all filters are true. It counts an error as true, so that the later
// step from which the filter comes gets the row and reports the error.
func passesAll(filters []*expression.Program, frame *expression.Frame) bool {
	for _, filter := range filters {
		if v, err := filter.Eval(frame); err == nil && v != row.OfBool(true) {
			return false
		}
	}
	return true
}

// keyMark precedes each part of a key.
const keyMark = '='

// AppendKey appends the values of Plan.Key for a row, or nothing if one of them is null.
// Checkpoints store these bytes.
func (e *Evaluator) AppendKey(dst []byte, side uint8, r Row) ([]byte, error) {
	frame, start := e.sides[side], len(dst)
	frame.Load(e.recordOf(side, r))

	for _, part := range e.Key[side] {
		v, err := part.Eval(frame)
		if err != nil || v.IsNull() {
			return dst[:start], err
		}

		dst = append(dst, keyMark)
		if v.Kind() == row.IsString {
			dst = append(dst, v.Text()...)
		} else {
			dst = strconv.AppendFloat(dst, e.number(v), 'g', -1, 64)
		}
	}
	return dst, nil
}

// number maps a value to its place in a span. Equal values get the same number. The numbers keep
// the order of all values but strings, which are hashed.
func (e *Evaluator) number(v row.Value) float64 {
	switch v.Kind() {
	case row.IsString:
		return float64(maphash.Bytes(e.seed, v.Text()))
	case row.IsBool:
		return float64(v.Int())
	}
	if x := v.Float(); x != 0 {
		return x
	}
	return 0 // turns -0 into 0, so that AppendKey writes the same text for both
}

// spanOf returns the span of a row for the term t. If the evaluation of a bound fails, the span
// overlaps all others, so that the join reports the same errors as without an index. A row with a
// null bound can match nothing, so its span overlaps only the spans of such failures.
func (e *Evaluator) spanOf(t Term, side uint8, r Row) span {
	// The zero Term compares nothing. All rows get the same span, so that each can match any other.
	if t.Low[side] == nil {
		return span{}
	}

	frame := e.sides[side]
	frame.Load(e.recordOf(side, r))

	var bounds [2]float64
	hasNull := false
	for i, bound := range [2]*expression.Program{t.Low[side], t.High[side]} {
		v, err := bound.Eval(frame)
		bounds[i] = e.number(v)
		if err != nil || math.IsNaN(bounds[i]) {
			return span{math.Inf(-1), math.Inf(1)}
		}
		hasNull = hasNull || v.IsNull()
	}

	if hasNull {
		return span{math.Inf(1), math.Inf(-1)}
	}
	return span{bounds[0], bounds[1]}
}

// Change is an update of one row, for which the join looks up the matching rows of the other side.
// Old is absent for an insert, and New for a delete.
type Change struct {
	Side     uint8
	Old, New Row
}

// appendProbes appends the spans in which the other side has the rows that c concerns. These are
// normally the spans of the old and the new row. For a single inequality, each span is extended to
// infinity on the side of the matching values: with left.x > right.y, a left row matches every
// smaller y. With Plan.OnlyCrossings, a change of a right row matters only to the left rows that
// begin or cease to match it, so the span between its old and its new value suffices.
func (e *Evaluator) appendProbes(dst []span, t Term, c *Change) []span {
	start := len(dst)
	for _, version := range [2]Row{c.Old, c.New} {
		if version.Value != nil && e.admits(c.Side, version) {
			dst = append(dst, e.spanOf(t, c.Side, version))
		}
	}

	own := dst[start:]
	switch {
	case !t.OneSided:
		return dst
	// A right row has changed from one value to another. isPoint is false after an error or a null,
	// and the general rule below then applies.
	case e.OnlyCrossings && c.Side == 1 && len(own) == 2 && own[0].isPoint() && own[1].isPoint():
		return append(dst[:start], span{min(own[0].low, own[1].low), max(own[0].high, own[1].high)})
	}

	for i := range own {
		if int(c.Side) == t.Greater {
			own[i].low = math.Inf(-1)
		} else {
			own[i].high = math.Inf(1)
		}
	}
	return dst
}

// ShownKey formats a result of AppendKey for a message. It returns nil for a null key.
func ShownKey(key []byte) []byte {
	if len(key) == 0 {
		return nil
	}
	return bytes.ReplaceAll(key[1:], []byte{keyMark}, []byte(", "))
}
