package avro

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// annotated appends a value of a logical type. A TIMESTAMP of SQL has no offset. It counts as UTC where
// the schema has an instant, as it does in a source.
func (e *encoder) annotated(dst []byte, n *node, value []byte) ([]byte, error) {
	if n.logical == logicalTimestamp && e.guide.IsPadded {
		if count, notLocal := logical.ParseLocalTimestamp(value, n.scale); notLocal == nil {
			return binary.AppendVarint(dst, count), nil
		}
	}
	if n.logical == logicalDate && e.isKey {
		days, err := logical.ParseKeyDate(value)
		return binary.AppendVarint(dst, int64(days)), err
	}
	return encodeAnnotated(dst, n, value)
}

// encodeAnnotated appends a value of a logical type.
func encodeAnnotated(dst []byte, n *node, value []byte) ([]byte, error) {
	switch n.logical {
	case logicalDecimal:
		return encodeDecimal(dst, n, value)
	case logicalBigDecimal, logicalVariableDecimal:
		return encodeWithScale(dst, n, value)
	case logicalDuration:
		return encodeDuration(dst, value)
	case logicalUUID:
		id, err := logical.ParseUUID(value)
		if err != nil || n.kind == kindFixed {
			return append(dst, id[:]...), err
		}
		return encodePlain(dst, n, value)
	}
	// What remains is a date, a time or a timestamp, which is stored as an int or a long.
	count, err := parseTime(n.annotation, value)
	if err == nil && n.kind == kindInt && count != int64(int32(count)) {
		err = fmt.Errorf("%s does not fit into %s", logical.Show(value), n)
	}
	return binary.AppendVarint(dst, count), err
}

// parseTime returns the number that Avro stores: the days of a date, and otherwise a count in the
// unit of a.scale.
func parseTime(a annotation, value []byte) (int64, error) {
	switch a.logical {
	case logicalDate:
		days, err := logical.ParseDate(value)
		return int64(days), err
	case logicalTime:
		return logical.ParseTime(value, a.scale)
	case logicalTimestamp:
		return logical.ParseTimestamp(value, a.scale)
	}
	return logical.ParseLocalTimestamp(value, a.scale)
}

// encodeDecimal appends the unscaled integer of a decimal in big-endian two's complement. For a
// fixed, it pads the number on the left with its sign: 0x00 or 0xff.
func encodeDecimal(dst []byte, n *node, value []byte) ([]byte, error) {
	start := len(dst)
	dst, err := logical.ParseDecimal(dst, value, n.precision, n.scale)
	switch {
	case err != nil:
		return dst, err
	case n.kind == kindBytes:
		return closeSized(dst, start), nil
	case len(dst)-start > n.width:
		return dst, fmt.Errorf("%s does not fit into %d bytes", logical.Show(value), n.width)
	}
	sign, padding := byte(int8(dst[start])>>7), n.width-(len(dst)-start)
	dst = slices.Grow(dst, padding)[:start+n.width]
	copy(dst[start+padding:], dst[start:])
	for i := range padding {
		dst[start+i] = sign
	}
	return dst, nil
}

// encodeWithScale appends a decimal that carries its own scale. Debezium's record has the scale
// before the unscaled bytes. A big-decimal has it after them, and wraps both as bytes.
func encodeWithScale(dst []byte, n *node, value []byte) ([]byte, error) {
	scale, err := logical.Scale(value)
	if err != nil {
		return dst, err
	}
	start := len(dst)
	dst, err = logical.ParseDecimal(dst, value, 0, scale)
	dst = closeSized(dst, start)
	if n.logical == logicalVariableDecimal {
		return insertInt(dst, start, scale), err
	}
	return closeSized(appendInt(dst, scale), start), err
}

// encodeDuration appends an object of durationFields as three little-endian 32-bit numbers. A
// missing member is 0.
func encodeDuration(dst, value []byte) ([]byte, error) {
	if value[0] != '{' {
		return dst, logical.Mismatch("an object of months, days and milliseconds", value)
	}
	var data [4 * len(durationFields)]byte
	err := lazyjson.Members(value, func(name, member []byte) error {
		i := slices.Index(durationFields[:], string(name))
		if i < 0 {
			return within(string(name), errUnknownField)
		}
		count, err := logical.ParseUint(member, 32)
		if err != nil {
			return within(string(name), err)
		}
		binary.LittleEndian.PutUint32(data[4*i:], uint32(count))
		return nil
	})
	return append(dst, data[:]...), err
}
