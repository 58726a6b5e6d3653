// Package stablejson encodes values to the bytes that encoding/json wrote up to Go 1.26.
//
// Those releases write each byte of invalid UTF-8 as the escape sequence \ufffd, and later ones as
// the character itself. Both mean the same text. But keys are compared by their bytes, so with
// another spelling a key would lose its state, and its rows in a compacted topic.
package stablejson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// Marshal is json.Marshal, with an escape sequence for each byte of invalid UTF-8.
func Marshal(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil || !MayDiffer(text) {
		return text, err
	}
	return Rewrite(value, true)
}

// MayDiffer reports whether a result of encoding/json may have replaced invalid UTF-8.
func MayDiffer(text []byte) bool { return bytes.Contains(text, []byte(string(utf8.RuneError))) }

// Rewrite encodes a value for which MayDiffer is true. It is much slower than encoding/json.
func Rewrite(value any, escapeHTML bool) ([]byte, error) {
	return jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(escapeHTML), invalidStrings)
}

var invalidStrings = jsonv2.WithMarshalers(jsonv2.MarshalToFunc(writeInvalid))

// writeInvalid writes a string that has invalid UTF-8, or a map with such a key. It declines all other values.
func writeInvalid(encoder *jsontext.Encoder, pointer any) error {
	switch pointer.(type) {
	case json.Marshaler, jsonv2.MarshalerTo, encoding.TextMarshaler:
		return errors.ErrUnsupported
	}
	value := reflect.Indirect(reflect.ValueOf(pointer))
	switch {
	case isInvalidString(value):
		return encoder.WriteValue(quote(value.String()))
	case value.Kind() == reflect.Map && slices.ContainsFunc(value.MapKeys(), isInvalidString):
		return writeMap(encoder, value)
	}
	return errors.ErrUnsupported
}

func isInvalidString(value reflect.Value) bool {
	return value.Kind() == reflect.String && !utf8.ValidString(value.String())
}

// writeMap writes a map with string keys. The library would quote the keys again after sorting them.
func writeMap(encoder *jsontext.Encoder, object reflect.Value) error {
	keys := object.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })

	if err := encoder.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, key := range keys {
		if err := encoder.WriteValue(quote(key.String())); err != nil {
			return err
		}
		if err := jsonv2.MarshalEncode(encoder, object.MapIndex(key).Interface()); err != nil {
			return err
		}
	}
	return encoder.WriteToken(jsontext.EndObject)
}

// quote returns a JSON string, and leaves the escapes for HTML and JavaScript to the encoder.
func quote(text string) []byte {
	quoted := []byte{'"'}
	var character []byte
	for len(text) > 0 {
		_, size := utf8.DecodeRuneInString(text)
		var invalid error
		if character, invalid = jsontext.AppendQuote(character[:0], text[:size]); invalid != nil {
			quoted = append(quoted, `\ufffd`...)
		} else {
			quoted = append(quoted, character[1:len(character)-1]...)
		}
		text = text[size:]
	}
	return append(quoted, '"')
}
