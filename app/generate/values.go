package generate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
)

// words are the values of strings and keys. There are few, so that keys repeat and joins match.
var words = [...]string{"amber", "blue", "coral", "green", "indigo", "olive", "red", "teal"}

// maxDepth is the nesting from which optional values are null and collections are empty.
const maxDepth = 4

// values makes the values of fields.
type values struct {
	random    *rand.Rand
	constants constants
	// timeFields are the names in the source's time.from, and timeUnit is its time.unit.
	timeFields []string
	timeUnit   string
	// serial and now are the number and the event time of the current record.
	serial int
	now    time.Time
}

var timeLayouts = map[schema.Kind]string{
	schema.Timestamp: time.RFC3339, schema.LocalTimestamp: "2006-01-02T15:04:05",
	schema.Date: time.DateOnly, schema.Time: time.TimeOnly,
}

// of returns a value of the field called name, for encoding/json.
func (v *values) of(name string, t *schema.Type, depth int) any {
	if t.Nullable && (depth >= maxDepth || t.Kind == schema.Any) {
		return nil
	}
	switch t.Kind {
	case schema.Record:
		object := map[string]any{}
		for _, f := range t.Fields {
			object[f.Name] = v.of(f.Name, f.Type, depth+1)
		}
		return object
	case schema.List:
		if depth >= maxDepth {
			return []any{}
		}
		return []any{v.of(name, t.Element, depth+1), v.of(name, t.Element, depth+1)}
	case schema.Map:
		if depth >= maxDepth {
			return map[string]any{}
		}
		return map[string]any{v.word(): v.of(name, t.Element, depth+1)}
	}
	return v.scalar(name, t)
}

// scalar returns a value of a type without parts, for the field called name. Every date and time is
// the event time of the record. A float has one digit after the point, and a decimal at most two.
func (v *values) scalar(name string, t *schema.Type) any {
	if layout, ok := timeLayouts[t.Kind]; ok {
		return v.now.Format(layout)
	}
	switch t.Kind {
	case schema.Bool:
		return v.random.IntN(2) == 0
	case schema.Int:
		return v.number(name, 0)
	case schema.Float:
		return v.number(name, 1)
	case schema.Decimal:
		return fitted(v.number(name, min(max(t.Scale, 0), 2)), t)
	case schema.Bytes:
		return []byte(v.word())
	case schema.UUID:
		return fmt.Sprintf("00000000-0000-4000-8000-%012d", v.small())
	}
	return v.text(name)
}

// fitted cuts the first digits off a number that is too large for the decimal type t.
func fitted(n json.Number, t *schema.Type) json.Number {
	digits := strings.TrimPrefix(string(n), "-")
	whole, _, _ := strings.Cut(digits, ".")
	excess := len(whole) - max(t.Precision-t.Scale, 0)
	if t.Precision == 0 || excess <= 0 {
		return n
	}
	return json.Number(cmp.Or(strings.TrimLeft(whole[excess:], "0"), "0") + digits[len(whole):])
}

// turn returns the index of the word for a part of the current key, where part numbers the columns
// of the key from 0. Successive records go through all combinations like the digits of a counter,
// and the first part changes fastest.
func (v *values) turn(part int) int {
	n := v.serial - 1
	for range part {
		n /= len(words)
	}
	return n % len(words)
}

// keyPart returns a value for a part of the current key. Integers and plain strings follow turn. A
// string that the pipeline converts cannot be a word, so it is made like any other field, as are
// all other types.
func (v *values) keyPart(name string, t *schema.Type, part int) any {
	switch {
	case t.Kind == schema.Int:
		return v.turn(part) + 1
	case t.Kind == schema.String && v.constants.parsedAs[name] == nil:
		return words[v.turn(part)]
	}
	return v.of(name, t, 1)
}

func (v *values) small() int   { return 1 + v.random.IntN(len(words)) }
func (v *values) word() string { return words[v.small()-1] }

// mostly is true three times in four.
func (v *values) mostly() bool { return v.random.IntN(4) > 0 }

// text returns a string for the field called name. It prefers one that the pipeline can convert,
// read as its event time or match in a comparison. Otherwise a field named "id" gets the serial
// number of the record.
func (v *values) text(name string) string {
	parsedAs := v.constants.parsedAs[name]
	switch known := v.constants.texts[name]; {
	case parsedAs != nil && parsedAs.Kind == schema.LocalTimestamp:
		return v.now.Format(time.DateTime)
	case parsedAs != nil:
		return fmt.Sprint(v.scalar(name, parsedAs))
	case slices.Contains(v.timeFields, name):
		return v.now.Format(time.RFC3339)
	case len(known) > 0 && v.mostly():
		return known[v.random.IntN(len(known))]
	case name == "id":
		return strconv.Itoa(v.serial)
	}
	return v.word()
}

// number returns a number with scale digits after the point. A field that the pipeline reads as a
// time gets the event time. A field that it compares with constants gets a matching number three
// times in four. Otherwise a field named "id" gets the serial number of the record.
func (v *values) number(name string, scale int) json.Number {
	n := float64(v.small())
	switch known := v.constants.numbers[name]; {
	case slices.Contains(v.timeFields, name), v.constants.epochUnits[name] != "":
		return json.Number(strconv.FormatInt(v.epoch(name), 10))
	case len(known) > 0 && v.mostly():
		n = known[v.random.IntN(len(known))]
	case name == "id":
		n = float64(v.serial)
	case scale > 0:
		n = 1 + 98*v.random.Float64()
	}
	return json.Number(strconv.FormatFloat(n, 'f', scale, 64))
}

// epoch returns the event time as a count since 1970, in the unit in which the pipeline reads the
// field called name. The default is milliseconds.
func (v *values) epoch(name string) int64 {
	switch cmp.Or(v.constants.epochUnits[name], v.timeUnit) {
	case "s":
		return v.now.Unix()
	case "us":
		return v.now.UnixMicro()
	case "ns":
		return v.now.UnixNano()
	}
	return v.now.UnixMilli()
}
