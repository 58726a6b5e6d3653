package dbcolumn

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// Options configure a Converter.
type Options struct {
	// Types has the type of each column. A dot separates the names of nested fields.
	Types    map[string]Type
	Encoding Encoding
	// Unused reports whether a column has no effect on any result. It may be nil. Lenient lists the
	// columns that a later step makes null if they do not fit their type. In both kinds of column,
	// an unreadable value is no error. It is replaced by a string that starts with "unreadable: ".
	Unused  func(column string) bool
	Lenient []string
	// FromMySQL reports whether the current record is known to come from MySQL or MariaDB. It may be nil.
	FromMySQL func() bool
}

// Schema tells a Converter whether the current record came with a schema. Decoding with a schema may
// already have converted some of its values.
type Schema interface {
	HasSchema() bool
	// HasTimes reports whether the schema has turned numbers in the column into the text of times.
	HasTimes(column string) bool
}

// Doubt describes a number in a time or timestamp column that suggests a wrong encoding.time. The
// Converter has read it in Unit, as that setting says. The caller warns the user of it.
type Doubt struct {
	Column string
	Number int64
	Unit   string
}

// String says how the number is read.
func (d Doubt) String() string {
	return fmt.Sprintf("%s: %d is read as %s", d.Column, d.Number, d.Unit)
}

// field is a column, or a member of one.
type field struct {
	Type
	members map[string]*field
	unused  bool // the result of Options.Unused, for a column
}

// put sets the type of a field. The path a.b may name the member b of a, or a column whose name has
// a dot, so put registers both.
func (f *field) put(path string, t Type) {
	f.member(path).Type = t
	if name, rest, nested := strings.Cut(path, "."); nested {
		f.member(name).put(rest, t)
	}
}

func (f *field) member(name string) *field {
	if f.members == nil {
		f.members = map[string]*field{}
	}
	if f.members[name] == nil {
		f.members[name] = new(field)
	}
	return f.members[name]
}

// Converter converts the rows of one source. It belongs to one goroutine.
type Converter struct {
	// Doubt is the last doubtful number that the last call of Row has met, or zero.
	Doubt Doubt

	options Options
	schema  Schema
	// names, columns and spans have an entry for each column that may need a conversion.
	names   []string
	columns []*field
	spans   []lazyjson.Span
	finder  *lazyjson.Finder
	// column names the column that is being converted.
	column string
	// edits, texts and row are scratch memory.
	edits      []edit
	texts, row []byte
}

// edit is the new text of a value in a row.
type edit struct {
	at   lazyjson.Span
	text []byte
}

// NewConverter returns nil if no column can need a conversion. Decimals are left to package envelope.
func NewConverter(o Options, s Schema) *Converter {
	var root field
	for path, t := range o.Types {
		if t.Kind != Decimal {
			root.put(path, t)
		}
	}
	if root.members == nil {
		return nil
	}

	c := &Converter{options: o, schema: s, names: slices.Sorted(maps.Keys(root.members))}
	c.finder, c.spans = lazyjson.NewFinder(c.names), make([]lazyjson.Span, len(c.names))
	for _, name := range c.names {
		root.members[name].unused = o.Unused != nil && o.Unused(name)
		c.columns = append(c.columns, root.members[name])
	}
	return c
}

// Row returns the converted form of a JSON value, which is valid until the next call. It returns nil if
// nothing changes. listed has the members of row, or is nil.
func (c *Converter) Row(row []byte, listed *lazyjson.Listing) ([]byte, error) {
	c.Doubt, c.edits, c.texts = Doubt{}, c.edits[:0], c.texts[:0]
	if err := c.finder.LocateListed(row, listed, c.spans); err != nil {
		return nil, err
	}
	for i, at := range c.spans {
		if err := c.addEdit(i, at.In(row)); err != nil {
			return nil, fmt.Errorf("field %s: %w", c.names[i], err)
		}
	}
	if len(c.edits) == 0 {
		return nil, nil
	}

	slices.SortFunc(c.edits, func(a, b edit) int { return cmp.Compare(a.at.Start, b.at.Start) })
	out, copied := c.row[:0], uint32(0)
	for _, e := range c.edits {
		out = append(append(out, row[copied:e.at.Start]...), e.text...)
		copied = e.at.End
	}
	c.row = append(out, row[copied:]...)
	return c.row, nil
}

// addEdit notes the new text of column i, if it has one. It leaves alone a missing column, a JSON
// number in a column of the kind Number, and Debezium's placeholder for an unchanged large value. An
// unused column raises no Doubt.
func (c *Converter) addEdit(i int, value []byte) error {
	if value == nil || c.columns[i].Kind == Number && logical.IsNumber(value) || envelope.IsPlaceholder(value) {
		return nil
	}

	c.column = c.names[i]
	earlier := c.Doubt
	texts, err := c.appendValue(c.texts, value, c.columns[i])
	if c.columns[i].unused {
		c.Doubt = earlier
	}
	if err != nil {
		if !c.columns[i].unused && !slices.Contains(c.options.Lenient, c.column) {
			return err
		}
		texts = lazyjson.AppendQuoted(c.texts, append([]byte("unreadable: "), value...))
	}

	if text := texts[len(c.texts):]; !bytes.Equal(text, value) {
		c.edits = append(c.edits, edit{c.spans[i], text})
	}
	c.texts = texts
	return nil
}

// Key converts the value of a column for which Encoding.InKey names a conversion.
func (c *Converter) Key(column string, value []byte) ([]byte, error) {
	c.column = column
	return c.appendValue(nil, value, &field{Type: c.options.Types[column]})
}

// appendValue appends the converted form of valid JSON. f may be nil.
func (c *Converter) appendValue(dst, value []byte, f *field) ([]byte, error) {
	switch {
	case f == nil, value[0] == 'n':
		return append(dst, value...), nil
	case value[0] == '[':
		return c.appendArray(dst, value, f)
	case value[0] == '{' && f.members != nil:
		return c.appendObject(dst, value, f)
	}

	switch f.Kind {
	case Number:
		return c.appendNumber(dst, value), nil
	case Bytes:
		return c.appendBytes(dst, value)
	case Date:
		return appendDate(dst, value), nil
	case Time:
		return c.appendTime(dst, value, f.Type)
	case Timestamp:
		return c.appendTimestamp(dst, value, f.Type)
	case Interval, Months:
		return appendInterval(dst, value, f.Kind)
	}
	return append(dst, value...), nil
}

func (c *Converter) appendArray(dst, array []byte, f *field) ([]byte, error) {
	dst = append(dst, '[')
	err := lazyjson.Elements(array, func(element []byte) (err error) {
		dst, err = c.appendValue(dst, element, f)
		dst = append(dst, ',')
		return err
	})
	return logical.CloseWith(dst, ']'), err
}

func (c *Converter) appendObject(dst, object []byte, f *field) ([]byte, error) {
	dst = append(dst, '{')
	err := lazyjson.Members(object, func(name, value []byte) (err error) {
		dst = append(lazyjson.AppendQuoted(dst, name), ':')
		dst, err = c.appendValue(dst, value, f.members[string(name)])
		dst = append(dst, ',')
		return err
	})
	return logical.CloseWith(dst, '}'), err
}

// appendNumber converts a column that is declared as a number. Debezium's object of scale and value
// becomes a plain number. If a schema has turned the number into the text of a time, that is
// undone.
func (c *Converter) appendNumber(dst, value []byte) []byte {
	if value[0] == '{' {
		if out, err := envelope.AppendVariableScale(dst, value); err == nil {
			return out
		}
	}
	if value[0] == '"' && (c.options.Encoding.Time == bySchema || c.schema.HasTimes(c.column)) {
		return appendCount(dst, value)
	}
	return append(dst, value...)
}

// appendBytes converts hexadecimal or URL-safe base64 to standard base64. With any other
// binary.handling.mode, it copies the value.
func (c *Converter) appendBytes(dst, value []byte) ([]byte, error) {
	mode, decode := c.options.Encoding.Binary, hex.AppendDecode
	if mode == urlSafe {
		decode = base64.URLEncoding.AppendDecode
	} else if mode != hexText {
		return append(dst, value...), nil
	}

	data, err := decode(nil, bytes.Trim(value, `"`))
	if err != nil {
		return dst, fmt.Errorf("%s is not %s; set encoding.binary (in SQL, 'weir.encoding.binary') "+
			"to the connector's binary.handling.mode", logical.Show(value), mode)
	}
	return logical.AppendBytes(dst, data), nil
}
