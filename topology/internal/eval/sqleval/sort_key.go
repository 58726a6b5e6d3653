package sqleval

import (
	"bytes"
	"encoding/hex"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// The marks in a sort key. Each value begins with nullMark or valueMark, and endMark ends a string,
// an array or a row. The state of a ranking, such as ROW_NUMBER, contains sort keys, so these numbers
// must never change.
const (
	endMark = iota
	nullMark
	valueMark
)

// sortKey implements SORT_KEY. It encodes a value as a string of hexadecimal digits. For two values
// of the same type, those strings compare as the values do. Arrays and rows sort member by member,
// with null first. An array precedes the longer ones that start with it.
func sortKey(e *expr.Expr) body {
	l := layoutOf(e.Args[0].Type)
	return func(v []row.Value) (row.Value, error) {
		text, err := v[0].AppendJSON(nil)
		if err != nil {
			return null, err
		}
		key, err := l.appendSortKey(nil, text)
		if err != nil {
			return null, err
		}
		return limited(hex.AppendEncode(nil, key))
	}
}

// appendSortKey appends the sort key of a value, which it takes as JSON in the normal form. No key
// is a prefix of another, so the keys of members can follow each other. For that, a string ends
// with two endMarks, and each zero byte inside it is followed by a valueMark.
func (l *layout) appendSortKey(dst, text []byte) ([]byte, error) {
	v, err := row.FromJSON(text)
	if err != nil || v.IsNull() {
		return append(dst, nullMark), err
	}

	dst = append(dst, valueMark)
	switch v.Kind() {
	case row.IsBool:
		return append(dst, byte(v.Int())), nil
	case row.IsString:
		if named, ok := row.ParseNamedFloat(v.Text()); ok && l.Kind == types.Double {
			text = decimal.Beyond(named.Float())
			break
		}
		dst = append(dst, bytes.ReplaceAll(v.Text(), []byte{endMark}, []byte{endMark, valueMark})...)
		return append(dst, endMark, endMark), nil
	case row.IsJSON:
		i := 0
		err = entries(v, func(_, member []byte) (err error) {
			dst, err = l.member(i).appendSortKey(dst, member)
			i++
			return err
		})
		return append(dst, endMark), err
	}

	dst, _ = decimal.AppendOrdered(dst, text) // it is a number
	return dst, nil
}

// member returns the layout of field i of a ROW, or that of each element of an ARRAY.
func (l *layout) member(i int) *layout {
	if len(l.members) == 0 { // the type does not tell
		return l
	}
	return l.members[min(i, len(l.members)-1)]
}
