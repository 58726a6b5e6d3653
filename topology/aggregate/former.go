package aggregate

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// A checkpoint with plan version 0 has its entries in form 1 or 2. This file converts such an entry
// to an accumulator of form 3, for a restore and for the commands that show state.

// Forms 1 and 2 are only read. After its header, an entry has a slot of fixed size for each field. A
// field may also have a text, which is its bytes of variable length. The slots are big endian:
//
//	count, count_distinct       how many (8 bytes)
//	avg                         how many (8 bytes), and their sum as a float (8 bytes)
//	avg of decimals             how many (8 bytes), and the length of the text of their sum (8 bytes)
//	sum, min, max, first, last  what row.Value.PutFixed writes
//	the others                  the length of the text (8 bytes), which is an accumulator of that field
//
// The texts follow, in the order of the fields. The total of a sum or an avg may need more than
// one float. The float in its slot is then a special NaN: the upper 4 bytes are longTotal, and the
// lower 4 are the length of a text. That text is either two floats whose sum is the total, or an
// exact sum in the format that accumulate.FloatSum takes.
const (
	longTotal = 0xffff_ffff
	floatSize = 8
)

var errCorruptEntry = errors.New("the state is corrupt: its length does not match its fields")

// storedEntries reads the entries of a Layout in any form.
type storedEntries struct {
	*accumulate.Accumulators
	header header
	// former is nil in the third form. slotsSize is the size of all its slots.
	former    []formerField
	slotsSize int
}

// entries returns a reader for the entries that were stored with l.
func (l *Layout) entries() (_ *storedEntries, err error) {
	s := &storedEntries{header: l.header()}
	s.Accumulators, err = accumulate.New(l.shared())
	if err != nil || l.Form == thirdForm {
		return s, err
	}

	for column, f := range l.Fields {
		function, _ := Parse(f.Function)
		s.former = append(s.former, formerField{s.Accumulators, column, function, f.isDecimal()})
		s.slotsSize += s.former[column].slotSize()
	}
	return s, nil
}

// accumulator returns the accumulator of an entry, valid until the next call.
func (s *storedEntries) accumulator(entry []byte) (acc []byte, err error) {
	if len(entry) < s.header.size+s.slotsSize {
		return nil, errCorruptEntry
	}
	slots, texts := entry[s.header.size:], entry[s.header.size+s.slotsSize:]
	if s.former == nil {
		return slots, nil
	}

	acc = s.Empty()
	for _, f := range s.former {
		slot := slots[:f.slotSize()]
		size := f.textSize(slot)
		if size > uint64(len(texts)) {
			return nil, errCorruptEntry
		}
		if acc, err = f.convert(acc, slot, texts[:size]); err != nil {
			return nil, err
		}
		slots, texts = slots[len(slot):], texts[size:]
	}
	if len(texts) > 0 {
		return nil, errCorruptEntry
	}
	return acc, nil
}

// formerField reads one field of an entry in form 1 or 2.
type formerField struct {
	// to builds the accumulators of form 3, and column is the index of this field in those.
	to       *accumulate.Accumulators
	column   int
	function Function
	decimal  bool
}

func (f formerField) slotSize() int {
	switch {
	case f.function.counts(), f.function.isSummary(): // the summaries are "the others" in the table above
		return countSize
	case f.function == Avg:
		return countSize + floatSize
	}
	return row.FixedSize
}

// hasFloatTotal reports whether the slot ends with a total as a float. An avg always has one, and a
// sum does if its stored value is a float. Neither has one for decimals.
func (f formerField) hasFloatTotal(slot []byte) bool {
	return !f.decimal && (f.function == Avg || f.function == Sum && row.Kind(slot[0]) == row.IsFloat)
}

// textSize returns the length of the text that belongs to a slot, which may be 0.
func (f formerField) textSize(slot []byte) uint64 {
	switch last := binary.BigEndian.Uint64(slot[len(slot)-floatSize:]); {
	case f.hasFloatTotal(slot) && last>>32 == longTotal:
		return last & math.MaxUint32
	case f.hasFloatTotal(slot), f.function.counts():
		return 0
	case f.function.isSummary(), f.function == Avg:
		return last
	}
	return row.TextSize(slot)
}

// convert copies the field from its stored slot and text into acc, where it must still be empty.
// Most cases add the stored total or value as if it were the argument of a single record. That
// would leave an avg with the count 1, so the stored count is set at the end.
func (f formerField) convert(acc, slot, text []byte) (_ []byte, err error) {
	switch {
	case f.function.counts(), f.function.isSummary() && len(text) == 0, f.function == Avg && readInt(slot) == 0:
		// There is no value to copy: the field is only a count, or has not had a value yet.
	case f.function.isSummary():
		acc, err = f.to.Replace(acc, f.column, text)
	case f.hasFloatTotal(slot) && len(text) == 0:
		acc, err = f.addFloats(acc, slot[len(slot)-floatSize:])
	case f.hasFloatTotal(slot) && len(text) == 2*floatSize:
		acc, err = f.addFloats(acc, text)
	case f.hasFloatTotal(slot):
		acc, err = f.to.Replace(acc, f.column, accumulate.FloatSum(1, text))
	case f.function == Avg:
		acc, err = f.to.AddOne(acc, f.column, row.OfDecimal(text), 1)
	default:
		acc, err = f.to.AddOne(acc, f.column, row.Fixed(slot, text), 1)
	}

	if err == nil && (f.function.counts() || f.function == Avg) {
		f.to.SetCount(acc, f.column, readInt(slot))
	}
	return acc, err
}

// addFloats adds each float of 8 bytes to the total in acc. A stored total may have overflowed to
// infinity or NaN. The largest finite float is then added twice in its place, so that the new total
// is out of range too.
func (f formerField) addFloats(acc, floats []byte) (_ []byte, err error) {
	for ; len(floats) > 0 && err == nil; floats = floats[floatSize:] {
		term, times := math.Float64frombits(binary.BigEndian.Uint64(floats)), 1
		if math.IsInf(term, 0) || math.IsNaN(term) {
			term, times = math.Copysign(math.MaxFloat64, term), 2
		}
		for ; times > 0 && err == nil; times-- {
			acc, err = f.to.AddOne(acc, f.column, row.OfFloat(term), 1)
		}
	}
	return acc, err
}
