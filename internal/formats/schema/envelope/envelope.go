// Package envelope takes rows out of the envelopes of Kafka Connect and Debezium. It works on JSON,
// which is either the output of Connect's JsonConverter or a value that a format has decoded.
// Decimals, dates and times get the JSON forms of schema.Kind, so a row is the same in both cases.
//
// A converter (convert.go) rewrites those values. It is compiled from the schema inside a record,
// or else from the Options. The placeholder is the value that Debezium writes for a large column
// that an update has left unchanged (placeholder.go).
package envelope

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// The kinds of envelopes, by their names in a pipeline file.
const (
	// Connect is the object of schema and payload that JsonConverter writes.
	Connect = "connect"
	// Debezium is a change event, with or without the envelope of Connect around it.
	Debezium = "debezium"
	// Flattened is a row of Debezium's ExtractNewRecordState, with or without the envelope of Connect.
	Flattened = "flattened"
)

// Kinds lists the kinds of envelopes.
func Kinds() []string { return []string{Connect, Debezium, Flattened} }

// Action tells what to do with a record.
type Action uint8

// The actions.
const (
	// Keep passes the record on with the unwrapped value.
	Keep Action = iota
	// Tombstone passes the record on with a null value.
	Tombstone
	// Skip drops the record, which says nothing about a row.
	Skip
)

// Options configure an Unwrapper.
type Options struct {
	// Decimals gives the scale of each field that holds a decimal in base64. A dot separates the
	// names of nested fields. A record with a schema in its envelope uses that schema instead.
	Decimals map[string]int
	// Declared lists the fields that a source of format json declares as decimals. In a record
	// without a schema, Debezium's object of scale and value becomes a number. A string is the text
	// of a number, unless Decimals gives a scale.
	Declared []string
	// Ambiguous is called with the path of a field in Declared if its digits, such as "1234", are
	// also the base64 of another number. It may be nil.
	Ambiguous func(path string)
	// Lenient lists the decimal fields whose value is copied if it is neither a decimal nor base64.
	Lenient []string
	// Unused reports whether a column has no effect on any result. Such a column causes no error.
	// Unused may be nil.
	Unused func(column string) bool
	// Stored reports whether the source's table stores a column, and so can replace Debezium's
	// placeholder by the previous value. The placeholder is an error in a column that is used and
	// not stored. Stored may be nil.
	Stored func(column string) bool
	// Described receives the type of the time fields whenever the schema inside the values changes.
	// It may be nil.
	Described func(times *schema.Type)
}

// Unwrapper unwraps the keys and values of one source. It belongs to one goroutine.
type Unwrapper struct {
	kind    string
	options Options
	// unused caches the results of Options.Unused.
	unused map[string]bool
	// described is the converter that Options.Described was last called for.
	described *converter
	// configured converts the rows and keys that have no schema.
	configured   *converter
	keys, values connectReader
	event        Event
	// unchanged lists the columns with a placeholder in the last value.
	unchanged []string
}

// New returns an Unwrapper for one of Kinds.
func New(kind string, o Options) (*Unwrapper, error) {
	if !slices.Contains(Kinds(), kind) {
		return nil, fmt.Errorf("unknown envelope %q: use %s", kind, strings.Join(Kinds(), " or "))
	}
	configured, err := configuredConverter(o)
	if err != nil {
		return nil, err
	}
	u := &Unwrapper{
		kind: kind, options: o, unused: map[string]bool{}, configured: configured,
		keys: newConnectReader(true), values: newConnectReader(false),
	}
	if kind == Debezium {
		u.values.listEventRows()
	}
	return u, nil
}

// Value validates a value that is not a tombstone. It appends the row to dst if the action is Keep,
// and returns dst unchanged otherwise. Any error is the fault of the record.
func (u *Unwrapper) Value(dst, value []byte) (out []byte, what Action, err error) {
	u.event, u.unchanged = Event{}, u.unchanged[:0]
	c, err := u.values.read(value)
	switch {
	case err != nil:
		return dst, Skip, err
	case !c.wrapped && u.kind == Connect:
		return dst, Skip, errors.New("the value is not an object of schema and payload: " +
			"remove envelope: connect, or set value.converter.schemas.enable=true in the connector")
	case isNull(c.payload):
		return dst, Tombstone, nil
	case u.kind == Debezium:
		c.payload, what, err = u.event.read(c.payload, &u.values.members)
		if what == Skip {
			return dst, what, err
		}
		c.converter = c.converter.field("after")
	}
	if !c.hasSchema {
		c.converter = u.configured
	} else if c.converter != u.described && u.options.Described != nil {
		u.described = c.converter
		u.options.Described(c.converter.timeFields())
	}

	u.event.converter, u.event.reader = c.converter, &u.values
	u.values.schema = RowSchema{c.hasSchema, c.converter}
	if what == Tombstone {
		return dst, Tombstone, nil
	}
	if out, err = u.appendRow(dst, c.payload, c.converter); err != nil {
		return dst, Skip, err
	}
	return out, Keep, nil
}

// appendRow appends a row with converted values, by the fast path if possible. c may be nil. A
// payload that is no object, or whose schema is no struct, is converted as a single value.
func (u *Unwrapper) appendRow(dst, row []byte, c *converter) ([]byte, error) {
	if row[0] != '{' || c != nil && c.kind != convertStruct {
		return c.convert(dst, row)
	}
	if out, listed := u.values.row.copy(dst, row, c); listed != nil {
		u.event.columns = listed
		return out, nil
	}
	return u.rebuildRow(dst, row, c)
}

// rebuildRow appends an object with converted values and without whitespace between its members.
func (u *Unwrapper) rebuildRow(dst, row []byte, c *converter) ([]byte, error) {
	dst = append(dst, '{')
	err := lazyjson.Members(row, func(name, value []byte) (err error) {
		dst, err = u.appendColumn(dst, name, value, c)
		return err
	})
	return logical.CloseWith(dst, '}'), err
}

// appendColumn appends a member of a row, and a comma. Two kinds of value are copied without
// conversion: an allowed placeholder, and a value that fails to convert in an unused column.
func (u *Unwrapper) appendColumn(dst, name, value []byte, c *converter) ([]byte, error) {
	if u.kind != Connect && IsPlaceholder(value) {
		if err := u.noteUnchanged(name); err != nil {
			return dst, err
		}
	} else if out, err := c.member(dst, name, value); err == nil || !u.isUnused(name) {
		return out, err
	}

	dst = append(lazyjson.AppendQuoted(dst, name), ':')
	return append(append(dst, value...), ','), nil
}

// Key appends the JSON of a key to dst, without the envelope of Connect if it has one. A connector
// has its own converter for keys, so a key that is not JSON is appended unchanged.
func (u *Unwrapper) Key(dst, key []byte) ([]byte, error) {
	if bytes.IndexByte(key, '{') < 0 {
		return append(dst, key...), nil
	}

	c, err := u.keys.read(key)
	if err != nil {
		if syntax := (*lazyjson.SyntaxError)(nil); errors.As(err, &syntax) {
			return append(dst, key...), nil
		}
		return dst, err
	}
	switch {
	case !c.wrapped && c.payload[0] != '{':
		return append(dst, key...), nil
	case !c.hasSchema:
		c.converter = u.configured
	}
	u.keys.schema = RowSchema{c.hasSchema, c.converter}
	if c.converter != nil {
		if out, listed := u.keys.row.copy(dst, c.payload, c.converter); listed != nil {
			return out, nil
		}
	}
	out, err := c.converter.convert(dst, c.payload)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// Fields lists the top-level fields of an envelope that Value needs. A decoder can skip the others,
// unless the caller wants the members "before" or "source" of an Event.
func Fields(kind string) []string {
	if kind == Connect {
		return []string{"schema", "payload"}
	}
	return []string{"op", "after", "ts_ms"}
}

// Type returns the type of the rows in envelopes of type t. If t is nil or Any, so is the result.
func Type(kind string, t *schema.Type) (*schema.Type, error) {
	if t == nil || t.Kind == schema.Any {
		return t, nil
	}
	row := t.Field("after")
	switch {
	case kind == Connect:
		row = t.Field("payload")
		if row == nil || t.Field("schema") == nil {
			return nil, errors.New("the schema has no fields schema and payload: only Connect's JsonConverter writes them, " +
				"so remove envelope: connect")
		}
	case row == nil || t.Field("op") == nil:
		return nil, errNoEvent
	case row.Kind != schema.Record && row.Kind != schema.Any:
		return nil, errNoRow
	}
	// A null row becomes a tombstone or an error, so the rows that are passed on are never null.
	required := *row
	required.Nullable = false
	return &required, nil
}

// isNull reports whether a valid JSON value is null or absent.
func isNull(value []byte) bool { return len(value) == 0 || value[0] == 'n' }
