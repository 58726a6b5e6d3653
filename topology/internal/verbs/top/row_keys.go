package top

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// RowKeys tells how the key of a table's row follows from the key of a list and a position in it.
// Checkpoints store these names.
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

// appendPrefix appends what the keys of all rows of a list begin with.
func (k RowKeys) appendPrefix(dst, list []byte) (_ []byte, err error) {
	switch k {
	case SameKeys:
		return append(dst, list...), nil
	case IntAndPosition:
		return append(append(append(dst, '['), list...), ','), nil
	case TextAndPosition:
		parts, _ := row.FromJSON(append(lazyjson.AppendQuoted([]byte{'['}, list), ']')) // a list cannot fail
		list, err = parts.AppendCanonical(nil)
	case PartsAndPosition:
	default:
		return nil, errCorrupt
	}

	dst = append(dst, bytes.TrimSuffix(list, []byte{']'})...)
	if len(list) > len("[]") {
		dst = append(dst, ',')
	}
	return dst, err
}

// complete appends the rest of a row's key to its prefix.
func (k RowKeys) complete(prefix []byte, position int) []byte {
	if k == SameKeys {
		return prefix
	}
	return append(strconv.AppendInt(prefix, int64(position), 10), ']')
}

// keyWriter makes the keys of rows. It remembers the prefix of the last list.
type keyWriter struct {
	kind RowKeys
	// key begins with the prefix of list, which has prefixBytes.
	list, key   []byte
	prefixBytes int
}

// rowKey returns a key that is valid until the next call.
func (w *keyWriter) rowKey(list []byte, position int) (_ []byte, err error) {
	if w.key == nil || !bytes.Equal(list, w.list) {
		if w.key, err = w.kind.appendPrefix(w.key[:0], list); err != nil {
			return nil, err
		}
		w.list, w.prefixBytes = append(w.list[:0], list...), len(w.key)
	}

	w.key = w.kind.complete(w.key[:w.prefixBytes], position)
	return w.key, nil
}

// listOf returns the key of the only list that can have a row with the given key, which may be any text.
func (k RowKeys) listOf(key []byte) []byte {
	end := bytes.LastIndexByte(key, ',')
	switch {
	case k == SameKeys:
		return key
	case end < 1:
		return []byte("[]")
	case k == PartsAndPosition:
		return append(key[:end:end], ']')
	case k == IntAndPosition:
		return key[1:end]
	}

	// No row has a malformed key, so any list serves for it.
	first, _ := lazyjson.Value(key[1:end])
	text, _ := row.FromJSON(first)
	return text.Text()
}
