package protobuf

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// A row fills the slots of the top-level message with typed cells, where an object fills them with JSON.

// Bind implements schema.RowEncoder.
func (e *encoder) Bind(columns []string) bool {
	e.positions = e.positions[:0]
	for _, name := range columns {
		i, ok := e.root.byName[name]
		if !ok {
			return false
		}
		e.positions = append(e.positions, i)
	}
	return e.root.shape == recordShape
}

// EncodeRow implements schema.RowEncoder.
func (e *encoder) EncodeRow(dst []byte, row []schema.Cell) ([]byte, bool) {
	slots := e.pushSlots(e.root)
	for i, position := range e.positions {
		slots[position] = row[i]
	}
	out, err := e.fields(dst, e.root, slots, 1)
	e.popSlots(e.root)
	return out, err == nil
}

// cell appends f with a value other than null. A typed cell is converted to JSON only if f needs a
// conversion, as a time or an enum does.
func (e *encoder) cell(dst []byte, f *field, c *schema.Cell, depth int) ([]byte, error) {
	switch {
	case c.Form == schema.JSONForm:
		return e.field(dst, f, c.Text, depth)
	case f.list || f.isMap || !f.hasFormOf(c):
		e.cellText = logical.AppendCell(e.cellText[:0], c)
		return e.field(dst, f, e.cellText, depth)
	}

	out := protowire.AppendTag(dst, f.number, f.wire)
	if c.Form == schema.StringForm {
		return f.withoutDefault(protowire.AppendBytes(out, c.Text), len(dst)), nil
	}
	return f.withoutDefault(f.appendBits(out, c.Bits), len(dst)), nil
}

// hasFormOf reports whether the kind of f holds the value of c as it is.
func (f *field) hasFormOf(c *schema.Cell) bool {
	switch f.kind {
	case protoreflect.StringKind:
		return c.Form == schema.StringForm
	case protoreflect.DoubleKind:
		return c.Form == schema.FloatForm
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return logical.IsInt(c, 32)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return logical.IsInt(c, 64)
	}
	return false
}
