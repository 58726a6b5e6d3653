package serde

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/record"
)

// A schema ID begins with a magic byte. A big-endian number or a GUID follows, and then the message
// indexes if the format is Protobuf. The ID is either the prefix of the payload or a header.
const (
	numberMagic = 0
	guidMagic   = 1
	numberSize  = 1 + 4
	guidSize    = 1 + 16

	keyHeader   = "__key_schema_id"
	valueHeader = "__value_schema_id"
)

var (
	errNoID = errors.New(
		"the record has no schema ID, neither in a header nor as a prefix of a zero byte and four more; " +
			"for bare payloads set framing: none")
	errJSONValue = errors.New("the record has no schema ID, and its value looks like JSON; " +
		"for plain JSON set format: json")
	errJSONKey = errors.New("the record has no schema ID, and its key looks like JSON; " +
		"for plain JSON set key_format: json")
	errHeaderID = errors.New("the schema ID header is corrupt, expected the byte 1 and a GUID of 16 bytes")
	errIndexes  = errors.New("the Protobuf message indexes after the schema ID are corrupt")
)

// missingID returns the error for a key or a value without a schema ID. If data is a JSON object,
// array or string, the topic probably has plain JSON, and the error suggests that format.
func missingID(data []byte, key bool) error {
	text := bytes.TrimSpace(data)
	switch {
	case len(text) == 0 || !strings.ContainsRune(`{["`, rune(text[0])) || !json.Valid(text):
		return errNoID
	case key:
		return errJSONKey
	}
	return errJSONValue
}

// IsSchemaHeader reports whether name is that of the header with the schema ID of the key or, if
// key is false, of the value.
func IsSchemaHeader(name []byte, key bool) bool { return string(name) == headerName(key) }

func headerName(key bool) string {
	if key {
		return keyHeader
	}
	return valueHeader
}

// schemaHeader returns the value of the last schema ID header, or nil.
func schemaHeader(headers []record.Header, key bool) []byte {
	for i := len(headers) - 1; i >= 0; i-- {
		if IsSchemaHeader(headers[i].Key, key) {
			return headers[i].Value
		}
	}
	return nil
}

// idSize returns the size of the schema ID at the start of b, or 0 if there is none. Only a header
// may hold a GUID.
func idSize(b []byte, inHeader bool) int {
	switch {
	case len(b) >= numberSize && b[0] == numberMagic:
		return numberSize
	case inHeader && len(b) >= guidSize && b[0] == guidMagic:
		return guidSize
	}
	return 0
}

// parseID reads a schema ID whose size idSize has returned.
func parseID(b []byte) registry.ID {
	if b[0] == guidMagic {
		return registry.ID{GUID: [16]byte(b[1:]), IsGUID: true}
	}
	return registry.ID{Number: int32(binary.BigEndian.Uint32(b[1:]))}
}

func appendID(dst []byte, id registry.ID) []byte {
	if id.IsGUID {
		return append(append(dst, guidMagic), id.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(dst, numberMagic), uint32(id.Number))
}

// readIndexes appends the message indexes at the start of b to dst, and returns the rest of b. They
// are a count and a path, all zigzag varints. The count 0 is short for the path [0].
func readIndexes(dst []int, b []byte) (indexes []int, rest []byte, err error) {
	count, size := binary.Varint(b)
	switch {
	case size <= 0 || count < 0:
		return dst, nil, errIndexes
	case count > schema.MaxDepth:
		return dst, nil, fmt.Errorf("%w: their count is %d, expected at most %d", errIndexes, count, schema.MaxDepth)
	case count == 0:
		return append(dst, 0), b[size:], nil
	}
	b = b[size:]
	for range count {
		index, size := binary.Varint(b)
		// A schema has fewer messages than bytes, so a larger index is corrupt.
		if size <= 0 || index < 0 || index > schema.MaxSchemaBytes {
			return dst, nil, errIndexes
		}
		dst, b = append(dst, int(index)), b[size:]
	}
	return dst, b, nil
}

// appendIndexes appends nothing if indexes is empty, as in formats other than Protobuf.
func appendIndexes(dst []byte, indexes []int) []byte {
	switch {
	case len(indexes) == 0:
		return dst
	case len(indexes) == 1 && indexes[0] == 0:
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, index := range indexes {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}
