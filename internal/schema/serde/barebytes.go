package serde

// If a whole Avro schema is the type bytes, Confluent's serializers write the bytes without Avro's
// length. This file does the same for records with a schema ID.

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/schema"
)

func isBareBytes(m schema.Message) bool {
	a, ok := m.(avroMessage)
	return ok && a.IsBytes()
}

// bareBytesDecoder gives a payload the length that sized expects.
type bareBytesDecoder struct {
	sized schema.Decoder
	buf   []byte
}

// Decode implements schema.Decoder.
func (d *bareBytesDecoder) Decode(dst, payload []byte) ([]byte, error) {
	d.buf = append(binary.AppendVarint(d.buf[:0], int64(len(payload))), payload...)
	return d.sized.Decode(dst, d.buf)
}

// bareBytesEncoder removes the length that sized writes.
type bareBytesEncoder struct{ sized schema.Encoder }

// Encode implements schema.Encoder.
func (e bareBytesEncoder) Encode(dst, value []byte) ([]byte, error) {
	out, err := e.sized.Encode(dst, value)
	if err != nil {
		return dst, err
	}
	_, size := binary.Varint(out[len(dst):])
	return slices.Delete(out, len(dst), len(dst)+size), nil
}
