package format

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// Codec decodes and encodes the values of one format. A new format is a constant after Row, a
// Codec, and a line in codecs.
type Codec interface {
	// Name is the name of the format in a pipeline file.
	Name() string
	// Type is the type of a decoded value in expressions.
	Type() row.Type
	// Decode decodes a value that is not a tombstone. The result may share the memory of value.
	Decode(value []byte) (row.Value, error)
	// Append appends the encoding of v, which is not null.
	Append(dst []byte, v row.Value) ([]byte, error)

	// encoder returns the function that converts the values of e's stream to this format. It returns
	// nil if the bytes can stay as they are, and an error if there is no conversion.
	encoder(e *Encoder) (convert, error)
}

// convert returns a value in another format. The result may share the memory of Encoder.buf or
// value.
type convert func(value []byte) ([]byte, error)

// codecs has the codec of each format that a topic may have.
var codecs = [...]Codec{
	Raw:    textCodec{Raw},
	String: textCodec{String},
	Int64:  int64Codec{},
	JSON:   jsonCodec{},
	Row:    nil,
}

// Codec returns the codec of f. It returns nil for Row, whose values are read with a row.Schema.
func (f Format) Codec() Codec { return codecs[f] }

// textCodec is the codec of Raw and String, which decode alike. They differ in encoder: an int64
// keeps its eight bytes as Raw, but becomes digits as String.
type textCodec struct{ format Format }

func (c textCodec) Name() string {
	if c.format == Raw {
		return "raw"
	}
	return "string"
}

func (textCodec) Type() row.Type                                 { return row.String }
func (textCodec) Decode(value []byte) (row.Value, error)         { return row.OfText(value), nil }
func (textCodec) Append(dst []byte, v row.Value) ([]byte, error) { return v.AppendText(dst) }

func (c textCodec) encoder(e *Encoder) (convert, error) {
	switch from := e.shape.Format; {
	case from == Row:
		return e.onlyColumn(c)
	case c.format == Raw, from == Raw, from == String, from == JSON:
		// A raw topic takes any bytes, and the other three formats are taken as text already.
		return nil, nil
	}
	return e.transcode(c), nil
}

type int64Codec struct{}

func (int64Codec) Name() string   { return "int64" }
func (int64Codec) Type() row.Type { return row.Int }

func (int64Codec) Decode(value []byte) (row.Value, error) {
	if _, err := eightBytes(value); err != nil {
		return row.Value{}, err
	}
	return row.OfInt(int64(binary.BigEndian.Uint64(value))), nil
}

func eightBytes(value []byte) ([]byte, error) {
	if len(value) != 8 {
		return nil, fmt.Errorf("the value has %d bytes, an int64 has 8", len(value))
	}
	return value, nil
}

func (int64Codec) Append(dst []byte, v row.Value) ([]byte, error) {
	v, err := v.As(row.Int)
	return binary.BigEndian.AppendUint64(dst, uint64(v.Int())), err
}

func (c int64Codec) encoder(e *Encoder) (convert, error) {
	switch e.shape.Format {
	case Int64:
		return nil, nil
	case Raw:
		return eightBytes, nil
	case String, JSON:
		return e.through(func(value []byte) (row.Value, error) { return row.ParseText(value, row.Int) }, c), nil
	case Row:
		return c.rowEncoder(e)
	}
	return e.transcode(c), nil
}

func (c int64Codec) rowEncoder(e *Encoder) (convert, error) {
	columns := e.shape.Fields.Columns
	switch {
	case len(columns) != 1, columns[0].Type == row.Any:
		return e.onlyColumn(c)
	case columns[0].Type == row.Int: // the fast path of counts: the column's bytes are the int64
		return e.slot, nil
	}
	return nil, fmt.Errorf("field %s is of type %s, but int64 holds an int", columns[0].Name, columns[0].Type)
}

type jsonCodec struct{}

func (jsonCodec) Name() string                                   { return "json" }
func (jsonCodec) Type() row.Type                                 { return row.Any }
func (jsonCodec) Append(dst []byte, v row.Value) ([]byte, error) { return v.AppendJSON(dst) }

// Decode checks that the value is valid JSON, and returns it. Expressions do not call it: they
// validate the value and find their fields in a single scan.
func (jsonCodec) Decode(value []byte) (row.Value, error) {
	if err := lazyjson.Fields(value, nil, nil); err != nil {
		return row.Value{}, err
	}
	return row.FromJSON(lazyjson.Trim(value))
}

func (c jsonCodec) encoder(e *Encoder) (convert, error) {
	switch e.shape.Format {
	case JSON:
		return nil, nil
	case Raw:
		return nil, fmt.Errorf("values of format %s cannot be converted to %s; give the source another format", Raw, JSON)
	case Row:
		e.nameColumns()
		return e.object, nil
	}
	return e.transcode(c), nil
}
