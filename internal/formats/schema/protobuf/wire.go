package protobuf

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
)

var (
	errTruncated = errors.New("the payload ends within a field, or has a malformed varint")
	errBadTag    = errors.New("the payload has an invalid tag")
	errTooDeep   = fmt.Errorf("the value is nested more than %d levels deep", schema.MaxDepth)
	errTooLarge  = fmt.Errorf("the value has more than %d bytes", schema.MaxDecodedBytes)
)

// fieldError is an error within a field.
type fieldError struct {
	// steps is the path from the field up to the root, such as ".sku", "[2]", ".items".
	steps []string
	cause error
}

// within adds a step to the path of err.
func within(step string, err error) error {
	if e, ok := errors.AsType[*fieldError](err); ok {
		e.steps = append(e.steps, step)
		return e
	}
	return &fieldError{[]string{step}, err}
}

// Error implements error.
func (e *fieldError) Error() string {
	steps := slices.Clone(e.steps)
	slices.Reverse(steps)
	return fmt.Sprintf("field %s: %v",
		clip.Middle(strings.TrimPrefix(strings.Join(steps, ""), "."), maxListBytes), e.cause)
}

// Unwrap returns the cause.
func (e *fieldError) Unwrap() error { return e.cause }

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

// isNumeric reports whether values of a wire type can be packed.
func isNumeric(wire protowire.Type) bool {
	return wire != protowire.BytesType && wire != protowire.StartGroupType
}

// varint returns the varint at data[at] and the index after it, which is -1 for a bad varint.
func varint(data []byte, at int) (v uint64, next int) {
	for shift := uint(0); at < len(data); shift += 7 {
		c := data[at]
		// The tenth byte has room for only one more bit of a uint64.
		if shift == 63 && c > 1 {
			break
		}
		v |= uint64(c&0x7f) << (shift & 63)
		at++
		if c < 0x80 {
			return v, at
		}
	}
	return 0, -1
}

// validTag reports whether the field number of tag is within its range.
func validTag(tag uint64) bool { return tag>>3-1 < uint64(protowire.MaxValidNumber) }

// extent finds the value that follows tag at data[at]. The value is data[start:end], without its
// length or the tag that ends its group. The next tag is at data[next].
func extent(data []byte, at int, tag uint64, depth int) (start, end, next int, err error) {
	switch protowire.Type(tag & 7) {
	case protowire.VarintType:
		_, end = varint(data, at)
	case protowire.Fixed32Type:
		end = at + 4
	case protowire.Fixed64Type:
		end = at + 8
	case protowire.BytesType:
		var size uint64
		size, at = varint(data, at)
		if at >= 0 && size > uint64(len(data)-at) {
			return 0, 0, 0, fmt.Errorf("field number %d claims %d bytes, but only %d are left", tag>>3, size, len(data)-at)
		}
		end = at + int(size)
	case protowire.StartGroupType:
		end, next, err = groupEnd(data, at, tag, depth+1)
		return at, end, next, err
	default:
		return 0, 0, 0, errBadTag
	}
	if end < 0 || end > len(data) {
		return 0, 0, 0, errTruncated
	}
	return at, end, end, nil
}

// groupEnd finds the end of a group, proto2's nested message without a length. The group's fields
// begin at data[at], after startTag. The end tag is at data[end], and the next tag at data[next].
func groupEnd(data []byte, at int, startTag uint64, depth int) (end, next int, err error) {
	if depth > schema.MaxDepth {
		return 0, 0, errTooDeep
	}
	for {
		tag, next := varint(data, at)
		switch {
		case next < 0:
			return 0, 0, errTruncated
		case !validTag(tag):
			return 0, 0, errBadTag
		// The end tag has the field number of the start tag, and another wire type in the low 3
		// bits.
		case tag == startTag&^7|uint64(protowire.EndGroupType):
			return at, next, nil
		}
		if _, _, at, err = extent(data, next, tag, depth); err != nil {
			return 0, 0, err
		}
	}
}

// delimited iterates over the length-delimited values of the field with the given number in the
// message data. It stops silently at the first malformed field.
func delimited(data []byte, number protowire.Number) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for tag, at := varint(data, 0); at >= 0; {
			start, end, next, err := extent(data, at, tag, 0)
			if err != nil || tag == protowire.EncodeTag(number, protowire.BytesType) && !yield(data[start:end]) {
				return
			}
			tag, at = varint(data, next)
		}
	}
}
