package avro

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// maxDefaultsWork bounds the values tried plus the bytes copied for all defaults of a schema. A
// default can include other defaults, so a small schema can describe huge ones.
const maxDefaultsWork = 2 * schema.MaxSchemaBytes

// defaults converts the defaults of fields from the JSON of a schema to the binary encoding.
// Registries accept defaults that do not fit their type, so such a default counts as none.
type defaults struct {
	// fields has the fields with a default, in the order of parsing.
	fields []*field
	// pending has the JSON of each default whose conversion has not begun.
	pending map[*field]any
	work    int
}

func newDefaults() *defaults { return &defaults{pending: map[*field]any{}} }

func (d *defaults) add(f *field, value any) {
	d.fields, d.pending[f] = append(d.fields, f), value
}

func (d *defaults) encodeAll() error {
	for _, f := range d.fields {
		d.encodeField(f)
		if d.work > maxDefaultsWork {
			return within(f.name, fmt.Errorf("the defaults expand to more than %d bytes", maxDefaultsWork))
		}
	}
	return nil
}

// encodeField converts the default of f, unless that has begun already. A default that includes
// itself therefore finds none, and does not recurse forever.
func (d *defaults) encodeField(f *field) {
	if value, ok := d.pending[f]; ok {
		delete(d.pending, f)
		f.defaultValue, f.hasDefault = d.encode(nil, f.typ, value)
	}
}

// encode appends the binary encoding of value, a default in parsed JSON, as the type n. It reports
// false if the value does not fit n, or if maxDefaultsWork is exceeded. A union takes the first
// branch that fits.
func (d *defaults) encode(dst []byte, n *node, value any) ([]byte, bool) {
	d.work++
	if d.work > maxDefaultsWork {
		return dst, false
	}
	if n.kind == kindUnion {
		for i, b := range n.branches {
			if out, ok := d.encode(appendInt(dst, i), b, value); ok {
				return out, true
			}
		}
		return dst, false
	}
	switch value := value.(type) {
	case bool:
		return appendBool(dst, value), n.kind == kindBoolean
	case json.Number:
		d.work += len(value)
		return encodeNumberDefault(dst, n, []byte(value))
	case string:
		d.work += len(value)
		return encodeStringDefault(dst, n, value)
	case []any:
		return d.encodeArray(dst, n, value)
	case object:
		if n.kind == kindMap {
			return d.encodeMap(dst, n, value)
		}
		return d.encodeRecord(dst, n, value)
	}
	return dst, n.kind == kindNull
}

func encodeNumberDefault(dst []byte, n *node, value []byte) ([]byte, bool) {
	switch n.kind {
	case kindInt, kindLong:
		i, err := logical.ParseInt(value, n.bits())
		return binary.AppendVarint(dst, i), err == nil
	case kindFloat, kindDouble:
		dst, err := encodeFloat(dst, n, value)
		return dst, err == nil
	}
	return dst, false
}

// encodeStringDefault appends a default that is a JSON string, and reports whether it fits n. For a
// float or a double, the string must be "NaN", "Infinity" or "-Infinity".
func encodeStringDefault(dst []byte, n *node, value string) ([]byte, bool) {
	switch n.kind {
	case kindString:
		return appendSized(dst, []byte(value)), true
	case kindEnum:
		i, ok := n.positions[value]
		return appendInt(dst, i), ok
	case kindFloat, kindDouble:
		return encodeNumberDefault(dst, n, strconv.AppendQuote(nil, value))
	}
	// Each character of a default for bytes is one byte.
	var data []byte
	for _, r := range value {
		if r > 0xff {
			return dst, false
		}
		data = append(data, byte(r))
	}
	if n.kind == kindFixed {
		return append(dst, data...), len(data) == n.width
	}
	return appendSized(dst, data), n.kind == kindBytes
}

func (d *defaults) encodeArray(dst []byte, n *node, elements []any) (_ []byte, ok bool) {
	if n.kind != kindArray {
		return dst, false
	}
	start := len(dst)
	for _, element := range elements {
		if dst, ok = d.encode(dst, n.element, element); !ok {
			return dst, false
		}
	}
	return closeBlock(dst, start, len(elements)), true
}

func (d *defaults) encodeMap(dst []byte, n *node, members object) (_ []byte, ok bool) {
	start := len(dst)
	d.work += len(members)
	for _, key := range slices.Sorted(maps.Keys(members)) {
		d.work += len(key)
		if dst, ok = d.encode(appendSized(dst, []byte(key)), n.element, members[key]); !ok {
			return dst, false
		}
	}
	return closeBlock(dst, start, len(members)), true
}

// encodeRecord appends the default of a record, and reports whether it fits n. A field that members
// lacks takes its own default.
func (d *defaults) encodeRecord(dst []byte, n *node, members object) ([]byte, bool) {
	for _, f := range n.fields {
		value, ok := members[f.name]
		if ok {
			dst, ok = d.encode(dst, f.typ, value)
		} else {
			d.encodeField(f)
			d.work += 1 + len(f.defaultValue)
			dst, ok = append(dst, f.defaultValue...), f.hasDefault
		}
		if !ok || d.work > maxDefaultsWork {
			return dst, false
		}
	}
	return dst, n.kind == kindRecord
}
