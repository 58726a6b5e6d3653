package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

var (
	errTooDeep  = fmt.Errorf("the value is nested more than %d levels deep", schema.MaxDepth)
	errTooLarge = fmt.Errorf("the value becomes larger than %d MiB", schema.MaxDecodedBytes>>20)
)

// decoder turns a payload into JSON by running the steps that plan.go has compiled. The embedded
// cursor is the read position in the payload. The methods that read values return no errors: the
// cursor keeps the first one, and Decode reports it.
type decoder struct {
	root *step
	cursor
	// limit is the greatest length of the output.
	limit int
	// last is the step of the last top-level value.
	last *step
	// key is true if the payload is the key of a Kafka record. In a value, a date or timestamp that
	// stands for infinity becomes a word, and a time with a zone is converted to UTC. A key gets
	// neither conversion, because state is stored under the key's text, which must not change.
	key bool
}

// Decode implements schema.Decoder.
func (d *decoder) Decode(dst, payload []byte) ([]byte, error) {
	d.cursor, d.limit, d.last = cursor{data: payload}, len(dst)+schema.MaxDecodedBytes, d.root
	if d.root.form == kindUnion {
		i, ok := d.index(len(d.root.branches))
		if !ok {
			return dst, d.err
		}
		d.last = d.root.branches[i]
	}
	out := d.value(dst, d.last, 0)
	switch {
	case d.err != nil:
		return dst, d.err
	case len(out) > d.limit:
		return dst, errTooLarge
	case d.remaining() > 0:
		return dst, fmt.Errorf("%d bytes follow the value: it was written with another schema", d.remaining())
	}
	return out, nil
}

// Branch returns the full name of the type of the last decoded value. If the schema is a union,
// that tells which branch the payload used. It is empty if the type has no name.
func (d *decoder) Branch() string {
	if d.last == nil {
		return ""
	}
	return d.last.name
}

// value appends the JSON of one value. depth is the number of values that enclose it.
func (d *decoder) value(dst []byte, s *step, depth int) []byte {
	if s.logical != logicalNone {
		return d.annotated(dst, s)
	}
	switch s.form {
	case kindNull:
		return append(dst, "null"...)
	case kindBoolean:
		return strconv.AppendBool(dst, d.boolean())
	case kindInt, kindLong:
		return strconv.AppendInt(dst, d.whole(s.writer), 10)
	case kindFloat:
		return logical.AppendFloat(dst, d.float(s.writer), 32)
	case kindDouble:
		return logical.AppendFloat(dst, d.float(s.writer), 64)
	case kindBytes, kindFixed:
		return logical.AppendBytes(dst, d.bytes(s.writer))
	case kindString:
		if s.writer.zoned && !d.key {
			return d.zonedTimestamp(dst)
		}
		return d.check(logical.AppendString(dst, d.sized()))
	case kindEnum:
		if i, ok := d.index(len(s.symbols)); ok {
			return append(dst, s.symbols[i]...)
		}
	case kindUnion:
		if i, ok := d.index(len(s.branches)); ok {
			return d.value(dst, s.branches[i], depth)
		}
	case kindRecord:
		return d.record(dst, s, depth+1)
	case kindArray, kindMap:
		return d.collection(dst, s, depth+1)
	case formRow:
		return d.row(dst, s, depth)
	}
	return dst
}

// check records err, if there is one, and passes dst through.
func (d *decoder) check(dst []byte, err error) []byte {
	if err != nil {
		d.fail(err)
	}
	return dst
}

func (d *decoder) boolean() bool {
	b := d.take(1)
	if b != nil && b[0] > 1 {
		d.fail(fmt.Errorf("a boolean has the value %d", b[0]))
	}
	return b != nil && b[0] == 1
}

// whole reads an int or a long.
func (d *decoder) whole(n *node) int64 {
	if n.kind == kindInt {
		return int64(d.int())
	}
	return d.long()
}

func (d *decoder) float(n *node) float64 {
	switch b := d.take(n.width); len(b) {
	case 4:
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	case 8:
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

func (d *decoder) bytes(n *node) []byte {
	if n.kind == kindFixed {
		return d.take(n.width)
	}
	return d.sized()
}

// record appends a record as an object: the wanted fields of the writer, and then the defaults of
// the fields that only the reader has. The output may exceed d.limit by one byte, a trailing comma.
func (d *decoder) record(dst []byte, s *step, depth int) []byte {
	if depth > schema.MaxDepth {
		return d.check(dst, errTooDeep)
	}
	dst = append(dst, '{')
	for i := range s.members {
		m := &s.members[i]
		if m.skipsSized && d.skipShort() {
			continue
		}
		if m.step == nil {
			d.skip(m.typ, depth)
		} else {
			dst = append(d.value(append(dst, m.label...), m.step, depth), ',')
			if len(dst) > d.limit+1 {
				d.fail(errTooLarge)
			}
		}
		if d.err != nil {
			d.err = within(m.name, d.err)
			return dst
		}
	}
	return logical.CloseWith(append(dst, s.defaults...), '}')
}

// collection appends an array, or a map as an object.
func (d *decoder) collection(dst []byte, s *step, depth int) []byte {
	if depth > schema.MaxDepth {
		return d.check(dst, errTooDeep)
	}
	brackets := "[]"
	if s.form == kindMap {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	var b block
	for d.next(&b, s.writer.hasEmptyElements()) {
		if s.form == kindMap {
			dst = append(d.check(logical.AppendString(dst, d.sized())), ':')
		}
		dst = append(d.value(dst, s.element, depth), ',')
		if len(dst) > d.limit+1 {
			d.fail(errTooLarge)
		}
	}
	return logical.CloseWith(dst, brackets[1])
}

func (n *node) isSized() bool { return n.kind == kindString || n.kind == kindBytes }

// hasEmptyElements reports whether n is an array whose elements take no bytes, such as nulls.
func (n *node) hasEmptyElements() bool { return n.kind == kindArray && n.element.width == 0 }

// annotated appends a value of a logical type.
func (d *decoder) annotated(dst []byte, s *step) []byte {
	switch s.logical {
	case logicalDecimal:
		return d.check(logical.AppendDecimal(dst, d.bytes(s.writer), s.scale))
	case logicalBigDecimal:
		return d.bigDecimal(dst)
	case logicalVariableDecimal:
		scale := d.int()
		return d.check(logical.AppendDecimal(dst, d.sized(), int(scale)))
	case logicalDate:
		if d.key {
			return logical.AppendDate(dst, d.int())
		}
		return logical.AppendDateOrInfinity(dst, d.int())
	case logicalTime:
		return logical.AppendTime(dst, d.whole(s.writer), s.scale)
	case logicalTimestamp:
		switch {
		case d.key:
			return logical.AppendTimestamp(dst, d.whole(s.writer), s.scale)
		case s.writer.connect:
			return logical.AppendConnectTimestamp(dst, d.whole(s.writer), s.scale)
		}
		return logical.AppendTimestampOrInfinity(dst, d.whole(s.writer), s.scale)
	case logicalLocalTimestamp:
		return logical.AppendLocalTimestamp(dst, d.whole(s.writer), s.scale)
	}
	// What remains is a duration, or a UUID in a fixed or in a string.
	switch data := d.bytes(s.writer); {
	case d.err != nil:
		return dst
	case s.logical == logicalDuration:
		return appendDuration(dst, data)
	case s.form == kindFixed:
		return logical.AppendUUID(dst, [16]byte(data))
	default:
		return d.check(logical.AppendString(dst, data))
	}
}

// zonedTimestamp appends the string of Debezium's ZonedTimestamp, and then converts it to UTC in
// place.
func (d *decoder) zonedTimestamp(dst []byte) []byte {
	out := d.check(logical.AppendString(dst, d.sized()))
	if d.err != nil {
		return dst
	}
	return logical.AppendZoned(out[:len(dst)], out[len(dst):])
}

func (d *decoder) bigDecimal(dst []byte) []byte {
	inner := cursor{data: d.sized()}
	unscaled := inner.sized()
	scale := inner.int()
	if inner.err != nil || inner.remaining() > 0 {
		return d.check(dst, errors.New("the bytes of a big-decimal are not a number and a scale"))
	}
	return d.check(logical.AppendDecimal(dst, unscaled, int(scale)))
}

func appendDuration(dst, data []byte) []byte {
	dst = append(dst, '{')
	for i, name := range durationFields {
		dst = append(append(append(dst, '"'), name...), '"', ':')
		dst = append(strconv.AppendUint(dst, uint64(binary.LittleEndian.Uint32(data[4*i:])), 10), ',')
	}
	return logical.CloseWith(dst, '}')
}

// skip steps over a value. It checks the structure and the limits, but not the content.
func (d *decoder) skip(n *node, depth int) {
	switch {
	case n.isSized():
		if !d.skipShort() {
			d.sized()
		}
	case n.width != variableWidth:
		d.take(n.width)
	case n.kind <= kindLong || n.kind == kindEnum: // a varint; null and boolean have a fixed width
		d.long()
	case n.kind == kindUnion:
		if i, ok := d.index(len(n.branches)); ok {
			d.skip(n.branches[i], depth)
		}
	// The only record with a logical type is Debezium's VariableScaleDecimal. It becomes a number
	// in JSON, so it does not count as a level of nesting.
	case depth >= schema.MaxDepth && n.logical == logicalNone:
		d.fail(errTooDeep)
	case n.kind == kindRecord:
		for i := 0; i < len(n.encoded) && d.err == nil; i++ {
			d.skip(n.encoded[i], depth+1)
		}
	default:
		d.skipCollection(n, depth+1)
	}
}

func (d *decoder) skipCollection(n *node, depth int) {
	var b block
	for d.next(&b, n.hasEmptyElements()) {
		if n.kind == kindMap {
			d.sized()
		}
		d.skip(n.element, depth)
	}
}
