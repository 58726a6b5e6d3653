package sqlsink

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// This file converts JSON values to the text format of PostgreSQL, including arrays.

// maxDimensions is the limit of PostgreSQL for arrays.
const maxDimensions = 6

// shape has the length of the lists at each depth of an array. It has scalarLength at the depth of
// the scalars, and 0 where nothing was seen yet. The sink checks these lengths itself, because
// PostgreSQL 15 silently reshapes some uneven arrays instead of refusing them.
type shape [maxDimensions + 1]int

const scalarLength = -1

// note records the length of an array at one depth of nesting. It fails unless all arrays at that
// depth have the same length, and the inner ones are not empty, as PostgreSQL requires.
func (s *shape) note(depth, length int) error {
	if s[depth] != 0 && s[depth] != length || depth > 0 && length == 0 {
		return errDimensions
	}
	s[depth] = length
	return nil
}

// appendArray appends a JSON list as an array literal, such as {"1",NULL}. A nested list becomes a
// further dimension, except in an array of JSON, where it is an element. depth counts the enclosing
// lists, and seen has the lengths so far.
func (t *columnType) appendArray(dst, list []byte, depth int, seen *shape) ([]byte, error) {
	if depth == maxDimensions {
		return nil, errDimensions
	}
	dst = append(dst, '{')
	var text []byte
	length := 0
	err := lazyjson.Elements(list, func(element []byte) (err error) {
		length++
		if length > 1 {
			dst = append(dst, ',')
		}
		switch {
		case element[0] == '[' && t.class != jsonClass:
			dst, err = t.appendArray(dst, element, depth+1, seen)
			return err
		case isNull(element):
			dst = append(dst, "NULL"...)
		default:
			text, err = t.appendScalar(text[:0], element)
			dst = appendElement(dst, text)
		}
		return cmp.Or(err, seen.note(depth+1, scalarLength))
	})
	return append(dst, '}'), cmp.Or(err, seen.note(depth, length))
}

func appendElement(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

var (
	errNUL        = errors.New("the text has a NUL character, which PostgreSQL cannot store")
	errDimensions = errors.New("the nested lists are empty, unequal in shape, or more than 6 deep; use a jsonb column")
)

// pgCodec writes the text format of PostgreSQL.
type pgCodec struct{}

// appendText implements codec. It writes 7.0 as 7 for an integer column, whose parser takes no
// point. Most other texts are left for the server to parse.
func (c pgCodec) appendText(t *columnType, dst, text []byte) ([]byte, error) {
	switch {
	case bytes.IndexByte(text, 0) >= 0:
		return nil, errNUL
	case t.class == intClass:
		return append(dst, trimFraction(text)...), nil
	case t.isInstant():
		return c.appendInstant(t, dst, text)
	case t.class == numericClass && t.rounds && t.scale != anyScale && !fitsScale(text, t.scale):
		// The field is a float, and has more places than the column keeps. The server will round it.
		return appendAsNumeric(dst, text), nil
	}
	return append(dst, text...), t.checkDigits(text)
}

// appendAsNumeric appends a float with 15 significant digits, as PostgreSQL reduces a double before
// it rounds it to a column's scale. The column then gets the same value as from an INSERT of the
// double: 8.024999999999999 is sent as 8.025 and stored as 8.03, where its full text would give 8.02.
func appendAsNumeric(dst, text []byte) []byte {
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return append(dst, text...)
	}
	return strconv.AppendFloat(dst, f, 'g', doubleDigits, 64)
}

func (pgCodec) appendBytes(dst, raw []byte) ([]byte, error) {
	return hex.AppendEncode(append(dst, `\x`...), raw), nil
}

// checkDocument implements codec. It accepts all JSON, and leaves any refusal to the server.
func (pgCodec) checkDocument([]byte) error { return nil }

// appendInstant writes a time in UTC, so that neither the session's zone nor its DateStyle matters.
func (pgCodec) appendInstant(t *columnType, dst, text []byte) ([]byte, error) {
	if string(text) == "infinity" || string(text) == "-infinity" {
		return append(dst, text...), nil
	}
	at, _, err := t.fittingTime(text)
	if err != nil {
		return nil, err
	}
	return at.AppendFormat(dst, time.RFC3339Nano), nil
}
