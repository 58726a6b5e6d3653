package accumulate

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/topology/row"
)

// An accumulator is one byte string: a slot of fixed size for each aggregate, and then their tails,
// whose lengths vary. The general way to add a value takes it apart and builds it again. Most
// values change no length, so this file adds them directly to the stored bytes, which is much
// cheaper.

// tailSize returns the length of the tail of a field that has one.
func (f *field) tailSize(acc []byte) int { return int(binary.BigEndian.Uint32(acc[f.end:])) }

// tail returns the tail of a field. acc must have passed isWhole.
func (a *Accumulators) tail(acc []byte, f *field) []byte {
	start := a.size
	for i := 0; a.lengths[i] < f.end; i++ {
		start += int(binary.BigEndian.Uint32(acc[a.lengths[i]:]))
	}
	return acc[start : start+f.tailSize(acc)]
}

// isWhole reports whether the length of acc agrees with the lengths of the tails in its slots.
func (a *Accumulators) isWhole(acc []byte) bool {
	rest := len(acc) - a.size
	if rest < 0 {
		return false
	}
	for _, at := range a.lengths {
		rest -= int(binary.BigEndian.Uint32(acc[at:]))
	}
	return rest == 0
}

// addInPlace handles the common cases in which a value changes the length of no tail, without taking
// acc apart. values[i] belongs to field first+i. It returns the fields whose values still have to be
// added in the general way. ordered is true if the record has a position. A record without one
// counts as later than all that were added before.
func (a *Accumulators) addInPlace(acc []byte, first int, values []row.Value, ordered bool, weight int64) []int {
	left := a.left[:0]
	for i, v := range values {
		f := &a.fields[first+i]
		slot, isInt := acc[f.start:], v.Kind() == row.IsInt
		switch {
		// v tells whether the record is counted. Multiplying by 0 or 1 avoids a branch on v, which the
		// processor would often mispredict.
		case f.kind == Count:
			addInt(slot, weight*row.OfBool(v.Bool()).Int())
		// The caller sets a count_distinct with SetCount, and every function ignores null.
		case f.kind == CountDistinct, v.IsNull():
		case isInt && f.addsFloats:
			addInt(slot, weight)
			add128(slot, v.Int()>>63, v.Int(), weight)
		// The slot of min or max starts with the kind of the kept value, and an int follows that
		// byte.
		case isInt && f.kind == Min && row.Kind(slot[0]) == row.IsInt:
			putInt(slot[1:], min(v.Int(), readInt(slot[1:])))
		case isInt && f.kind == Max && row.Kind(slot[0]) == row.IsInt:
			putInt(slot[1:], max(v.Int(), readInt(slot[1:])))
		case !ordered && f.kind.Ordered() && !a.positioned && f.pickInPlace(acc, v):
		case a.addFractionInPlace(acc, f, v, weight):
		default:
			left = append(left, first+i)
		}
	}
	return left
}

// addFractionInPlace adds one float or decimal without taking acc apart. It reports whether it
// could do so.
func (a *Accumulators) addFractionInPlace(acc []byte, f *field, v row.Value, weight int64) bool {
	slot, isDecimal := acc[f.start:], v.Kind() == row.IsDecimal
	_, addsDecimals := f.function.(*decimalSum)
	switch {
	case v.Kind() == row.IsFloat && f.addsFloats && addFloatInPlace(a.tail(acc, f), v.Float()*float64(weight)):
		addInt(slot[floatsAt:], weight)
	case isDecimal && addsDecimals && addDecimalInPlace(a.tail(acc, f), v.Text(), weight):
	case isDecimal && (f.kind == Min || f.kind == Max) && row.Kind(slot[0]) == row.IsDecimal:
		return keepExtremeInPlace(a.tail(acc, f), v.Text(), f.kind == Max)
	default:
		return false
	}
	addInt(slot, weight)
	return true
}

// addDecimalInPlace adds a decimal, given as the text plain, to the tail of a decimal sum. That tail
// has the total, followed by a histogram with one bin for each scale among the added values. The
// length stays the same only if, before and after, the total is not zero and fits into one 64-bit
// word, and the only bin is that for the scale of plain. In any other case, addDecimalInPlace
// changes nothing and reports false.
func addDecimalInPlace(tail, plain []byte, weight int64) bool {
	var total narrow
	term, isNarrow := narrowDecimal(plain)
	rest, ok := total.load(tail)
	if !ok || !isNarrow || len(rest) != binSize || len(tail) != exactHeader+wordSize+binSize {
		return false
	}

	scales := histogram(rest)
	count := readInt(scales.count(0)) + weight
	if int(scales.key(0)) != -term.exponent || count == 0 || !total.add(term, weight, true) ||
		total.high != 0 || total.low == 0 {
		return false
	}
	total.append(tail[:0])
	putInt(scales.count(0), count)
	return true
}

// keepExtremeInPlace overwrites kept with a decimal that is a new minimum or maximum. It reports
// false unless their texts sort as the numbers do: both have no sign, and as many digits on each
// side of the point.
func keepExtremeInPlace(kept, plain []byte, greatest bool) bool {
	if len(kept) != len(plain) || kept[0] == '-' || plain[0] == '-' ||
		bytes.IndexByte(kept, '.') != bytes.IndexByte(plain, '.') {
		return false
	}
	if bytes.Compare(plain, kept) > 0 == greatest {
		copy(kept, plain)
	}
	return true
}

// pickInPlace adds v to a field with the function first or last, for a record that is later than all
// earlier ones. For last, v replaces the kept value if neither has text in the tail, as with two
// ints. For first, v is ignored if the field already has a value. pickInPlace reports false in any
// other case, in which the length of the tail may change.
func (f *field) pickInPlace(acc []byte, v row.Value) bool {
	if f.kind == Last && f.tailSize(acc) == noPositionSize && len(v.Text()) == 0 {
		v.PutFixed(acc[f.start:])
		return true
	}
	return f.kind == First && f.tailSize(acc) > 0
}

// noPositionSize is the size of an empty position in the tail of first or last.
const noPositionSize = 1

// FirstTails returns the likely size of the tails after values are added to an empty accumulator,
// without a position. If the caller reserves that much in a new state entry, the entry need not
// move when it gets its first values.
func (a *Accumulators) FirstTails(values []row.Value) (size int) {
	for _, i := range a.keeping {
		switch v := values[i]; {
		case v.IsNull():
		case a.fields[i].kind.Ordered():
			size += noPositionSize + len(v.Text())
		case v.Kind() != row.IsFloat: // min and max usually keep no text of a float; see Comparable
			size += len(v.Text())
		}
	}
	return size
}
