package avro

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// A row fills the slots of the top-level record with typed cells, where an object fills them with JSON.

// Bind implements schema.RowEncoder.
func (e *encoder) Bind(columns []string) bool {
	e.positions = e.positions[:0]
	for _, name := range columns {
		if e.root.field(name) == nil {
			return false
		}
		e.positions = append(e.positions, e.root.positions[name])
	}
	return e.root.isObject()
}

// EncodeRow implements schema.RowEncoder.
func (e *encoder) EncodeRow(dst []byte, row []schema.Cell) ([]byte, bool) {
	return e.EncodeGuidedRow(dst, row, Guide{})
}

// EncodeGuidedRow implements GuidedEncoder.
func (e *encoder) EncodeGuidedRow(dst []byte, row []schema.Cell, g Guide) ([]byte, bool) {
	// The size of the row's JSON is unknown, so the unions get the least budget. If they exhaust it,
	// the budget of that JSON may give another result.
	e.begin(len(dst), 0, g)
	slots := e.pushSlots(e.root)
	for i, position := range e.positions {
		slots[position] = row[i]
	}
	out, err := e.fields(append(dst, e.prefix...), e.root, slots, 1)
	e.popSlots(e.root)
	return out, err == nil && e.retries >= 0
}

// cell appends the value of f. A typed cell is converted to JSON only if f needs a conversion or a
// choice, as a time or an enum does.
func (e *encoder) cell(dst []byte, f *field, c *schema.Cell, depth int) ([]byte, error) {
	if c.Form == schema.JSONForm {
		return e.field(dst, f, c.Text, depth)
	}
	if out, ok := e.typed(dst, f.typ, c); ok {
		return out, nil
	}
	e.text = logical.AppendCell(e.text[:0], c)
	return e.field(dst, f, e.text, depth)
}

// typed appends c, and reports true, if n is the type of its form, with or without null.
func (e *encoder) typed(dst []byte, n *node, c *schema.Cell) ([]byte, bool) {
	if n.kind == kindUnion && !n.isChoice() {
		if i := n.optionalBranch(false); i >= 0 {
			dst, n = appendInt(dst, i), n.branches[i]
		}
	}
	switch {
	case n.logical != logicalNone || len(dst) > e.limit:
	case n.kind == kindString && c.Form == schema.StringForm:
		return appendSized(dst, c.Text), true
	case (n.kind == kindInt || n.kind == kindLong) && logical.IsInt(c, n.bits()):
		return binary.AppendVarint(dst, int64(c.Bits)), true
	case n.kind == kindDouble && c.Form == schema.FloatForm:
		return binary.LittleEndian.AppendUint64(dst, c.Bits), true
	}
	return nil, false
}
