package weir

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/typedjson"
	"github.com/weirstream/weir/topology/invoke"
)

// encoder holds the JSON of the state and the results that a user's function (see WithFunc)
// produces in one invocation, which is its call for one event. It remembers the first error.
type encoder struct {
	// buf holds the values so far. They stay valid when it grows, because append leaves the old array.
	buf []byte
	err error
}

// maxEncoderBuffer is the size from which an encoder starts a new buffer, so that it does not keep
// the memory of one large invocation, or pile up the JSON of each state if the function calls
// SetState many times.
const maxEncoderBuffer = invoke.MaxStateBytes

// reset prepares e for the next invocation of a function. It invalidates the values so far.
func (e *encoder) reset() {
	e.buf, e.err = e.buf[:0], nil
	if cap(e.buf) > maxEncoderBuffer {
		e.buf = nil
	}
}

// encode appends the JSON of value to the buffer of e and returns it. The result is valid until
// reset. After a failure, this call and later ones return nil, and e.err has the error. The
// parameter what names the value in that error, as in "the state".
func encode[T any](e *encoder, of *typedjson.Encoder[T], what string, value *T) []byte {
	if e.err != nil {
		return nil
	}
	if len(e.buf) > maxEncoderBuffer {
		e.buf = nil
	}
	start := len(e.buf)
	buf, err := of.Append(e.buf, value)
	if err != nil {
		e.err = fmt.Errorf("%s has no JSON form: %w", what, err)
		return nil
	}
	e.buf = buf
	return buf[start:]
}
