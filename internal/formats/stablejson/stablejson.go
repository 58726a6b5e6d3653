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
	if err != nil {
		return nil, err
	}
	return Respell(value, text, true), nil
}

// The two spellings of the replacement character.
var character, escaped = []byte("\ufffd"), []byte(`\ufffd`)

// Respell takes the text that encoding/json has written for a value, and returns it in the former
// spelling. It returns text itself for two rare kinds of struct fields, whose meaning it would not
// keep: one with the option "string", and an embedded one that has a tag and is not exported.
func Respell(value any, text []byte, escapeHTML bool) (respelled []byte) {
	if !bytes.Contains(text, character) {
		return text
	}
	defer func() {
		if recover() != nil { // the library cannot pass an unexported field to writeInvalid
			respelled = text
		}
	}()

	// Only the value tells an invalid byte from a real U+FFFD, so it is encoded again.
	respelled, err := jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(escapeHTML), invalidStrings)
	if err != nil || !bytes.Equal(unescaped(respelled), unescaped(text)) {
		return text
	}
	return respelled
}

func unescaped(text []byte) []byte { return bytes.ReplaceAll(text, escaped, character) }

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
	var one []byte
	for len(text) > 0 {
		_, size := utf8.DecodeRuneInString(text)
		var invalid error
		if one, invalid = jsontext.AppendQuote(one[:0], text[:size]); invalid != nil {
			quoted = append(quoted, escaped...)
		} else {
			quoted = append(quoted, one[1:len(one)-1]...)
		}
		text = text[size:]
	}
	return append(quoted, '"')
}
