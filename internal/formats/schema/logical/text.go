// Package logical converts single values between their binary forms and the JSON forms of
// schema.Kind. The formats share it, so a type looks the same whichever format it came from.
//
// Append functions append JSON text, with its quotes. Parse functions take one valid JSON value
// without surrounding space. Only errors and strings with escape sequences allocate. An error
// describes the value, and the caller adds the name of the field.
//
// The scale is the number of digits after the point, of a decimal or of a second. The count of a
// time is its binary form, a number of units of that scale: milliseconds for the scale 3.
package logical

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// maxShown is the number of bytes of a value that an error repeats.
const maxShown = 48

var errNotUTF8 = errors.New("the string is not valid UTF-8")

// Mismatch returns the error for a JSON value that is not what want describes, such as "a date".
func Mismatch(want string, value []byte) error {
	return fmt.Errorf("expected %s, found %s", want, Show(value))
}

// Show describes a JSON value for an error. It shortens long values.
func Show(value []byte) string {
	switch {
	case len(value) == 0:
		return "nothing"
	case value[0] == '{':
		return "an object"
	case value[0] == '[':
		return "an array"
	case len(value) > maxShown:
		return string(bytes.ToValidUTF8(value[:maxShown], nil)) + "..."
	}
	return string(value)
}

// AppendString appends text as a JSON string. It fails if text is not UTF-8.
func AppendString(dst, text []byte) ([]byte, error) {
	if lazyjson.IsPlain(text) {
		return append(append(append(dst, '"'), text...), '"'), nil
	}
	if !utf8.Valid(text) {
		return dst, errNotUTF8
	}
	return lazyjson.AppendQuoted(dst, text), nil
}

// ParseString returns the characters of a JSON string. The result may be a view into value.
func ParseString(value []byte) ([]byte, error) {
	text, ok := unquote(value)
	if !ok {
		return nil, Mismatch("a string", value)
	}
	return text, nil
}

func unquote(value []byte) (text []byte, ok bool) {
	if len(value) < 2 || value[0] != '"' {
		return nil, false
	}
	if bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1], true
	}
	text, err := lazyjson.Unquote(make([]byte, 0, len(value)), value)
	return text, err == nil
}

// AppendBytes appends data as a string in standard base64 with padding.
func AppendBytes(dst, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"')
}

// ParseBytes appends the bytes of a string in standard base64 with padding to dst.
func ParseBytes(dst, value []byte) ([]byte, error) {
	if text, ok := unquote(value); ok {
		if out, err := base64.StdEncoding.AppendDecode(dst, text); err == nil {
			return out, nil
		}
	}
	return dst, Mismatch("a string in base64", value)
}

// uuidGroups has the offsets in a binary UUID at which the five groups of its text start. The last
// element is the length of the UUID.
var uuidGroups = [...]int{0, 4, 6, 8, 10, 16}

// AppendUUID appends id as a string in lower case.
func AppendUUID(dst []byte, id [16]byte) []byte {
	dst = append(dst, '"')
	for i := range len(uuidGroups) - 1 {
		dst = append(hex.AppendEncode(dst, id[uuidGroups[i]:uuidGroups[i+1]]), '-')
	}
	dst[len(dst)-1] = '"'
	return dst
}

// ParseUUID returns the bytes of a UUID in upper or lower case.
func ParseUUID(value []byte) (id [16]byte, err error) {
	text, ok := unquote(value)
	ok = ok && len(text) == 36
	for i := 0; ok && i < len(uuidGroups)-1; i++ {
		from, to := uuidGroups[i], uuidGroups[i+1]
		// A byte has two digits, and i hyphens precede group i.
		_, err := hex.Decode(id[from:to], text[2*from+i:2*to+i])
		ok = err == nil && (i == 0 || text[2*from+i-1] == '-')
	}
	if !ok {
		return id, Mismatch("a UUID such as 123e4567-e89b-12d3-a456-426614174000", value)
	}
	return id, nil
}

// CloseWith ends an object or an array whose members are each followed by a comma.
func CloseWith(dst []byte, bracket byte) []byte {
	if last := len(dst) - 1; dst[last] == ',' {
		dst = dst[:last]
	}
	return append(dst, bracket)
}
