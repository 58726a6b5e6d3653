package logical

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
	"github.com/weirstream/weir/internal/formats/schema"
)

// CutTimes overwrites with zeros the digits of a second that the timestamps in t cannot keep. value is
// JSON without surrounding space. CutTimes reports whether it has changed a digit.
func CutTimes(value []byte, t *schema.Type) (changed bool) {
	visit := func(name, part []byte) error { //nolint:unparam // lazyjson.Members needs this signature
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

func cutFraction(quoted []byte, scale int) (changed bool) {
	const point = len(`"` + time.DateTime)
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
