package sqleval

import (
	"errors"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/internal/eval/intmath"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// fineZero is the start of 1970 as a fine timestamp, that is, one with digits below the millisecond
// (types.Type.Fine). Every fine timestamp is held as a string of this layout and length, with zeros
// after the precision of its type. Equal times thus have equal texts, and the texts sort as the
// times do, so keys, rankings and aggregates can treat them as ordinary strings.
const fineZero = "1970-01-01T00:00:00.000000000Z"

// firstFineMillis is the start of the year 0, the earliest fine timestamp. Other timestamps begin
// with the year 1, at firstMillis.
const firstFineMillis = firstMillis - 366*types.Day

var errFineYears = errors.New("the time is outside the years 0 to 9999")

// nanosPerDigit[p] is the number of nanoseconds that the last digit of a TIMESTAMP(p) stands for.
var nanosPerDigit = [...]int64{1e9, 1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// fineTime returns the time of a fine timestamp.
func fineTime(v row.Value) time.Time {
	t, _, _ := timetext.Parse(string(v.Text())) // valueAt has written it
	return t
}

// valueAt returns a time as a value of type t, and cuts off the digits that t does not keep. It is
// the reverse of timeOf.
func valueAt(at time.Time, t types.Type) (row.Value, error) {
	if !t.Fine {
		return timeValue(at.UnixMilli(), t)
	}
	if at.Unix() < firstFineMillis/1000 || at.Unix() >= endMillis/1000 {
		return null, errFineYears
	}

	nanos := floorTo(int64(at.Nanosecond()), nanosPerDigit[t.Precision])
	quoted := logical.AppendInstant(make([]byte, 0, len(fineZero)+2), at.Unix(), int32(nanos))
	return row.OfText(quoted[1 : len(quoted)-1]), nil
}

// WithDigits converts v, which must not be null, from one timestamp type to another. The result is
// cut to the precision of the type to, and is held as milliseconds or as text as that type
// requires.
func WithDigits(v row.Value, from, to types.Type) (row.Value, error) {
	return valueAt(timeOf(v, from), to)
}

// withMillis returns the time that is millis milliseconds after 1970, plus the part of the given
// time that is below the millisecond.
func withMillis(at time.Time, millis int64) time.Time {
	return time.UnixMilli(millis).Add(time.Duration(at.Nanosecond()) % time.Millisecond)
}

// addFractions adds n units to a time, for a unit that is smaller than a millisecond.
func addFractions(v row.Value, t types.Type, n int64, unit types.Unit) (row.Value, error) {
	at, size := timeOf(v, t), nanosPerDigit[unit.Digits]
	perSecond := 1e9 / size
	return valueAt(time.Unix(at.Unix()+n/perSecond, int64(at.Nanosecond())+n%perSecond*size), t)
}

// wholeFractions is TIMESTAMPDIFF for microseconds or nanoseconds. It counts whole units.
func wholeFractions(from, to time.Time, unit types.Unit) (int64, error) {
	if to.Before(from) {
		n, err := wholeFractions(to, from, unit)
		return -n, err
	}

	size := nanosPerDigit[unit.Digits]
	distance := time.Unix(to.Unix()-from.Unix(), int64(to.Nanosecond()-from.Nanosecond()))
	n, err := intmath.Multiply(distance.Unix(), 1e9/size)
	if err != nil {
		return 0, err
	}
	return intmath.Add(n, int64(distance.Nanosecond())/size)
}

// roundToFraction is FLOOR, or CEIL if up is true, to microseconds or nanoseconds.
func roundToFraction(t types.Type, unit types.Unit, up bool) body {
	size := time.Duration(nanosPerDigit[unit.Digits])
	return func(v []row.Value) (row.Value, error) {
		at := timeOf(v[0], t)
		if up {
			at = at.Add(size - 1)
		}
		return valueAt(at.Truncate(size), t)
	}
}

// fineReader returns the instruction of the fast path that reads x as a fine timestamp, into the
// buffer of out. A text that timetext.Reader accepts, such as 2026-03-04 08:00:00.5, needs no
// arithmetic: the instruction cuts it to the precision of t, pads it with the end of fineZero, and
// puts a T between date and hour. It calls general for any other value.
func fineReader(out, x *fast.Register, t types.Type, general fast.Instruction) fast.Instruction {
	var texts timetext.Reader
	buf, longest := out.Buffer(), len(time.DateTime)+len(".")+t.Precision
	return func() bool {
		text := x.Value.Text()
		if _, ok := texts.Millis(text); !ok {
			return general()
		}

		size := len(text)
		if text[size-1] == 'Z' {
			size--
		}
		size = min(size, longest)
		*buf = append(append((*buf)[:0], text[:size]...), fineZero[size:]...)
		(*buf)[len(time.DateOnly)] = 'T'
		return out.Set(row.OfText(*buf), nil)
	}
}
