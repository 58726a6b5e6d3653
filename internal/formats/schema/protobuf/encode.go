package protobuf

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/report/clip"
)

var errNull = errors.New("the value is null, but the field is not optional; " +
	"declare it as optional in the schema, or replace the null, as COALESCE does in SQL")

// encoder implements schema.Encoder. It writes fields in the order of their numbers and leaves out
// defaults, as generated code does. A key then has the same bytes as from any other producer.
type encoder struct {
	root *plan
	// slots is a stack with one slot for the value of each field and oneof. It covers the message
	// that is being encoded, and all messages that enclose it.
	slots []schema.Cell
	// positions has the index of the field for each column of a row, and cellText is scratch memory for
	// the JSON of one of its cells; see encode_row.go.
	positions []int
	cellText  []byte
	// scratch and text are reused buffers for converting numbers and times.
	scratch, text []byte
	// assumesUTC lets a Timestamp take a time without an offset, which is how SQL writes a TIMESTAMP.
	assumesUTC bool
	// omitsNulls is View.OmitsNulls.
	omitsNulls bool
}

// NewEncoder implements schema.Message.
func (m *message) NewEncoder() (schema.Encoder, error) {
	root, err := newPlan(messagePair{writer: m.descriptor}, nil, m.view)
	if err != nil {
		return nil, err
	}
	return &encoder{root: root, assumesUTC: m.view.Columns != nil, omitsNulls: m.view.OmitsNulls}, nil
}

// Encode implements schema.Encoder. A message with one field also takes a scalar as that field.
func (e *encoder) Encode(dst, value []byte) (out []byte, err error) {
	value = lazyjson.Trim(value)
	switch {
	case len(value) == 0:
		err = logical.Mismatch("JSON", value)
	case len(value) > schema.MaxDecodedBytes:
		err = errTooLarge
	case e.root.shape == recordShape && len(e.root.fields) == 1 && value[0] != '{' && value[0] != '[' && !isNull(value):
		// The scalar becomes the only field. The second slot is for a oneof that the field may be in.
		out, err = e.fields(dst, e.root, []schema.Cell{{Text: value}, {}}, 1)
	default:
		out, err = e.message(dst, e.root, digits{scale: anyScale}, value, 0)
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}

func isNull(value []byte) bool { return string(value) == "null" }

// open checks that value is an object or an array, and not too deep.
func open(value []byte, bracket byte, depth int) error {
	switch {
	case value[0] != bracket && bracket == '{':
		return logical.Mismatch("an object", value)
	case value[0] != bracket:
		return logical.Mismatch("an array", value)
	case depth > schema.MaxDepth:
		return errTooDeep
	}
	return nil
}

// message appends the fields of a message. depth is the number of objects and arrays around value.
// The parameter limits has the precision and the scale, and is used only if the message is a
// decimal.
func (e *encoder) message(dst []byte, p *plan, limits digits, value []byte, depth int) ([]byte, error) {
	if p.shape != recordShape {
		return e.known(dst, p, limits, value, depth)
	}
	if err := open(value, '{', depth+1); err != nil {
		return nil, err
	}
	slots := e.pushSlots(p)
	i := -1
	err := lazyjson.Members(value, func(name, member []byte) error {
		var ok bool
		if i, ok = p.indexOf(name, i+1); !ok {
			return within("."+clip.Middle(string(name), maxListBytes), fmt.Errorf("%s has no such field", p.name))
		}
		slots[i].Text = member
		return nil
	})
	if err == nil {
		dst, err = e.fields(dst, p, slots, depth+1)
	}
	e.popSlots(p)
	return dst, err
}

// indexOf returns the index in p.fields for a name. It first tries p.fields[likely], because members
// usually come in the order of the schema. p must be an encoder's plan, whose fields are all in p.byName.
func (p *plan) indexOf(name []byte, likely int) (i int, ok bool) {
	if likely < len(p.fields) && p.fields[likely].name == string(name) {
		return likely, true
	}
	i, ok = p.byName[string(name)]
	return i, ok
}

// pushSlots returns the empty slots for a message of p. They keep their contents if the stack grows.
func (e *encoder) pushSlots(p *plan) []schema.Cell {
	base := len(e.slots)
	e.slots = append(e.slots, make([]schema.Cell, p.slots)...)
	return e.slots[base:]
}

func (e *encoder) popSlots(p *plan) {
	base := len(e.slots) - p.slots
	clear(e.slots[base:])
	e.slots = e.slots[:base]
}

// fields appends the fields of a record in the order of their numbers. The slice slots holds the
// value of each field at the field's index in p.fields. After those, it has a slot for each oneof.
// That slot is filled when a member of the oneof is written, so that a second member is detected.
func (e *encoder) fields(dst []byte, p *plan, slots []schema.Cell, depth int) (_ []byte, err error) {
	for _, i := range p.byNumber {
		f, value := &p.fields[i], &slots[i]
		switch {
		case value.IsAbsent() || value.IsNull():
			err = f.checkAbsent(value.IsNull() && !e.omitsNulls)
		case f.oneof != 0 && !slots[f.oneof].IsAbsent():
			err = errors.New("another field of its oneof is set too")
		default:
			if f.oneof != 0 {
				slots[f.oneof] = *value
			}
			dst, err = e.cell(dst, f, value, depth)
		}
		if err != nil {
			return nil, within("."+f.name, err)
		}
	}
	return dst, nil
}

// checkAbsent returns an error if f cannot be left out of the payload. null is true if the JSON has
// an explicit null that must stay one. That is refused for a field without presence, because
// consumers would read it as 0 or "". A null list or map is an empty one.
func (f *field) checkAbsent(null bool) error {
	switch {
	case f.required:
		return errRequired
	case null && !f.presence && !f.list && !f.isMap:
		return errNull
	}
	return nil
}

// field appends f with the given JSON value.
func (e *encoder) field(dst []byte, f *field, value []byte, depth int) ([]byte, error) {
	switch {
	case f.isMap:
		return e.entries(dst, f, value, depth+1)
	case f.list:
		return e.list(dst, f, value, depth+1)
	}
	out, err := e.tagged(dst, f, value, depth)
	if err != nil {
		return nil, err
	}
	return f.withoutDefault(out, len(dst)), nil
}

// withoutDefault removes f, which is dst[start:], if it has no presence and has its default. That is
// the case if all bytes after its tag are zero: the number 0, or the length 0.
func (f *field) withoutDefault(dst []byte, start int) []byte {
	if !f.presence && len(bytes.TrimLeft(dst[start+protowire.SizeTag(f.number):], "\x00")) == 0 {
		return dst[:start]
	}
	return dst
}

// list appends a repeated field: as one length-delimited run if f is packed, and otherwise with a
// tag for each element. An empty list appends nothing.
func (e *encoder) list(dst []byte, f *field, value []byte, depth int) ([]byte, error) {
	if err := open(value, '[', depth); err != nil {
		return nil, err
	}
	before, count := len(dst), 0
	if f.packed {
		dst = openDelimited(dst, f.number)
	}
	start := len(dst)
	err := lazyjson.Elements(value, func(element []byte) (err error) {
		if f.packed {
			dst, err = f.appendEncoded(dst, element)
		} else {
			dst, err = e.tagged(dst, f, element, depth)
		}
		if err != nil {
			return within("["+strconv.Itoa(count)+"]", err)
		}
		count++
		return nil
	})
	switch {
	case err != nil || !f.packed:
		return dst, err
	case count == 0:
		return dst[:before], nil
	}
	return closeDelimited(dst, start), nil
}

// entries appends a map, in the order of the JSON members. Each member becomes an entry message,
// whose two fields are the key and the value.
func (e *encoder) entries(dst []byte, f *field, value []byte, depth int) ([]byte, error) {
	if err := open(value, '{', depth); err != nil {
		return nil, err
	}
	err := lazyjson.Members(value, func(name, member []byte) (err error) {
		dst = openDelimited(dst, f.number)
		start := len(dst)
		if dst, err = appendKey(dst, &f.message.fields[0], name); err == nil {
			dst, err = e.tagged(dst, &f.message.fields[1], member, depth)
		}
		if err != nil {
			return within("["+logical.Show(lazyjson.AppendQuoted(nil, name))+"]", err)
		}
		dst = closeDelimited(dst, start)
		return nil
	})
	return dst, err
}

// appendKey appends the key field of a map entry. name is the name of the JSON member.
func appendKey(dst []byte, key *field, name []byte) ([]byte, error) {
	dst = protowire.AppendTag(dst, key.number, key.wire)
	if key.kind == protoreflect.StringKind {
		return appendText(dst, name)
	}
	out, err := key.appendEncoded(dst, name)
	// Keys such as "1" and "1.0" would overwrite each other.
	if err != nil || key.kind != protoreflect.BoolKind && !isCanonicalInt(name) {
		return nil, fmt.Errorf("the key is not of type %s", key.kind)
	}
	return out, nil
}

// isCanonicalInt reports whether text, a valid integer, has its plainest spelling: no leading zero,
// plus sign, fraction or exponent, and not "-0".
func isCanonicalInt(text []byte) bool {
	abs := bytes.TrimPrefix(text, []byte("-"))
	return string(text) == "0" || len(abs) > 0 && abs[0] != '0' && !bytes.ContainsAny(abs, "+.eE")
}

func appendText(dst, text []byte) ([]byte, error) {
	if !utf8.Valid(text) {
		return nil, errors.New("the string is not valid UTF-8")
	}
	return protowire.AppendBytes(dst, text), nil
}

// tagged appends one value with its tag.
func (e *encoder) tagged(dst []byte, f *field, value []byte, depth int) (_ []byte, err error) {
	dst = protowire.AppendTag(dst, f.number, f.wire)
	// A message or bytes begin after one byte that is kept free for their length.
	start := len(dst) + 1
	switch f.kind {
	case protoreflect.GroupKind:
		dst, err = e.message(dst, f.message, f.digits, value, depth)
		return protowire.AppendTag(dst, f.number, protowire.EndGroupType), err
	case protoreflect.StringKind:
		if value, err = logical.ParseString(value); err != nil {
			return nil, err
		}
		return appendText(dst, value)
	case protoreflect.MessageKind:
		dst, err = e.message(append(dst, 0), f.message, f.digits, value, depth)
	case protoreflect.BytesKind:
		dst, err = logical.ParseBytes(append(dst, 0), value)
	default:
		return f.appendEncoded(dst, value)
	}
	if err != nil {
		return nil, err
	}
	return closeDelimited(dst, start), nil
}

// openDelimited appends a tag, and one byte for the length that closeDelimited writes.
func openDelimited(dst []byte, number protowire.Number) []byte {
	return append(protowire.AppendTag(dst, number, protowire.BytesType), 0)
}

// closeDelimited writes the length of dst[start:] before it, where one byte is free.
func closeDelimited(dst []byte, start int) []byte {
	if size := len(dst) - start; size < 0x80 {
		dst[start-1] = byte(size)
		return dst
	}
	var buf [10]byte
	return slices.Replace(dst, start-1, start, protowire.AppendVarint(buf[:0], uint64(len(dst)-start))...)
}

// appendEncoded appends a number, a bool or an enum without a tag.
func (f *field) appendEncoded(dst, value []byte) ([]byte, error) {
	bits, err := f.parseNumber(value)
	if err != nil {
		return nil, err
	}
	return f.appendBits(dst, bits), nil
}

// appendBits appends a result of parseNumber without a tag.
func (f *field) appendBits(dst []byte, bits uint64) []byte {
	switch {
	case f.wire == protowire.Fixed32Type:
		return protowire.AppendFixed32(dst, uint32(bits))
	case f.wire == protowire.Fixed64Type:
		return protowire.AppendFixed64(dst, bits)
	case f.kind == protoreflect.Sint32Kind || f.kind == protoreflect.Sint64Kind:
		bits = protowire.EncodeZigZag(int64(bits))
	}
	return protowire.AppendVarint(dst, bits)
}

// parseNumber is the inverse of appendNumber.
func (f *field) parseNumber(value []byte) (uint64, error) {
	var n int64
	var err error
	switch f.kind {
	case protoreflect.BoolKind:
		if string(value) != "true" && string(value) != "false" {
			return 0, logical.Mismatch("true or false", value)
		}
		return protowire.EncodeBool(value[0] == 't'), nil
	case protoreflect.FloatKind:
		v, err := logical.ParseFloat(value, 32)
		return uint64(math.Float32bits(float32(v))), err
	case protoreflect.DoubleKind:
		v, err := logical.ParseFloat(value, 64)
		return math.Float64bits(v), err
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return logical.ParseUint(value, 32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return logical.ParseUint(value, 64)
	case protoreflect.EnumKind:
		n, err = f.enum.parse(value)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		n, err = logical.ParseInt(value, 32)
	default:
		n, err = logical.ParseInt(value, 64)
	}
	return uint64(n), err
}

// parse returns the number of an enum value. It accepts a name, and a number with or without quotes.
// A closed enum accepts only the numbers that it declares.
func (e *enum) parse(value []byte) (int64, error) {
	text := value
	if !logical.IsNumber(value) {
		var err error
		if text, err = logical.ParseString(value); err != nil {
			return 0, err
		}
	}
	if n, ok := e.numbers[string(text)]; ok {
		return n, nil
	}
	n, err := logical.ParseInt(text, 32)
	if err != nil || e.closed && e.quoted[n] == "" {
		return 0, fmt.Errorf("%s is not a value of the enum %s", logical.Show(value), e.name)
	}
	return n, nil
}
