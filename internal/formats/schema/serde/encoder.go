package serde

import (
	"errors"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/record"
)

// Encoder turns JSON and rows into the keys or the values of records. It belongs to one goroutine.
type Encoder struct {
	payload schema.Encoder
	// rows is payload, once Bind has reported true.
	rows schema.RowEncoder
	// prefix precedes each payload with PrefixFraming, and header goes with each record with
	// HeaderFraming. Either holds the schema ID and the message indexes.
	prefix []byte
	header record.Header
	// delimits is true with DelimitedFraming.
	delimits bool
	// restorer lets EncodeCopy keep the bytes of a source's payload; see original.go. It is nil if
	// the JSON form of the message loses nothing.
	restorer *restorer
	// guided is payload, if that is an Avro encoder. branches is that of the Writer, and trace is
	// scratch memory; see branches.go.
	guided   avro.GuidedEncoder
	branches *branchPlan
	trace    []byte
}

// NewEncoder returns an encoder of w's message. If records carry a schema ID, the schema must be
// registered first.
func (w *Writer) NewEncoder() (*Encoder, error) {
	frame, err := w.frame()
	if err != nil {
		return nil, err
	}
	payload, err := w.message.NewEncoder()
	if err != nil {
		return nil, err
	}
	restorer, err := w.newRestorer()
	if err != nil {
		return nil, err
	}
	if !LacksID(w.framing) && isBareBytes(w.message) {
		payload = bareBytesEncoder{payload}
	}

	e := &Encoder{payload: payload, restorer: restorer, branches: &w.branches, delimits: w.framing == DelimitedFraming}
	e.guided, _ = payload.(avro.GuidedEncoder)
	if w.framing == HeaderFraming {
		e.header = record.Header{Key: []byte(headerName(w.options.Key)), Value: frame}
	} else {
		e.prefix = frame
	}
	return e, nil
}

// frame returns the schema ID with the message indexes, or nil for a framing without an ID.
func (w *Writer) frame() ([]byte, error) {
	if LacksID(w.framing) {
		return nil, nil
	}
	entry := w.entry.Load()
	if entry == nil {
		return nil, errors.New("the schema is not registered yet")
	}
	id := registry.ID{Number: entry.ID}
	if w.framing == HeaderFraming {
		var ok bool
		if id, ok = registry.ParseGUID(entry.GUID); !ok {
			return nil, optionErrorf("framing",
				"header needs a GUID, which schema registry %s does not provide; expected prefix",
				w.catalog.registry.URL())
		}
	}
	return appendIndexes(appendID(nil, id), w.message.Indexes()), nil
}

// Encode appends the encoding of value, which is valid JSON, to dst. With PrefixFraming it begins
// with the schema ID. The result is never nil, because a nil value is a tombstone.
func (e *Encoder) Encode(dst, value []byte) ([]byte, error) {
	out, err := e.payload.Encode(append(dst, e.prefix...), value)
	return e.finish(dst, out, err)
}

// encodeTraced is Encode for a value of the job, which has the given trace.
func (e *Encoder) encodeTraced(dst, value []byte, trace avro.Trace) ([]byte, error) {
	out, err := e.appendPayload(append(dst, e.prefix...), value, trace)
	return e.finish(dst, out, err)
}

// finish returns the result of Encode, given that of appending the prefix and the payload to dst.
func (e *Encoder) finish(dst, out []byte, err error) ([]byte, error) {
	if err != nil {
		return dst, err
	}
	return e.complete(out, len(dst)), nil
}

// complete returns the result of Encode, given that out[start:] has the prefix and the payload.
func (e *Encoder) complete(out []byte, start int) []byte {
	if out == nil {
		out = []byte{}
	}
	return e.withLength(out, start)
}

// Header returns the header that each encoded record needs, if the framing is HeaderFraming. The
// caller must not change its bytes.
func (e *Encoder) Header() (record.Header, bool) { return e.header, e.header.Key != nil }
