package envelope

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// conversion is the kind of a converter. The zero value is that of a struct.
type conversion uint8

const (
	convertStruct conversion = iota
	convertArray
	convertMap
	convertTime
	// convertZoned is for Debezium's ZonedTimestamp, a text with an offset, which is converted to UTC.
	convertZoned
	// convertDecimal is for a decimal whose scale is known.
	convertDecimal
	// convertUnscaled is for a decimal whose scale neither a schema nor the options give. The value
	// must show the scale itself, as 12.50 or an object of scale and value does.
	convertUnscaled
)

// converter rewrites the logical types within a value. A nil converter copies the value.
type converter struct {
	kind  conversion
	time  schema.Kind // Date, Time or Timestamp, for convertTime
	scale int         // the digits after the point of a decimal or of a second
	// Debezium writes PostgreSQL's infinite dates and timestamps as special numbers, which normally
	// become "infinity" or "-infinity". finite converts them like any other number. It is set for
	// keys, whose text must never change because state is stored under it.
	finite bool
	// guessed marks a struct that was inferred from a configured path such as a.b. The dot may also
	// be part of a column's name, so a value that is no object is copied.
	guessed bool
	// lenient marks a decimal of Options.Lenient, whose invalid values are copied and do not fail.
	// Base64 that cannot be converted still fails; see appendDecimalOrCopy.
	lenient bool
	// ambiguous calls Options.Ambiguous. It may be nil.
	ambiguous func()
	// fields has only the fields that need a conversion.
	fields map[string]*converter
	// element converts the elements of an array or the values of a map, and key the keys of a map.
	key, element *converter
}

func (c *converter) field(name string) *converter {
	if c == nil {
		return nil
	}
	return c.fields[name]
}

// convert appends the converted form of value, which is valid JSON.
func (c *converter) convert(dst, value []byte) ([]byte, error) {
	switch {
	case c == nil || isNull(value):
		return append(dst, value...), nil
	case c.kind == convertTime:
		return c.appendTime(dst, value)
	case c.kind == convertZoned:
		return logical.AppendZoned(dst, value), nil
	case value[0] == '[':
		return c.array(dst, value)
	case c.lenient:
		return c.appendDecimalOrCopy(dst, value)
	case c.kind == convertDecimal || c.kind == convertUnscaled:
		return c.appendDecimal(dst, value)
	case value[0] != '{' && c.guessed:
		return append(dst, value...), nil
	case value[0] != '{' || c.kind == convertArray:
		return dst, fmt.Errorf("%s does not fit the schema", logical.Show(value))
	}
	dst = append(dst, '{')
	err := lazyjson.Members(value, func(name, member []byte) (err error) {
		dst, err = c.member(dst, name, member)
		return err
	})
	return logical.CloseWith(dst, '}'), err
}

// member appends a member of a struct or a map, and a comma.
func (c *converter) member(dst, name, value []byte) ([]byte, error) {
	var inner *converter
	if c != nil {
		inner = c.element
		if c.kind == convertStruct {
			inner = c.fields[string(name)]
		}
	}
	dst, err := inner.convert(append(lazyjson.AppendQuoted(dst, name), ':'), value)
	if err != nil {
		return dst, within(string(name), err)
	}
	return append(dst, ','), nil
}

// array converts each element of a JSON array. Options name a field without saying whether it is an
// array. So if c is the converter of a struct or a decimal, c itself converts each element.
func (c *converter) array(dst, value []byte) ([]byte, error) {
	dst = append(dst, '[')
	err := lazyjson.Elements(value, func(element []byte) (err error) {
		switch c.kind {
		case convertArray:
			dst, err = c.element.convert(dst, element)
		case convertMap:
			dst, err = c.pair(dst, element)
		default:
			dst, err = c.convert(dst, element)
		}
		dst = append(dst, ',')
		return err
	})
	return logical.CloseWith(dst, ']'), err
}

// pair converts an entry of a map whose keys are not strings. Connect writes it as [key, value].
func (c *converter) pair(dst, entry []byte) ([]byte, error) {
	if entry[0] != '[' {
		return dst, logical.Mismatch("an array of a key and a value", entry)
	}
	dst, next := append(dst, '['), c.key
	err := lazyjson.Elements(entry, func(element []byte) (err error) {
		dst, err = next.convert(dst, element)
		dst, next = append(dst, ','), c.element
		return err
	})
	return logical.CloseWith(dst, ']'), err
}

// appendTime appends a date, a time or a timestamp in the JSON form of its schema.Kind. Connect
// writes these as numbers.
func (c *converter) appendTime(dst, value []byte) ([]byte, error) {
	if c.time == schema.Date {
		days, err := logical.ParseDate(value)
		if c.finite {
			return logical.AppendDate(dst, days), err
		}
		return logical.AppendDateOrInfinity(dst, days), err
	}
	if c.time == schema.Time {
		count, err := logical.ParseTime(value, c.scale)
		return logical.AppendTime(dst, count, c.scale), err
	}
	count, err := logical.ParseTimestamp(value, c.scale)
	if c.finite {
		return logical.AppendTimestamp(dst, count, c.scale), err
	}
	return logical.AppendConnectTimestamp(dst, count, c.scale), err
}

// timeFields returns a type that has only the fields of c that are or contain times.
func (c *converter) timeFields() *schema.Type {
	switch {
	case c == nil:
		return &schema.Type{}
	case c.kind == convertTime:
		return &schema.Type{Kind: c.time, Scale: c.scale}
	case c.kind == convertZoned:
		return &schema.Type{Kind: schema.String, Zoned: true}
	}
	t := &schema.Type{}
	for _, name := range slices.Sorted(maps.Keys(c.fields)) {
		if inner := c.fields[name].timeFields(); inner.Kind != schema.Any {
			t.Kind, t.Fields = schema.Record, append(t.Fields, schema.Field{Name: name, Type: inner})
		}
	}
	return t
}

// fieldError is an error within the field at path.
type fieldError struct {
	path string
	err  error
}

func (e *fieldError) Error() string { return "field " + e.path + ": " + e.err.Error() }

func (e *fieldError) Unwrap() error { return e.err }

func within(name string, err error) error {
	if inner := (*fieldError)(nil); errors.As(err, &inner) {
		return &fieldError{name + "." + inner.path, inner.err}
	}
	return &fieldError{name, err}
}
