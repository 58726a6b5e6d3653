package lazyjson

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

const byteOrderMark = "\ufeff"

// TrimBOM returns data without a leading UTF-8 byte order mark.
func TrimBOM(data []byte) []byte {
	if len(data) >= len(byteOrderMark) && string(data[:len(byteOrderMark)]) == byteOrderMark {
		return data[len(byteOrderMark):]
	}
	return data
}

// Trim returns the value of a valid document, without byte order mark and surrounding space.
func Trim(data []byte) []byte { return bytes.TrimSpace(TrimBOM(data)) }

// RequireObject fails unless the valid document data is an object.
func RequireObject(data []byte) error {
	s := scanner{data: data, at: len(data) - len(TrimBOM(data))}
	s.space()
	found := "a number"
	switch s.peek() {
	case '{':
		return nil
	case '[':
		found = "an array"
	case '"':
		found = "a string"
	case 't', 'f':
		found = "a bool"
	case 'n':
		found = "null"
	}
	return fmt.Errorf("expected a JSON object at byte %d, found %s", s.at, found)
}

// registryPrefixSize is the size of the magic byte 0 and the schema ID of the Confluent wire format.
const registryPrefixSize = 5

// explain adds the likely cause to the syntax error of a document that is in another known format.
func explain(data []byte, err error) error {
	switch {
	case isUTF16(data):
		return fmt.Errorf("%w; the value looks like UTF-16, and JSON must be UTF-8", err)
	case len(data) > registryPrefixSize && data[0] == 0:
		return fmt.Errorf("%w; the value seems to start with a Schema Registry prefix (schema ID %d), which format json "+
			"does not read: use format avro, protobuf or json_schema, or copy the topic with format raw",
			err, binary.BigEndian.Uint32(data[1:]))
	case isAtNonFinite(data, err):
		return fmt.Errorf(`%w; JSON has no number for NaN or an infinity, so the producer must write the string "NaN", `+
			`"Infinity" or "-Infinity", or null`, err)
	}
	return err
}

// isAtNonFinite reports whether the syntax error is at a word such as NaN or Infinity, which Python
// and JavaScript libraries write without quotes. The error of nan is at its start or after the n,
// which might have begun null.
func isAtNonFinite(data []byte, err error) bool {
	syntax, ok := errors.AsType[*SyntaxError](err)
	if !ok || syntax.Offset >= len(data) {
		return false
	}
	start := len(bytes.TrimRight(data[:syntax.Offset], "n"))
	word := bytes.TrimLeft(data[start:], "+-")
	word = word[:min(len(word), len("nan"))]
	return bytes.EqualFold(word, []byte("nan")) || bytes.EqualFold(word, []byte("inf"))
}

// isUTF16 reports whether data starts with a byte order mark of UTF-16, or with { or [ in either of
// its byte orders.
func isUTF16(data []byte) bool {
	for _, start := range []string{"\xff\xfe", "\xfe\xff", "\x00{\x00", "\x00[\x00", "{\x00", "[\x00"} {
		if bytes.HasPrefix(data, []byte(start)) {
			return true
		}
	}
	return false
}
