// Package packed stores rows in a compact form, and turns them back into rows or JSON. An ordinary
// row (package row) has a slot of fixed size for each column, followed by a tail with its texts. A
// packed row has neither slots nor column names.
//
// Each column begins with a uvarint. Its lowest two bits tell how the value is encoded (nullKind and
// the constants after it), and its other bits give the number of bytes that follow.
package packed

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// The kinds of columns.
const (
	nullKind = iota
	// intKind is followed by a varint.
	intKind
	// plainKind is followed by a string in which no encoder escapes anything.
	plainKind
	// jsonKind is followed by any other value, as JSON without space.
	jsonKind

	kindBits = 2
)

var errCorrupt = errors.New("a packed row in the state is corrupt")

// Codec packs the rows of one schema, which has at least one column. It belongs to one goroutine.
type Codec struct {
	schema row.Schema
	// read has the indexes of the columns that something downstream reads; see row.Column.Unread.
	read []int
	// members are in the order in which they are written.
	members []member
	// normalizer is nil if values are written as a sink writes them.
	normalizer *typed.Normalizer
	// These are scratch memory.
	values    []row.Value
	columns   []column
	text      []byte
	compacted bytes.Buffer
}

// member is a column in a JSON object.
type member struct {
	index int
	// lead is the text before the value.
	lead []byte
}

// column locates a value in a packed row.
type column struct{ kind, start, end int }

// NewCodec returns the codec of a schema. If normalized is true, AppendJSON writes an object as it
// would appear inside the result of an expression: with sorted members, and with its values written
// by typed.Normalizer.
func NewCodec(schema row.Schema, normalized bool) *Codec {
	c := &Codec{schema: schema, columns: make([]column, len(schema.Columns))}
	c.values = make([]row.Value, len(schema.Columns))
	for i := range schema.Columns {
		c.members = append(c.members, member{index: i})
		if !schema.Columns[i].Unread {
			c.read = append(c.read, i)
		}
	}

	name := func(m member) string { return schema.Columns[m.index].Name }
	if normalized {
		c.normalizer = new(typed.Normalizer)
		slices.SortFunc(c.members, func(a, b member) int { return cmp.Compare(name(a), name(b)) })
	}

	for i, m := range c.members {
		lead, _ := c.appendValue([]byte{','}, lazyjson.AppendQuoted(nil, []byte(name(m)))) // a string cannot fail
		c.members[i].lead = append(lead, ':')
	}
	c.members[0].lead[0] = '{'
	return c
}

// FixedSize returns the bytes that Unpack writes before the texts of a row.
func (c *Codec) FixedSize() int { return c.schema.FixedSize() }

// Pack appends the packed form of a row whose numbers are finite.
func (c *Codec) Pack(dst, value []byte) (_ []byte, err error) {
	if len(value) < c.FixedSize() {
		return nil, errCorrupt
	}

	slots, tail := rowlayout.Cut(value, len(c.columns))
	// A string is plain if it needs no JSON escape and has no markup (&, < or >), which the
	// normalizer escapes. One check of the whole tail usually settles that for all strings. The
	// common cases below read the slots directly, and packColumn handles the rest.
	hasMarkup := typed.HasMarkup(tail)
	allPlain := !hasMarkup && lazyjson.IsPlain(tail)
	for i := 0; i < len(c.columns) && err == nil; i++ {
		t, bits := c.schema.Columns[i].Type, rowlayout.Bits(slots, i)
		start, end := rowlayout.Text(bits)
		switch inTail := end <= uint64(len(tail)); {
		case rowlayout.IsNull(value, i):
			dst = append(dst, nullKind)
		case t == row.Int:
			dst = appendInt(dst, int64(bits))
		case t == row.String && inTail && (allPlain || !hasMarkup && lazyjson.IsPlain(tail[start:end])):
			dst = appendColumn(dst, plainKind, tail[start:end])
		case t == row.Decimal && inTail:
			dst = appendColumn(dst, jsonKind, tail[start:end])
		default:
			dst, err = c.packColumn(dst, value, i)
		}
	}
	return dst, err
}

// packColumn appends column i of a row, which may have any value.
func (c *Codec) packColumn(dst, value []byte, i int) ([]byte, error) {
	v, err := c.schema.Get(value, i)
	switch kind := v.Kind(); {
	case err != nil:
		return nil, err
	case kind == row.Null:
		return append(dst, nullKind), nil
	case kind == row.IsInt:
		return appendInt(dst, v.Int()), nil
	case kind == row.IsString && lazyjson.IsPlain(v.Text()) && !typed.HasMarkup(v.Text()):
		return appendColumn(dst, plainKind, v.Text()), nil
	}

	text, err := c.compact(v)
	return appendColumn(dst, jsonKind, text), err
}

// appendInt appends an integer column. A varint has at most ten bytes, so the uvarint before it
// fits into one byte.
func appendInt(dst []byte, n int64) []byte {
	head := len(dst)
	dst = binary.AppendVarint(append(dst, 0), n)
	dst[head] = byte(len(dst)-head-1)<<kindBits | intKind
	return dst
}

// Restores reports whether packing and then unpacking a row is certain to give exactly the same
// bytes. A caller that needs the unpacked form can then use the row as it is. The numbers of the row
// must be finite.
//
// Equal values can have different bytes, and Unpack writes only one form of them. So the row must
// have that form already: its texts are valid UTF-8 and follow each other without gaps, the slot of
// a null is zero, and no float is a negative zero. The result is also false if the schema has an
// unread column, which Unpack sets to null, or if a column of the type any is not null.
func (c *Codec) Restores(value []byte) bool {
	if len(c.read) < len(c.columns) || len(value) < c.FixedSize() {
		return false
	}

	const negativeZero = 1 << 63
	slots, tail := rowlayout.Cut(value, len(c.columns))
	ok, end := utf8.Valid(tail), uint64(0)
	for i := 0; ok && i < len(c.columns); i++ {
		switch t, bits := c.schema.Columns[i].Type, rowlayout.Bits(slots, i); {
		case rowlayout.IsNull(value, i):
			ok = bits == 0
		case t == row.String, t == row.Decimal:
			start, next := rowlayout.Text(bits)
			// The text must begin where the previous one ended, and not inside a character.
			ok = start == end && (end >= uint64(len(tail)) || utf8.RuneStart(tail[end]))
			end = next
		default:
			ok = t == row.Int || t == row.Bool && bits <= 1 || t == row.Float && bits != negativeZero
		}
	}
	return ok && end == uint64(len(tail))
}

func appendColumn(dst []byte, kind uint64, data []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(data))<<kindBits|kind), data...)
}

// compact returns v as JSON without space. The result is valid until the next call.
func (c *Codec) compact(v row.Value) (_ []byte, err error) {
	if v.Kind() == row.IsJSON && bytes.ContainsAny(v.Text(), " \t\r\n") {
		c.compacted.Reset()
		err = json.Compact(&c.compacted, v.Text())
		return c.compacted.Bytes(), err
	}

	c.text, err = v.AppendJSON(c.text[:0])
	return c.text, err
}

// Unpack appends a packed row in the layout of its schema, with null for each unread column.
func (c *Codec) Unpack(dst, packed []byte) (_ []byte, err error) {
	if !c.locate(packed) {
		return nil, errCorrupt
	}

	for _, i := range c.read {
		at := c.columns[i]
		switch data := packed[at.start:at.end]; at.kind {
		case nullKind:
			c.values[i] = row.Value{}
		case intKind:
			n, _ := binary.Varint(data)
			c.values[i] = row.OfInt(n)
		case plainKind:
			c.values[i] = row.OfText(data)
		default:
			if c.values[i], err = valueOf(data, c.schema.Columns[i].Type); err != nil {
				return nil, err
			}
		}
	}
	return c.schema.Append(dst, c.values)
}

// AppendJSON appends a packed row as an object. It may overwrite the spare capacity of dst.
func (c *Codec) AppendJSON(dst, packed []byte) (_ []byte, err error) {
	if !c.locate(packed) {
		return nil, errCorrupt
	}

	for _, m := range c.members {
		at := c.columns[m.index]
		data := packed[at.start:at.end]
		dst = typed.AppendShort(dst, m.lead)

		switch at.kind {
		case nullKind:
			dst = append(dst, "null"...)
		case intKind:
			n, _ := binary.Varint(data)
			dst = digits.Append(dst, n)
		case plainKind:
			dst = append(append(append(dst, '"'), data...), '"')
		default:
			if dst, err = c.appendValue(dst, data); err != nil {
				return nil, err
			}
		}
	}
	return append(dst, '}'), nil
}

// appendValue appends the JSON text of a value, normalized if the codec asks for that. An empty
// text or a lone quote can only come from corrupt state.
func (c *Codec) appendValue(dst, text []byte) ([]byte, error) {
	switch {
	case len(text) == 0, text[0] == '"' && len(text) == 1:
		return nil, errCorrupt
	case c.normalizer == nil:
		return append(dst, text...), nil
	}
	return c.normalizer.Append(dst, text)
}

// locate sets c.columns to the positions of the values in a packed row. It reports whether the row
// has exactly the columns of the schema, with no bytes missing or left over.
func (c *Codec) locate(packed []byte) bool {
	at, columns := 0, c.columns
	for i := range columns {
		if at >= len(packed) {
			return false
		}
		head, n := uint64(packed[at]), 1
		// The uvarint has several bytes, which is rare.
		if head >= 0x80 {
			head, n = binary.Uvarint(packed[at:])
		}
		if n <= 0 || head>>kindBits > uint64(len(packed)-at-n) {
			return false
		}

		start := at + n
		at = start + int(head>>kindBits)
		columns[i] = column{kind: int(head & (1<<kindBits - 1)), start: start, end: at}
	}
	return at == len(packed)
}

// Differ reports whether two packed rows differ in any column i for which compared[i] is true. It
// also reports true if either row is truncated.
func Differ(a, b []byte, compared []bool) bool {
	for _, counts := range compared {
		m, n := columnSize(a), columnSize(b)
		if m == 0 || n == 0 || counts && !bytes.Equal(a[:m], b[:n]) {
			return true
		}
		a, b = a[m:], b[n:]
	}
	return false
}

// columnSize returns the bytes of the first column with its uvarint, or 0 if it is cut short.
func columnSize(packed []byte) int {
	head, n := binary.Uvarint(packed)
	if n <= 0 || head>>kindBits > uint64(len(packed)-n) {
		return 0
	}
	return n + int(head>>kindBits)
}
