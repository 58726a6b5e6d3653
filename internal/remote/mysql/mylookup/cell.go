package mylookup

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/mysql"
)

// unreadable stands for a text that is not UTF-8. It is invalid JSON on purpose, so that a row with
// this cell causes a record error.
const unreadable = "<not UTF-8>"

// zeroDate is MySQL's placeholder for a missing or invalid date.
const zeroDate = "0000-00-00"

// cell returns a value of the driver as JSON, or nil for NULL.
func (c column) cell(value any) []byte {
	if value == nil {
		return nil
	}
	text, isBytes := value.([]byte)
	if !isBytes {
		text = fmt.Append(nil, value)
	}

	isJSON := false
	switch c.family {
	case integers, decimals, floats:
		text, isJSON = c.number(text), true
	case documents:
		isJSON = true
	case texts:
		if !utf8.Valid(text) {
			return []byte(unreadable)
		}
		isJSON = c.declared == schema.Any && json.Valid(text) // MariaDB stores JSON as text
	case binaries:
		text = base64.StdEncoding.AppendEncode(nil, text)
	case dates:
		if text = c.date(text); text == nil {
			return nil
		}
	}

	// A number or a document that is declared as a string is quoted like any text.
	if isJSON && c.declared != schema.String {
		return bytes.TrimSpace(text)
	}
	return lazyjson.AppendQuoted(nil, text)
}

// number turns the text of a number into JSON: a boolean if it is declared as one, and otherwise
// the number without leading zeros.
func (c column) number(text []byte) []byte {
	if c.declared == schema.Bool && c.family == integers { // BOOLEAN is a TINYINT
		return strconv.AppendBool(nil, string(text) != "0")
	}
	for len(text) > 1 && text[0] == '0' && text[1] != '.' { // the padding of ZEROFILL
		text = text[1:]
	}
	return text
}

// date converts a date or time of the server to the text that Weir gets: an instant in UTC, or a
// clock time if the column has a zone for that in c.clockZone (see newColumn). A DATE and an invalid
// time stay as they are. A zero date is treated as the URL's zeroDateTimeBehavior says, and the
// result is nil if it counts as NULL.
func (c column) date(text []byte) []byte {
	if c.typeName == "YEAR" {
		text = firstDayOf(text)
	}
	switch rest, isZero := bytes.CutPrefix(text, []byte(zeroDate)); {
	case isZero && c.zeroDates == mysql.NullZeroDates:
		return nil
	case isZero && c.zeroDates == mysql.RoundZeroDates:
		// This date is not converted between zones, which could move it into the year 0.
		return append([]byte("0001-01-01"), rest...)
	}

	t, err := time.ParseInLocation(time.DateTime, string(text), c.serverZone)
	switch {
	case err != nil:
		return text
	case c.clockZone == nil:
		return t.UTC().AppendFormat(nil, time.RFC3339Nano)
	}
	// A clock time has as many digits after the point as its column. MySQL keeps at most six.
	layout := strings.TrimSuffix(time.DateTime+"."+strings.Repeat("0", min(c.scale, 6)), ".")
	return t.In(c.clockZone).AppendFormat(nil, layout)
}

// firstDayOf returns a YEAR as a date.
func firstDayOf(year []byte) []byte {
	if len(bytes.Trim(year, "0")) == 0 {
		return []byte(zeroDate)
	}
	return fmt.Appendf(nil, "%s-01-01", year)
}
