package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/weirstream/weir/internal/base/reuse"
)

// errShort says that a value goes beyond the response that it is in.
var errShort = errors.New("a response ends in the middle of a value")

// reader decodes the values of one response. After the first error, which it keeps in err, it
// returns zero values.
type reader struct {
	src *bufio.Reader
	// left is the number of unread bytes of the response.
	left int
	err  error
	zero [8]byte // what fixed returns after an error
	// flexible is true if lengths are varints and structures end with tagged fields (KIP-482).
	flexible bool
}

// maxResponse bounds what a broker may answer with, as in sarama.
const maxResponse = 100 << 20

// newReader returns a reader whose err is already set if the response is too large.
func newReader(src *bufio.Reader, size int) reader {
	r := reader{src: src, left: size}
	if size > maxResponse {
		r.err = fmt.Errorf("an answer of %d bytes came; at most %d are taken", size, maxResponse)
	}
	return r
}

// fixed takes up to eight bytes, which are valid until the next call.
func (r *reader) fixed(n int) []byte {
	if r.left < n && r.err == nil {
		r.err = errShort
	}
	if r.err != nil {
		return r.zero[:n]
	}
	b, err := r.src.Peek(n)
	if err != nil {
		r.err = err
		return r.zero[:n]
	}
	_, r.err = r.src.Discard(n)
	r.left -= n
	return b
}

func (r *reader) int16() int16 { return int16(binary.BigEndian.Uint16(r.fixed(2))) }
func (r *reader) int32() int32 { return int32(binary.BigEndian.Uint32(r.fixed(4))) }
func (r *reader) int64() int64 { return int64(binary.BigEndian.Uint64(r.fixed(8))) }

// bytes takes n bytes into memory of their own, from reuse.Take.
func (r *reader) bytes(n int) []byte {
	if r.err == nil && (n < 0 || n > r.left) {
		r.err = errShort
	}
	if r.err != nil || n == 0 {
		return nil
	}
	b := reuse.Take(n)
	_, r.err = io.ReadFull(r.src, b)
	r.left -= n
	return b
}

// uvarint reads an unsigned varint of up to five bytes, as the flexible versions have them. It caps
// the result at math.MaxInt32.
func (r *reader) uvarint() int {
	v := uint64(0)
	for shift := 0; shift < 35 && r.err == nil; shift += 7 {
		b := r.fixed(1)[0]
		v |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return int(min(v, math.MaxInt32))
		}
	}
	if r.err == nil {
		r.err = errors.New("a length in a response has no end")
	}
	return 0
}

// array checks the length of an array, which the caller has just read, against the rest of the
// response. Each element has at least size bytes. It returns the number of elements to read, which
// is 0 for a null array and after an error.
func (r *reader) array(length, size int) int {
	if r.err == nil && length > r.left/size {
		r.err = fmt.Errorf("a response of %d more bytes cannot have %d elements of %d", r.left, length, size)
	}
	if r.err != nil {
		return 0
	}
	return max(length, 0) // -1 is null
}

// skip discards the next n bytes.
func (r *reader) skip(n int) {
	if r.err == nil && (n < 0 || n > r.left) {
		r.err = errShort
	}
	if r.err == nil {
		_, r.err = r.src.Discard(n)
		r.left -= n
	}
}

// string takes a string, "" if it is null.
func (r *reader) string() string {
	if r.flexible {
		return string(r.bytes(max(r.uvarint()-1, 0)))
	}
	return string(r.bytes(max(int(r.int16()), 0)))
}

// length takes the length of an array or of a byte string, -1 if it is null.
func (r *reader) length() int {
	if r.flexible {
		return r.uvarint() - 1
	}
	return int(r.int32())
}

// throttle takes throttle_time_ms.
func (r *reader) throttle() time.Duration { return time.Duration(max(r.int32(), 0)) * time.Millisecond }

// tags reads the tagged fields at the end of a structure. If the callback known is not nil, it is
// called with the tag of each field, and may read the field from r. Any unread bytes of the field
// are skipped.
func (r *reader) tags(known func(tag int)) {
	if !r.flexible {
		return
	}
	for range r.array(r.uvarint(), 2) {
		tag, size := r.uvarint(), r.uvarint()
		end := r.left - size
		if known != nil && end >= 0 {
			known(tag)
		}
		r.skip(r.left - end)
	}
}

// end returns the first error of reading, or an error if the response has unread bytes.
func (r *reader) end() error {
	if r.err == nil && r.left > 0 {
		return fmt.Errorf("a response has %d bytes too many", r.left)
	}
	return r.err
}
