package logical

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
	"github.com/weirstream/weir/internal/formats/schema"
)

// point is the index of the point in a quoted timestamp.
const point = len(`"` + time.DateTime)

// MayCut reports false if CutTimes leaves the JSON text unchanged with any type. It parses nothing.
func MayCut(text []byte) bool {
	for at := point; at < len(text); at++ {
		skipped := bytes.IndexByte(text[at:], '.')
		if skipped < 0 {
			break
		}
		at += skipped
		if digits, _ := numbertext.CutDigits(text[at+1:]); len(digits) > 3 && text[at-point] == '"' {
			return true
		}
	}
	return false
}

// CutTimes truncates the timestamps within value to the scales that t gives them, so that an
// encoder does not refuse them. It overwrites the surplus digits with zeros, in place, and always
// keeps milliseconds. value is JSON without surrounding space. CutTimes reports whether it has
// changed a digit.
func CutTimes(value []byte, t *schema.Type) (changed bool) {
	visit := func(name, part []byte) error {
		inner := t.Element
		if t.Kind == schema.Record {
			inner = t.Field(string(name))
		}
		changed = CutTimes(part, inner) || changed
		return nil
	}

	// The encoder that follows reports invalid JSON.
	switch {
	case t == nil || len(value) == 0:
	case value[0] == '{':
		_ = lazyjson.Members(value, visit)
	case value[0] == '[':
		_ = lazyjson.Elements(value, func(element []byte) error { return visit(nil, element) })
	case t.Kind == schema.Timestamp, t.Kind == schema.LocalTimestamp:
		return cutFraction(value, max(t.Scale, 3))
	}
	return changed
}

// cutFraction zeroes the digits after the first scale ones in a quoted timestamp. It ignores a
// value that has no point directly after the seconds.
func cutFraction(quoted []byte, scale int) (changed bool) {
	if quoted[0] != '"' || bytes.IndexByte(quoted, '.') != point {
		return false
	}

	digits, _ := numbertext.CutDigits(quoted[point+1:])
	for i := scale; i < len(digits); i++ {
		changed = changed || digits[i] != '0'
		digits[i] = '0'
	}
	return changed
}
