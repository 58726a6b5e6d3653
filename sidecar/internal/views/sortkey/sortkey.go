// Package sortkey encodes the values of columns so that their bytes sort as the values do.
//
// No encoding is a prefix of another, so those of several columns can be concatenated. Equal values
// have one encoding, however they are spelled. Nothing decodes them. Package snapshots stores them, so
// a change needs a new version of that format.
package sortkey

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// The first byte of an encoding is the type of the value.
const (
	tagNull byte = iota + 1
	tagBool
	tagNumber
	tagTime
	tagText
	tagNested
)

// textEnd ends the encoding of a text. A zero byte within a text is encoded as 0x00 0xff, so
// textEnd sorts before any continuation, and "a" before "ab".
const textEnd = "\x00\x01"

// Date and TimeOfDay are kinds for the SQL types DATE and TIME, which package viewdef treats as
// Text. Their values are parsed and encoded as text in a fixed format, so that they sort by time.
const (
	// The numbers begin above those of package viewdef.
	Date viewdef.Kind = 0x80 + iota
	TimeOfDay
)

// KindOf returns the kind by which a column is encoded.
func KindOf(c viewdef.Column) viewdef.Kind {
	switch name, _, _ := strings.Cut(strings.TrimSuffix(c.Type, " NOT NULL"), "("); name {
	case "DATE":
		return Date
	case "TIME":
		return TimeOfDay
	}
	return c.Kind
}

// Append appends the encoding of a JSON value. An empty value is null. A value that does not fit
// its kind sorts by its JSON type.
func Append(dst []byte, kind viewdef.Kind, value []byte) []byte {
	if len(value) == 0 || value[0] == 'n' {
		return append(dst, tagNull)
	}

	switch value[0] {
	case 't', 'f':
		return append(dst, tagBool, value[0])
	case '"':
		var scratch [64]byte
		text, _ := lazyjson.Unquote(scratch[:0], value) // the value is valid JSON
		if key, ok := appendAs(dst, kind, text); ok {
			return key
		}
		return appendText(dst, tagText, text)
	}
	if key, ok := appendNumber(dst, value); ok {
		return key
	}
	return appendNested(dst, value)
}

// Parse returns the encodings that the text of a request can mean, or none if it does not fit the
// kind. In a column without a type, 17 means a string and also a number, in that order.
func Parse(kind viewdef.Kind, text string) [][]byte {
	key, ok := appendAs(nil, kind, []byte(text))
	if !ok {
		return nil
	}

	keys := [][]byte{key}
	// Without a type, the text also means the JSON value that it spells, unless white space
	// surrounds it. The texts null and "a" (with the quotes) mean only the strings of those
	// characters.
	if value := []byte(text); kind == viewdef.Any && json.Valid(value) && len(bytes.TrimSpace(value)) == len(value) {
		if other := Append(nil, kind, value); other[0] != tagText && other[0] != tagNull {
			keys = append(keys, other)
		}
	}
	return keys
}

// appendAs appends the encoding of text as a value of the kind, and reports whether text is such a
// value. If it is not, the returned bytes are meaningless.
func appendAs(dst []byte, kind viewdef.Kind, text []byte) ([]byte, bool) {
	switch kind {
	case viewdef.Number:
		return appendNumber(dst, text)
	case viewdef.Bool:
		if string(text) != "true" && string(text) != "false" {
			return nil, false
		}
		return append(dst, tagBool, text[0]), true
	case viewdef.Timestamp:
		t, _, ok := timetext.Parse(string(text))
		dst = appendInt(append(dst, tagTime), t.Unix())
		return binary.BigEndian.AppendUint32(dst, uint32(t.Nanosecond())), ok
	case Date: // accept a timestamp at midnight too, which is how JavaScript and Go write a date
		t, _, ok := timetext.Parse(string(text))
		midnight := t.Hour()+t.Minute()+t.Second()+t.Nanosecond() == 0
		return appendText(dst, tagText, t.AppendFormat(nil, time.DateOnly)), ok && midnight
	case TimeOfDay:
		t, err := time.Parse(time.TimeOnly, string(text))
		return appendText(dst, tagText, t.AppendFormat(nil, "15:04:05.000000000")), err == nil
	default:
		return appendText(dst, tagText, text), true
	}
}

// appendInt appends n with its sign bit flipped, so that negative numbers sort first.
func appendInt(dst []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(n)^1<<63)
}

func appendText(dst []byte, tag byte, text []byte) []byte {
	dst = append(dst, tag)
	for zero := bytes.IndexByte(text, 0); zero >= 0; zero = bytes.IndexByte(text, 0) {
		dst = append(append(dst, text[:zero+1]...), 0xff)
		text = text[zero+1:]
	}
	return append(append(dst, text...), textEnd...)
}

// appendNested encodes an object or an array as its JSON text without white space.
func appendNested(dst, value []byte) []byte {
	var compact bytes.Buffer
	_ = json.Compact(&compact, value) // the value is valid JSON
	return appendText(dst, tagNested, compact.Bytes())
}

// TextPrefix returns the bytes that begin the encodings of all strings that begin with text.
func TextPrefix(text string) []byte {
	return bytes.TrimSuffix(appendText(nil, tagText, []byte(text)), []byte(textEnd))
}

// TypePrefix returns the bytes that begin the encodings of all values with the type of key.
func TypePrefix(key []byte) []byte { return key[:1:1] }

// After returns the least byte string above all that begin with prefix. prefix must have a byte
// below 0xff.
func After(prefix []byte) []byte {
	last := len(prefix) - 1
	for prefix[last] == 0xff {
		last--
	}
	after := slices.Clone(prefix[:last+1])
	after[last]++
	return after
}
