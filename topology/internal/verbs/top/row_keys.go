package top

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// With top.output: rows, each ranked row has a key of its own, made of the key of its list and a
// number. This file converts between the two kinds of keys.

// RowKeys tells how the key of a table's row follows from the key of a list and a position in it.
// Plans of version 0 store the values of this type, so they must not change.
type RowKeys string

// The kinds of keys, each with an example for position 2.
const (
	// SameKeys is for lists of one row.
	SameKeys RowKeys = "same"
	// PartsAndPosition turns [7,"a"] into [7,"a",2].
	PartsAndPosition RowKeys = "parts"
	// IntAndPosition turns 7 into [7,2].
	IntAndPosition RowKeys = "int"
	// TextAndPosition turns a into ["a",2].
	TextAndPosition RowKeys = "text"
)

// of returns the key of the row in a slot, given the key of its list.
func (k RowKeys) of(list []byte, slot int) (_ []byte, err error) {
	switch k {
	case SameKeys:
		return list, nil
	case IntAndPosition:
		list = slices.Concat([]byte{'['}, list, []byte{']'})
	case TextAndPosition:
		parts, _ := row.FromJSON(append(lazyjson.AppendQuoted([]byte{'['}, list), ']')) // always valid JSON
		list, err = parts.AppendCanonical(nil)
	case PartsAndPosition:
	default:
		return nil, errCorrupt
	}
	return RowKey(list, slot), err
}

// listOf is the inverse of RowKeys.of. It returns the key of the only list that can have a row with
// the given key. key may be any text, also one that no row can have.
func (k RowKeys) listOf(key []byte) []byte {
	end := bytes.LastIndexByte(key, ',')
	switch {
	case k == SameKeys:
		return key
	case end < 1: // no row has such a key, so any list serves
		return []byte("[]")
	case k == PartsAndPosition:
		return append(key[:end:end], ']')
	case k == IntAndPosition:
		return key[1:end]
	}

	// What remains is TextAndPosition. No row has a malformed key, so any list serves for such a
	// key, and errors are ignored.
	first, _ := lazyjson.Value(key[1:end])
	text, _ := row.FromJSON(first)
	return text.Text()
}
