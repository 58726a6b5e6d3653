// Package rowkey makes the key of a table from the columns of its rows.
//
// The key has the text that a decoded Kafka key with the same columns has. A table can therefore
// switch between its Kafka key and a primary key of those columns, and keep its state.
package rowkey

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/row"
)

// Columns are the sorted names in a primary key.
type Columns []string

// String returns the quoted names.
func (c Columns) String() string { return fmt.Sprintf("%q", []string(c)) }

// Append appends the key for one JSON value of each column. The key of one column is the text of
// its value, and that of several columns is a canonical object.
func (c Columns) Append(dst []byte, values [][]byte) ([]byte, error) {
	if len(c) == 1 {
		return appendText(dst, values[0])
	}

	start := len(dst)
	dst = append(dst, '{')
	for i, name := range c {
		dst = append(lazyjson.AppendQuoted(dst, []byte(name)), ':')
		dst = append(append(dst, values[i]...), ',')
	}
	dst = logical.CloseWith(dst, '}')

	// The canonical form is appended after the draft of the object, and then moved over it.
	end := len(dst)
	dst, err := appendText(dst, dst[start:end])
	if err != nil {
		return nil, err
	}
	return append(dst[:start], dst[end:]...), nil
}

// Find sets values to the members of a JSON object that have the names of the columns, or to nil.
// It returns the number of other members. A text that is not a JSON object gives only nil values.
func (c Columns) Find(object []byte, values [][]byte) (others int) {
	clear(values)
	if len(object) == 0 || object[0] != '{' {
		return 0
	}

	err := lazyjson.Members(object, func(name, value []byte) error {
		for i := range c {
			if c[i] == string(name) {
				values[i] = value
				return nil
			}
		}
		others++
		return nil
	})
	if err != nil {
		clear(values)
	}
	return others
}

// Identifies reports whether key is the primary key of the row object: it has exactly the columns c,
// with the values that the row has for them. A column that the row lacks may have any value. A
// table uses it to detect rows that are stored under another key than the declared one.
func (c Columns) Identifies(key, object []byte) bool {
	inKey, inRow := make([][]byte, len(c)), make([][]byte, len(c))
	c.Find(object, inRow)

	if len(c) == 1 {
		// The key of one column is the bare text of its value.
		inKey[0] = lazyjson.AppendQuoted(nil, key)
	} else if c.Find(key, inKey) > 0 {
		return false
	}

	for i := range c {
		// The key must have each column, with the value that the row has for it.
		if inKey[i] == nil || inRow[i] != nil && !Same(inKey[i], inRow[i]) {
			return false
		}
	}
	return true
}

// Same reports whether a JSON value in a Kafka key equals one in a row. Kafka Connect encodes keys
// and values with separate converters, so the two may spell the same time differently.
func Same(inKey, inRow []byte) bool {
	if bytes.Equal(inKey, inRow) {
		return true
	}

	a, errKey := appendText(nil, inKey)
	b, errRow := appendText(nil, inRow)
	return errKey == nil && errRow == nil && (bytes.Equal(a, b) || sameTime(string(a), string(b)))
}

// sameTime reports whether a key and a row spell the same time. The row has it as text. The key has
// text too, or a number of days, milliseconds, microseconds or nanoseconds since 1970.
func sameTime(inKey, inRow string) bool {
	// Debezium writes an infinite time as some very distant time, which the row shows as a word.
	// Any key is accepted for it.
	if inRow == logical.Infinity || inRow == logical.NegativeInfinity {
		return true
	}

	at, _, ok := timetext.Parse(inRow)
	if !ok {
		return false
	}

	if n, err := strconv.ParseInt(inKey, 10, 64); err == nil {
		const day = 24 * 60 * 60
		return n*day == at.Unix() || n == at.UnixMilli() || n == at.UnixMicro() || n == at.UnixNano()
	}
	other, _, ok := timetext.Parse(inKey)
	return ok && other.Equal(at)
}

// appendText appends a string itself, and any other JSON value in its canonical form.
func appendText(dst, value []byte) ([]byte, error) {
	v, err := row.FromJSON(value)
	if err != nil {
		return nil, err
	}
	return AppendValue(dst, v)
}

// AppendValue appends the text of a key that is not null: a string itself, or canonical JSON.
func AppendValue(dst []byte, v row.Value) ([]byte, error) {
	if v.Kind() == row.IsString {
		return append(dst, v.Text()...), nil
	}
	return v.AppendCanonical(dst)
}
