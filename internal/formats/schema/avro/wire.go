package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// maxEmptyElements is the number of array elements without bytes, such as nulls, that a payload
// may have. The size of the payload bounds all other elements.
const maxEmptyElements = 1 << 16

var (
	errTruncated = errors.New("the payload ends too early")
	errVarint    = errors.New("a number has more than 64 bits")
)

// cursor reads the binary encoding. The first error stays in err, and later reads return zeros, so
// callers need not check err after each read. A loop must check it in order to end.
type cursor struct {
	data []byte
	at   int
	err  error
	// emptyElements counts toward maxEmptyElements.
	emptyElements int64
}

func (c *cursor) fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.at = len(c.data)
}

func (c *cursor) remaining() int64 { return int64(len(c.data) - c.at) }

// long reads a zigzag varint. Its tenth byte, at the shift 63, has room for only one bit.
func (c *cursor) long() int64 {
	var zigzag uint64
	for at, shift := c.at, uint(0); at < len(c.data); at, shift = at+1, shift+7 {
		b := c.data[at]
		if shift == 63 && b > 1 {
			c.fail(errVarint)
			return 0
		}
		zigzag |= uint64(b&0x7f) << (shift & 63)
		if b < 0x80 {
			c.at = at + 1
			return int64(zigzag>>1) ^ -int64(zigzag&1)
		}
	}
	c.fail(errTruncated)
	return 0
}

func (c *cursor) int() int32 {
	n := c.long()
	if n != int64(int32(n)) {
		c.fail(fmt.Errorf("%d does not fit into an int of 32 bits", n))
	}
	return int32(n)
}

// index reads the position of one of count branches or symbols.
func (c *cursor) index(count int) (i int, ok bool) {
	n := c.long()
	if uint64(n) >= uint64(count) {
		c.fail(fmt.Errorf("the index %d is not that of one of the %d branches or symbols", n, count))
	}
	return int(n), c.err == nil
}

// take returns the next size bytes, or nil if the payload has too few.
func (c *cursor) take(size int) []byte {
	if size > len(c.data)-c.at {
		c.fail(errTruncated)
		return nil
	}
	c.at += size
	return c.data[c.at-size : c.at]
}

// sized reads a string or bytes.
func (c *cursor) sized() []byte {
	size := c.long()
	if uint64(size) > uint64(c.remaining()) {
		c.fail(fmt.Errorf("a length of %d bytes is claimed, but %d remain", size, c.remaining()))
		return nil
	}
	c.at += int(size)
	return c.data[c.at-int(size) : c.at]
}

// skipShort steps over a string or bytes whose length prefix is a single byte, and reports whether
// it did. Most skipped fields are like that, and the compiler inlines this method.
func (c *cursor) skipShort() bool {
	if c.at >= len(c.data) {
		return false
	}
	// The length is a zigzag varint: the high bit means that more bytes follow, and the low bit
	// means that it is negative.
	b := c.data[c.at]
	if end := c.at + 1 + int(b>>1); b&0x81 == 0 && end <= len(c.data) {
		c.at = end
		return true
	}
	return false
}

// block is the position within an array or a map.
type block struct {
	// left is the number of unread elements of the current block.
	left int64
	// end is where the current block claims to end, or 0 if it has no size.
	end int
}

// next reports whether another element follows. empty tells that the elements have no bytes.
func (c *cursor) next(b *block, empty bool) bool {
	if b.left == 0 {
		c.startBlock(b, empty)
	}
	b.left--
	return b.left >= 0 && c.err == nil
}

// startBlock checks the end of the previous block of an array or a map, and reads the header of the
// next. empty is true if an element can have no bytes, so that the payload's size does not bound
// their number.
func (c *cursor) startBlock(b *block, empty bool) {
	if b.end != 0 && b.end != c.at {
		c.fail(errors.New("the elements of a block do not have the size that it claims"))
	}
	*b = block{left: c.long()}
	// In Avro, a negative count means that the block's size in bytes follows.
	if b.left < 0 {
		size := len(c.sized())
		b.left, b.end = -b.left, c.at
		c.at -= size
	}
	switch {
	case !empty && uint64(b.left) > uint64(c.remaining()):
		c.fail(fmt.Errorf("%d elements are claimed, but %d bytes remain", uint64(b.left), c.remaining()))
	case empty && uint64(b.left) > uint64(maxEmptyElements-c.emptyElements):
		c.fail(fmt.Errorf("the payload has more than %d elements without bytes", maxEmptyElements))
	case empty:
		c.emptyElements += b.left
	}
}

// bits returns the size of an int, a long, a float or a double.
func (n *node) bits() int {
	if n.kind == kindInt || n.kind == kindFloat {
		return 32
	}
	return 64
}

func appendInt(dst []byte, n int) []byte { return binary.AppendVarint(dst, int64(n)) }

func appendSized(dst, data []byte) []byte { return append(appendInt(dst, len(data)), data...) }

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// insertInt puts n in front of dst[start:].
func insertInt(dst []byte, start, n int) []byte {
	var buf [binary.MaxVarintLen64]byte
	return slices.Insert(dst, start, appendInt(buf[:0], n)...)
}

// closeSized turns dst[start:] into bytes with a length.
func closeSized(dst []byte, start int) []byte { return insertInt(dst, start, len(dst)-start) }

// closeBlock turns the count elements in dst[start:] into an array or a map.
func closeBlock(dst []byte, start, count int) []byte {
	if count > 0 {
		dst = insertInt(dst, start, count)
	}
	return append(dst, 0)
}
