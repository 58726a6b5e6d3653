package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

var (
	errRequired     = errors.New("the schema requires it, but the value has none")
	errUnknownField = errors.New("the schema has no such field; drop it, or add it to the schema")
)

// encoder turns JSON and rows into the binary encoding by walking the nodes of the schema.
type encoder struct {
	root *node
	// isKey is true if the payloads are the keys of records.
	isKey bool
	// prefix is set if root is one branch of a top-level union, chosen by message.Named. It is the
	// encoded index of that branch, with which each payload must begin.
	prefix []byte
	// slots is a stack with the value of each field of the records that are being encoded. JSON may
	// have its members in any order, so they are first sorted into the order of the schema.
	slots []schema.Cell
	// positions has the index of the field for each column of a row, and text is scratch memory for the
	// JSON of one of its cells; see row.go.
	positions []int
	text      []byte
	// limit is the greatest length of the output.
	limit int
	// A union tries one branch after another, and reads its JSON value again for each. retries is
	// the number of bytes that may still be read again in this way; see retryFactor.
	retries int
	// guide has the trace of the part that is being encoded, and lenient applies to that part; see
	// branch.go.
	guide   Guide
	lenient leniency
}

// NewEncoder implements schema.Message.
func (m *message) NewEncoder() (schema.Encoder, error) {
	e := &encoder{root: m.selected, isKey: m.view.IsKey}
	if m.selected != m.root {
		e.prefix = appendInt(nil, slices.Index(m.root.branches, m.selected))
	}
	return e, nil
}

// Encode implements schema.Encoder.
func (e *encoder) Encode(dst, value []byte) ([]byte, error) {
	return e.EncodeGuided(dst, value, Guide{})
}

// EncodeGuided implements GuidedEncoder.
func (e *encoder) EncodeGuided(dst, value []byte, g Guide) ([]byte, error) {
	e.begin(len(dst), len(value), g)
	value = lazyjson.Trim(value)
	if len(value) == 0 {
		return dst, logical.Mismatch("JSON", value)
	}
	out, err := e.value(append(dst, e.prefix...), e.root, value, 0)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// begin prepares e for a payload that starts at the offset start, and whose JSON has the given size.
func (e *encoder) begin(start, size int, g Guide) {
	e.guide, e.lenient = g, leniency{unquotes: g.IsPadded}
	e.limit, e.retries = start+schema.MaxDecodedBytes, minRetryBytes+retryFactor*size
}

// value appends one value. depth is the number of values that enclose it.
func (e *encoder) value(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	switch {
	case len(dst) > e.limit:
		return dst, errTooLarge
	case n.logical != logicalNone:
		return e.annotated(dst, n, value)
	case n.kind < kindArray: // a primitive, a fixed or an enum
		return encodePlain(dst, n, value)
	case n.isChoice():
		return e.choice(dst, n, value, depth)
	case n.kind == kindUnion:
		return e.optional(dst, n, value, depth)
	case depth >= schema.MaxDepth:
		return dst, errTooDeep
	case n.kind == kindArray:
		return e.array(dst, n, value, depth+1)
	case value[0] != '{':
		return dst, logical.Mismatch("an object", value)
	case n.kind == kindMap:
		return e.entries(dst, n, value, depth+1)
	}
	return e.record(dst, n, value, depth+1)
}

func (e *encoder) array(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	if value[0] != '[' {
		return dst, logical.Mismatch("an array", value)
	}
	start, count := len(dst), 0
	_, traces := e.guide.Trace.open()
	err := lazyjson.Elements(value, func(element []byte) (err error) {
		_, trace := traces.nextPart()
		if dst, err = e.part(dst, n.element, element, trace, depth); err != nil {
			return within("["+strconv.Itoa(count)+"]", elementError(element, err))
		}
		count++
		return nil
	})
	return closeBlock(dst, start, count), err
}

// elementError adds the remedy for a null in an array or a map whose schema has none.
func elementError(element []byte, err error) error {
	if element[0] != 'n' || errors.Is(err, errTooLarge) {
		return err
	}
	return fmt.Errorf("%w; remove the nulls, or register a schema whose elements may be null and set schema.version "+
		"('weir.schema.version' in SQL)", err)
}

// entries appends the members of a JSON object as a map.
func (e *encoder) entries(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	start, count := len(dst), 0
	traces := e.guide.Trace.entries()
	err := lazyjson.Members(value, func(key, element []byte) (err error) {
		if dst, err = e.part(appendSized(dst, key), n.element, element, traces[string(key)], depth); err != nil {
			return within(string(key), elementError(element, err))
		}
		count++
		return nil
	})
	return closeBlock(dst, start, count), err
}

func (e *encoder) record(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	slots := e.pushSlots(n)
	err := e.assignMembers(slots, n, value)
	if err == nil {
		dst, err = e.fields(dst, n, slots, depth)
	}
	e.popSlots(n)
	return dst, err
}

// pushSlots returns an empty slot for each field of n. They keep their contents if the stack grows.
func (e *encoder) pushSlots(n *node) []schema.Cell {
	base := len(e.slots)
	e.slots = append(e.slots, make([]schema.Cell, len(n.fields))...)
	return e.slots[base:]
}

func (e *encoder) popSlots(n *node) { e.slots = e.slots[:len(e.slots)-len(n.fields)] }

// fields appends the fields of the record n, whose values are in slots.
func (e *encoder) fields(dst []byte, n *node, slots []schema.Cell, depth int) (_ []byte, err error) {
	for i, f := range n.fields {
		if dst, err = e.cell(dst, f, &slots[i], depth); err != nil {
			return dst, within(f.name, err)
		}
	}
	return dst, nil
}

// assignMembers puts each member of the object value into the slot of its field.
func (e *encoder) assignMembers(slots []schema.Cell, n *node, value []byte) error {
	i := -1
	return lazyjson.Members(value, func(name, member []byte) error {
		// Members usually come in the order of the schema, which saves the lookup.
		i++
		if i >= len(n.fields) || n.fields[i].name != string(name) {
			var ok bool
			if i, ok = n.positions[string(name)]; !ok {
				return e.unknownMember(name, member)
			}
		}
		slots[i].Text = member
		return nil
	})
}

// unknownMember returns the error for a member that its record lacks, or nil if it is left out.
func (e *encoder) unknownMember(name, value []byte) error {
	if e.lenient.dropsNulls && value[0] == 'n' {
		return nil
	}
	return within(string(name), errUnknownField)
}

// field appends the value of f. value is nil if the object lacks the member. The field then gets
// its default, or else null if its type allows that.
func (e *encoder) field(dst []byte, f *field, value []byte, depth int) ([]byte, error) {
	switch {
	case value != nil && (len(e.guide.Trace) > 0 || e.lenient.unquotes && value[0] == '"'):
		return e.part(dst, f.typ, value, e.guide.Trace.field(f.name), depth)
	case value != nil:
		return e.value(dst, f.typ, value, depth)
	case len(dst)+len(f.defaultValue) > e.limit:
		return dst, errTooLarge
	case f.hasDefault:
		return append(dst, f.defaultValue...), nil
	case f.typ.nullable():
		return e.value(dst, f.typ, jsonNull, depth)
	}
	return dst, errRequired
}

var jsonNull = []byte("null")

// encodePlain appends a primitive, an enum or a fixed.
func encodePlain(dst []byte, n *node, value []byte) ([]byte, error) {
	switch n.kind {
	case kindNull:
		if value[0] != 'n' {
			return dst, logical.Mismatch("null", value)
		}
		return dst, nil
	case kindBoolean:
		if value[0] != 't' && value[0] != 'f' {
			return dst, logical.Mismatch("true or false", value)
		}
		return appendBool(dst, value[0] == 't'), nil
	case kindInt, kindLong:
		i, err := logical.ParseInt(value, n.bits())
		return binary.AppendVarint(dst, i), err
	case kindFloat, kindDouble:
		return encodeFloat(dst, n, value)
	case kindBytes, kindFixed:
		return encodeBytes(dst, n, value)
	}
	text, err := logical.ParseString(value)
	if err != nil || n.kind == kindString {
		return appendSized(dst, text), err
	}
	i, ok := n.positions[string(text)]
	if !ok {
		return dst, fmt.Errorf("%s is not a symbol of %s", logical.Show(value), n)
	}
	return appendInt(dst, i), nil
}

func encodeFloat(dst []byte, n *node, value []byte) ([]byte, error) {
	f, err := logical.ParseFloat(value, n.bits())
	if n.kind == kindFloat {
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f))), err
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f)), err
}

func encodeBytes(dst []byte, n *node, value []byte) ([]byte, error) {
	start := len(dst)
	dst, err := logical.ParseBytes(dst, value)
	switch size := len(dst) - start; {
	case err != nil:
		return dst, err
	case n.kind == kindBytes:
		return closeSized(dst, start), nil
	case size != n.width:
		return dst, fmt.Errorf("expected %d bytes, found %d", n.width, size)
	}
	return dst, nil
}
