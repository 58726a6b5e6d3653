package tracing

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"time"
)

// Span is one timed operation.
type Span struct {
	Trace      [16]byte
	ID, Parent [8]byte
	Name       string
	// Client marks a request to another process.
	Client     bool
	Start, End time.Time
	Attributes []Attribute
	// Error is the class of a failure, or empty. It must not contain record data.
	Error string
}

// Attribute is a named value. Its value is Text, or Number if Text is empty.
type Attribute struct {
	Key, Text string
	Number    int64
}

// NewTrace returns the root span of a new trace.
func NewTrace(name string) *Span {
	s := &Span{Name: name}
	randomize(s.Trace[:8])
	randomize(s.Trace[8:])
	randomize(s.ID[:])
	return s
}

// Child returns a new span below s.
func (s *Span) Child(name string) *Span {
	child := &Span{Trace: s.Trace, Parent: s.ID, Name: name}
	randomize(child.ID[:])
	return child
}

// randomize fills eight bytes. They are never all zero, which would be an invalid ID.
func randomize(id []byte) { binary.BigEndian.PutUint64(id, max(rand.Uint64(), 1)) }

// Traceparent returns the W3C header that makes s the sampled parent of another process's spans.
func (s *Span) Traceparent() []byte {
	header := hex.AppendEncode(append(make([]byte, 0, traceparentBytes), "00-"...), s.Trace[:])
	return append(hex.AppendEncode(append(header, '-'), s.ID[:]), "-01"...)
}

// traceparentBytes is the length of a header VERSION-TRACEID-PARENTID-FLAGS, whose fields have 2,
// 32, 16 and 2 hexadecimal digits.
const traceparentBytes = 55

// parseTraceparent returns the IDs and the sampled flag of a header. It reports false if the header
// is invalid.
func parseTraceparent(header []byte) (parent Span, sampled, ok bool) {
	if len(header) != traceparentBytes {
		return parent, false, false
	}
	// The slices are the trace ID, the parent's ID and the flags, whose lowest bit means sampled.
	// An ID of only zeros is invalid.
	var flags [1]byte
	_, badTrace := hex.Decode(parent.Trace[:], header[3:35])
	_, badID := hex.Decode(parent.ID[:], header[36:52])
	_, badFlags := hex.Decode(flags[:], header[53:])
	ok = badTrace == nil && badID == nil && badFlags == nil && parent.Trace != [16]byte{} && parent.ID != [8]byte{}
	return parent, flags[0]&1 == 1, ok
}
