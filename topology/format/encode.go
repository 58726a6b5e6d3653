package format

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// Encoder turns the values of a stream into the format of a topic. It belongs to one goroutine. Tombstones stay
// tombstones.
type Encoder struct {
	shape Shape
	// names are the quoted names of the columns with the punctuation around them, for JSON objects.
	names [][]byte
	// encode converts one value, and may use buf for its result.
	encode convert
	// lenient writes a string for a float that JSON cannot hold.
	lenient bool
	buf     []byte
}

// NewRejectEncoder returns an encoder from rows to JSON that takes every row, as is needed for a
// rejected record. A float that JSON cannot hold becomes the string Infinity, -Infinity or NaN.
func NewRejectEncoder(from Shape) *Encoder {
	e := &Encoder{shape: from, lenient: true}
	e.nameColumns()
	e.encode = e.object
	return e
}

// NewEncoder returns an encoder from values of shape from to format to, or an error that says why there is none. It
// returns nil where the bytes can stay as they are.
func NewEncoder(from Shape, to Format) (*Encoder, error) {
	e := &Encoder{shape: from}
	if to == Row && from.Format == Row {
		return nil, nil
	}
	if to == Row {
		return nil, fmt.Errorf("values of format %s cannot become rows", from.Format)
	}
	var err error
	e.encode, err = to.Codec().encoder(e)
	if e.encode == nil {
		return nil, err
	}
	return e, nil
}

// transcode converts with the codec of the stream's format and the codec to.
func (e *Encoder) transcode(to Codec) convert { return e.through(e.shape.Format.Codec().Decode, to) }

// onlyColumn converts rows of one column to the value of that column.
func (e *Encoder) onlyColumn(to Codec) (convert, error) {
	if n := len(e.shape.Fields.Columns); n != 1 {
		return nil, fmt.Errorf("a row of %d fields cannot be written as %s, only as json", n, to.Name())
	}
	return e.through(func(value []byte) (row.Value, error) { return e.shape.Fields.Get(value, 0) }, to), nil
}

// through converts with decode and the codec to. Null becomes a tombstone, and no other value does.
func (e *Encoder) through(decode func([]byte) (row.Value, error), to Codec) convert {
	return func(value []byte) ([]byte, error) {
		v, err := decode(value)
		if err != nil || v.IsNull() {
			return nil, err
		}
		e.buf, err = to.Append(e.buf[:0], v)
		if len(e.buf) == 0 {
			return []byte{}, err
		}
		return e.buf, err
	}
}

// nameColumns fills e.names with the text before each value of a JSON object: {"a": for the first
// column, and ,"b": for a further one.
func (e *Encoder) nameColumns() {
	for i, c := range e.shape.Fields.Columns {
		lead := byte(',')
		if i == 0 {
			lead = '{'
		}
		e.names = append(e.names, append(lazyjson.AppendQuoted([]byte{lead}, []byte(c.Name)), ':'))
	}
}

// Apply replaces the value of r with its encoding. It drops no record, so keep is false only with
// an error, to which the caller applies the on_error policy.
func (e *Encoder) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return true, nil
	}
	value, err := e.encode(r.Value)
	if err != nil {
		return false, err
	}
	// A result in e.buf would be overwritten by the next record, so it is copied. Any other result
	// is empty, or a part of the record's value.
	if len(value) > 0 && len(e.buf) > 0 && &value[0] == &e.buf[0] {
		value = Copy(b, value)
	}
	r.Value = value
	return true, nil
}

// ObjectColumns returns the columns if e writes rows as JSON objects, and nil otherwise.
func (e *Encoder) ObjectColumns() []row.Column {
	if e.names == nil {
		return nil
	}
	return e.shape.Fields.Columns
}

// Encode returns the encoding of a value that is no tombstone. It is valid until the next call.
func (e *Encoder) Encode(value []byte) ([]byte, error) { return e.encode(value) }

// Copy returns a copy of text that lives as long as the results of b. It is never nil, which would make a tombstone.
func Copy(b *record.Batch, text []byte) []byte {
	if len(text) == 0 {
		return []byte{}
	}
	c := b.Alloc(len(text))
	copy(c, text)
	return c
}

// slot returns the stored bytes of the only column of a row. For an int, those are the format Int64.
func (e *Encoder) slot(value []byte) ([]byte, error) { return e.shape.Fields.Slot(value, 0) }

// object writes a row as a JSON object.
func (e *Encoder) object(value []byte) ([]byte, error) {
	var ok bool
	if e.buf, ok = e.shape.Fields.AppendObject(e.buf[:0], value, e.names); ok {
		return e.buf, nil
	}
	return e.faultyObject(value)
}

// faultyObject writes a row column by column, after the faster AppendObject has failed. Its error
// names the column that cannot be written. If e is lenient, it writes a string for an infinite
// float or NaN instead of failing.
func (e *Encoder) faultyObject(value []byte) ([]byte, error) {
	e.buf = e.buf[:0]
	for i := range e.names {
		v, err := e.shape.Fields.Get(value, i)
		if err != nil {
			return nil, err
		}
		e.buf = append(e.buf, e.names[i]...)
		with, err := v.AppendJSON(e.buf)
		switch {
		case err == nil:
			e.buf = with
		case e.lenient:
			e.buf = append(e.buf, nonFinite(v.Float())...)
		default:
			return nil, columnerror.Wrap(e.shape.Fields.Columns[i].Name, err)
		}
	}
	e.buf = append(e.buf, '}')
	return e.buf, nil
}

// nonFinite returns the JSON string that stands for an infinity or NaN.
func nonFinite(f float64) string {
	switch {
	case f > 0:
		return `"Infinity"`
	case f < 0:
		return `"-Infinity"`
	}
	return `"NaN"`
}

// AppendValue appends one value that is not null as the value of a record of format f. Row has no
// codec, so for that format v is appended as plain text.
func AppendValue(dst []byte, v row.Value, f Format) ([]byte, error) {
	if f == Row {
		return v.AppendText(dst)
	}
	return f.Codec().Append(dst, v)
}

// OfType is the format in which a single value of type t is kept.
func OfType(t row.Type) Format {
	switch t {
	case row.String:
		return String
	case row.Int:
		return Int64
	}
	return JSON
}
