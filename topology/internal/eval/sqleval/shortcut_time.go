package sqleval

import (
	"bytes"
	"math"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// This file has the instructions of the fast path that read times from records and write them as
// text. A timestamp is held as milliseconds since 1970, or as text if its type keeps digits below
// the millisecond (see fine_times.go). Each instruction leaves unusual values to the general
// evaluator.
//
// An instruction writes its result into a slot called a register. A shortcut is a special
// instruction for a common function, and a site (shortcuts.go) is the call that is being compiled.

// jsonTime is the shortcut for JSON_TIME(time, separator), which writes a time as a sink does. The
// separator stands between date and hour. The text goes into the memory of the register. The
// instruction keeps the text of the last date, because consecutive records usually share it.
func (s site) jsonTime() fast.Instruction {
	const day = 24 * 60 * 60 * 1000
	t := s.e.Args[0].Type
	if t.Kind == types.Date {
		return s.jsonDate()
	}
	if t.Fine {
		return s.jsonFineTime()
	}
	if !t.IsTimestamp() {
		return s.general
	}

	x, separator, buf := s.args[0], s.args[1], s.out.Buffer()
	midnight := int64(math.MinInt64)
	isPlain := s.e.Args[1].Constant() && lazyjson.IsPlain(separator.Value.Text())
	var date []byte
	return func() bool {
		s.out.Plain = isPlain && isMillis(x.Value)
		if !isMillis(x.Value) {
			return s.general()
		}

		millis := x.Value.Int()
		if millis < midnight || millis >= midnight+day {
			midnight = floorTo(millis, day)
			date = logical.AppendDate(date[:0], int32(midnight/day))
		}

		// AppendDate has put the date in quotes, which are left out here.
		text := append(append((*buf)[:0], date[1:len(date)-1]...), separator.Value.Text()...)
		text = appendClock(text, millis-midnight)
		if t.Kind == types.TimestampLTZ {
			text = append(text, 'Z')
		}

		*buf = text
		return s.out.Set(row.OfText(text), nil)
	}
}

// jsonFineTime is the case of jsonTime for a timestamp that is held as text. It replaces the
// separator between date and hour, and drops the trailing zeros of the fraction.
func (s site) jsonFineTime() fast.Instruction {
	const dateEnd, point = len(time.DateOnly), len(time.DateTime)
	x, separator, buf := s.args[0], s.args[1], s.out.Buffer()
	return func() bool {
		held := x.Value.Text()
		if len(held) != len(fineZero) {
			return s.general()
		}

		text := append(append((*buf)[:0], held[:dateEnd]...), separator.Value.Text()...)
		text = append(append(text, held[dateEnd+1:point]...), bytes.TrimRight(held[point:], ".0Z")...)
		if s.e.Args[0].Type.Kind == types.TimestampLTZ {
			text = append(text, 'Z')
		}

		*buf = text
		return s.out.Set(row.OfText(text), nil)
	}
}

// cutToMillis casts a fine timestamp to a timestamp type that is held as milliseconds.
func (s site) cutToMillis() fast.Instruction {
	return timeReader(s.out, s.args[0], s.e.Type, s.general)
}

// jsonDate is the case of jsonTime for a DATE. It also stores the quoted text in Register.JSON, so
// that the date need not be encoded again when it is written as JSON.
func (s site) jsonDate() fast.Instruction {
	x, buf := s.args[0], s.out.Buffer()
	return func() bool {
		s.out.JSON = nil
		if !isDays(x.Value) {
			return s.general()
		}

		quoted := logical.AppendDate((*buf)[:0], int32(x.Value.Int()))
		*buf, s.out.JSON = quoted, quoted
		return s.out.Set(row.OfText(quoted[1:len(quoted)-1]), nil)
	}
}

// isDays reports whether v is a valid DATE.
func isDays(v row.Value) bool {
	return v.Kind() == row.IsInt && v.Int() >= firstMillis/types.Day && v.Int() < endMillis/types.Day
}

// timeReader returns the instruction that reads x as a timestamp or a DATE. It handles an integer
// within the years 1 to 9999, and a text that timetext.Reader accepts, such as
// 2026-01-31T08:00:00.123Z. It calls general for any other value.
func timeReader(out, x *fast.Register, t types.Type, general fast.Instruction) fast.Instruction {
	isValid := isMillis
	if t.Kind == types.Date {
		isValid = isDays
	}

	var texts timetext.Reader
	return func() bool {
		if x.Value.Kind() != row.IsString {
			out.Value = x.Value
			return isValid(x.Value) || general()
		}
		millis, ok := texts.Millis(x.Value.Text())
		return ok && out.Set(timeValue(millis, t)) || general()
	}
}

// appendClock appends the milliseconds since midnight in the layout 15:04:05.999.
func appendClock(dst []byte, millis int64) []byte {
	digit := func(n int64) byte { return '0' + byte(n%10) }
	hour, minute, second := millis/3_600_000, millis/60_000%60, millis/1000%60

	dst = append(dst, digit(hour/10), digit(hour), ':', digit(minute/10), digit(minute), ':')
	dst = append(dst, digit(second/10), digit(second))
	if millis%1000 == 0 {
		return dst
	}
	return bytes.TrimRight(append(dst, '.', digit(millis/100), digit(millis/10), digit(millis)), "0")
}
