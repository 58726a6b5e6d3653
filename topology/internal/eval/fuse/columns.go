package fuse

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Within a fused run, the row that a map produces is never encoded. Each of its columns stays in a
// register, from which the next step reads it. This file makes such a column behave as if it had
// been written to a row and read back, and encodes the row that leaves the run.

// column is a column of a row that exists only in registers.
type column struct {
	value *typed.Register
	// unparsed is true if value may hold JSON text that must be parsed before a later step reads it.
	unparsed bool
}

// store compiles the conversion of the register x to a column of type t. The instruction fails for
// the values that row.Schema.Append would refuse for such a column.
func store(b *typed.Builder, x *typed.Register, t row.Type) column {
	switch {
	case t == row.Any:
		return column{storeAny(b, x), true}
	case x == nil || x.Type == t:
		return column{value: x}
	}
	return column{value: b.Emit("store "+t.String(), func(out *typed.Register) typed.Instruction {
		out.Type = t
		return func() bool { return out.Set(x.Value.As(t)) }
	}, x)}
}

// storeAny compiles the write to a column of type Any. It turns floats and decimals into their JSON
// text, as writing a row does. A later step parses that text, and may get a value of another kind.
// A string that is not valid UTF-8 takes the general path.
func storeAny(b *typed.Builder, x *typed.Register) *typed.Register {
	return b.Emit("store any", func(out *typed.Register) typed.Instruction {
		var text []byte
		return func() (ok bool) {
			out.Value, out.JSON = x.Value, x.JSON
			switch x.Value.Kind() {
			case row.IsString:
				return x.JSON != nil || utf8.Valid(x.Value.Text())
			case row.IsFloat, row.IsDecimal:
				text, _ = x.AppendJSON(text[:0]) // after an error it is empty, which Verbatim refuses
				out.Value, ok = row.Verbatim(text)
				return ok
			}
			return true
		}
	}, x)
}

// read returns the register with the value that row.Schema.Get would return for the column. A step
// that reads the column needs the parsed value, so a register cannot stay lazy.
func (c column) read(b *typed.Builder) *typed.Register {
	if !c.unparsed {
		c.value.Lazy = false
		return c.value
	}
	return b.Pure("parse", func(out *typed.Register) typed.Instruction {
		return func() bool {
			out.Value, out.JSON = c.value.Value, c.value.JSON
			if kind := out.Value.Kind(); kind != row.IsJSON && kind != row.IsDecimal {
				return true
			}

			ok := out.Set(row.FromJSON(c.value.Value.Text()))
			if out.Value.Kind() == row.IsFloat { // a later conversion to a decimal needs the exact digits
				out.JSON = c.value.Value.Text()
			}
			return ok
		}
	}, c.value)
}

// input lets a step downstream of the run's first map read its columns from the registers.
type input struct {
	run  *Run
	step int
}

// Read implements typed.Input. It resolves a name as expression.Scope does. The record's key can be
// read under the name of the field that it was set from (scalar.NamedKey), unless the row has a
// column of that name. Of the record's attributes, Read provides the key, the timestamps and
// tombstone. It returns nil for anything else.
func (in *input) Read(b *typed.Builder, c scalar.Column) *typed.Register {
	i, r := in.run.schema.Index(c.Name()), in.run
	var attribute string
	if c.Kind == scalar.Attribute {
		attribute = strings.TrimPrefix(c.Name(), typed.RecordPrefix)
	}
	var read func(out *typed.Register) bool
	switch {
	case i >= 0 && (c.Kind == scalar.Field || c.Kind == scalar.NamedKey):
		return r.columns[i].read(b)
	case attribute == "tombstone": // a tombstone takes the general path
		return b.Constant(row.OfBool(false))
	case c.Kind == scalar.NamedKey, attribute == "key":
		read = func(out *typed.Register) bool {
			if r.record.Key == nil {
				return out.Set(row.Value{}, nil)
			}
			return out.Set(row.ParseText(r.record.Key, c.Type))
		}
	case attribute == "timestamp":
		read = func(out *typed.Register) bool { return out.Set(row.OfInt(r.record.Visible()), nil) }
	case attribute == typed.KafkaTime:
		read = func(out *typed.Register) bool { return out.Set(row.OfInt(r.record.KafkaTime()), nil) }
	default:
		return nil
	}
	return b.Emit(fmt.Sprint("step ", in.step, " reads ", c.Name()), func(out *typed.Register) typed.Instruction {
		return func() bool { return read(out) }
	})
}

// writer encodes the last row of a run. Its results are valid until the next call.
type writer struct {
	schema  row.Schema
	columns []column
	// registers has the value of each column.
	registers []*typed.Register
	// sparse is nil unless some columns are pruned, and so always null. It then has the indexes of
	// the columns that are not.
	sparse []int
	// names has the JSON text before the value of each column, such as {"id": or ,"name":.
	names  [][]byte
	values []row.Value
	buf    []byte
}

func newWriter(schema row.Schema, columns []column) writer {
	w, lead := writer{schema: schema, columns: columns, values: make([]row.Value, len(columns))}, byte('{')
	for i, c := range schema.Columns {
		w.registers = append(w.registers, columns[i].value)
		name := append(make([]byte, 0, typed.ShortText), lead)
		w.names, lead = append(w.names, append(lazyjson.AppendQuoted(name, []byte(c.Name)), ':')), ','
		if !c.Unread {
			w.sparse = append(w.sparse, i)
		}
	}
	if len(w.sparse) == len(columns) {
		w.sparse = nil
	}
	return w
}

// row encodes the columns with row.Schema.Append. It is the slower fallback for typed.Row.
func (w *writer) row() (_ []byte, err error) {
	for i, c := range w.columns {
		v := c.value.Value
		if v.Kind() == row.IsDecimal && w.schema.Columns[i].Type == row.Int {
			v, _ = row.View(v.Text(), row.Int) // a lazy register holds an int as a decimal
		}
		w.values[i] = v
	}
	w.buf, err = w.schema.Append(w.buf[:0], w.values)
	return w.buf, err
}

// object gives the bytes that format.Encoder gives for the row.
func (w *writer) object() (_ []byte, err error) {
	text := w.buf[:0]
	for i, c := range w.columns {
		text = typed.AppendShort(text, w.names[i])
		if c.value.JSON != nil {
			text = typed.AppendShort(text, c.value.JSON)
		} else if text, err = c.value.AppendJSON(text); err != nil {
			return nil, err
		}
	}
	w.buf = append(text, '}')
	return w.buf, nil
}
