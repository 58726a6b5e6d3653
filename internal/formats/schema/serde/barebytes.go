package serde

// If a whole Avro schema is the type bytes, Confluent's serializers write the bytes without Avro's
// length. This file does the same for records with a schema ID.

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

func isBareBytes(m schema.Message) bool {
	a, ok := m.(avroMessage)
	return ok && a.IsBytes()
}

// bareBytesDecoder puts Avro's length before a payload, and passes it to sized, the ordinary Avro
// decoder.
type bareBytesDecoder struct {
	sized schema.Decoder
	buf   []byte
	// warn is called for the first payload that begins with its own length, and is nil after that. Its
	// producer may have written Avro's length, as older records from Weir itself have it. That length
	// would then end up in the decoded value.
	warn func()
}

// Decode implements schema.Decoder.
func (d *bareBytesDecoder) Decode(dst, payload []byte) ([]byte, error) {
	if d.warn != nil && hasLength(payload) {
		d.warn()
		d.warn = nil
	}
	d.buf = append(binary.AppendVarint(d.buf[:0], int64(len(payload))), payload...)
	return d.sized.Decode(dst, d.buf)
}

// hasLength reports whether payload begins with an Avro length that matches the rest of it. A
// payload without a length can look like that by chance, so the two forms cannot be told apart.
func hasLength(payload []byte) bool {
	length, size := binary.Varint(payload)
	return size > 0 && length == int64(len(payload)-size)
}

// bareBytesEncoder encodes with sized, the ordinary Avro encoder, and removes the length.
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
