package serde

// JSON cannot hold everything that an Avro or Protobuf payload can; see schema.Lossy. Decoding such
// a payload and encoding it again would change it. So if a sink writes a source's records with the
// source's schema, the original payload travels with its record in an internal header. The header's
// value is record.InternalPrefix, the fingerprint of the message and the payload.
//
// The internal header reuses the name of the schema ID header. That name is free, because a source
// with a schema removes the schema ID header from its records.

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/record"
)

// originalPrefix returns the start of the header for the payloads of m, or "" if they need none.
func originalPrefix(m schema.Message) string {
	if lossy, ok := m.(schema.Lossy); ok {
		if sum, ok := lossy.Fingerprint(); ok {
			return string(binary.BigEndian.AppendUint64([]byte(record.InternalPrefix), sum))
		}
	}
	return ""
}

// lossDetector holds what Original needs to find the payloads of one writer message that decoding
// and encoding would change. prefix is the result of originalPrefix for the message.
type lossDetector struct {
	prefix  string
	encoder schema.Encoder
	buf     []byte
}

// KeepOriginalsFor makes Original return the payloads that the writers need for exact copies. It must
// be called before the first record is decoded.
func (d *Decoder) KeepOriginalsFor(writers []*Writer) {
	for _, w := range writers {
		if prefix := originalPrefix(w.message); prefix != "" {
			d.copiedTo = append(d.copiedTo, prefix)
		}
	}
}

// newMessageDecoder returns the decoder of writer, which is a message of k. It adds a lossDetector
// if a sink writes with a message of the same fingerprint, and a tracer if a sink needs one.
func (d *Decoder) newMessageDecoder(k *knownSchema, writer schema.Message) *messageDecoder {
	m := d.reader.newMessageDecoder(k, writer, d.fields)
	m.tracer = d.newTracer(writer)
	if d.copiedTo == nil {
		return m
	}
	if prefix := originalPrefix(writer); slices.Contains(d.copiedTo, prefix) {
		if encoder, err := writer.NewEncoder(); err == nil { // the sink has an encoder of the same message
			m.loss = &lossDetector{prefix: prefix, encoder: encoder}
		}
	}
	return m
}

// Original returns the internal header with the payload of r, if a sink needs it. That is the case
// if encoding the JSON again fails or gives other bytes. decoded is the result of Decode for r. The
// header is in the memory of b.
func (d *Decoder) Original(b *record.Batch, r *record.Record, decoded []byte) (h record.Header, needed bool) {
	if d.copiedTo == nil {
		return h, false
	}
	m, payload, err := d.open(r)
	if err != nil || m.loss == nil {
		return h, false
	}
	l := m.loss
	l.buf, err = l.encoder.Encode(l.buf[:0], decoded)
	if err == nil && bytes.Equal(l.buf, payload) {
		return h, false
	}
	name := headerName(d.key)
	memory := append(append(append(b.Alloc(len(name) + len(l.prefix) + len(payload))[:0], name...), l.prefix...),
		payload...)
	return record.Header{Key: memory[:len(name):len(name)], Value: memory[len(name):]}, true
}

// restorer is the part of an Encoder that writes original payloads.
type restorer struct {
	prefix  []byte
	key     bool
	message schema.Lossy
	decoder schema.Decoder
	// tracer is nil unless the format is Avro. trace is its latest result.
	tracer *avro.Tracer
	trace  []byte
	// These are scratch buffers. text is the JSON of an original payload. before is the encoding of
	// that JSON, and after is the encoding of the edited value; see schema.Lossy.Merge.
	text, before, after []byte
}

// newRestorer returns nil if the message of w loses nothing.
func (w *Writer) newRestorer() (r *restorer, err error) {
	prefix := originalPrefix(w.message)
	if lossy, ok := w.message.(schema.Lossy); ok && prefix != "" {
		r = &restorer{prefix: []byte(prefix), key: w.options.Key, message: lossy}
		r.tracer = avro.NewTracer(w.message, schema.DecodeOptions{})
		r.decoder, err = w.message.NewDecoder(schema.DecodeOptions{Key: r.key})
	}
	return r, err
}

// originalIn returns the original payload of a source's value, if its headers have one for e.
func (e *Encoder) originalIn(headers []record.Header, isSourceValue bool) (original []byte, found bool) {
	if e.restorer == nil || !isSourceValue {
		return nil, false
	}
	return bytes.CutPrefix(schemaHeader(headers, e.restorer.key), e.restorer.prefix)
}

// EncodeCopy encodes a value of the job. headers are those of its record. If they have a trace, the
// copied unions keep their branches. If isSourceValue is true, the value comes from a source, perhaps
// with edited fields. If the headers then have the original payload, and that can be decoded and
// encoded again, the unedited fields keep their bytes.
func (e *Encoder) EncodeCopy(dst, value []byte, headers []record.Header, isSourceValue bool) ([]byte, error) {
	r, trace := e.restorer, e.traceIn(headers)
	original, found := e.originalIn(headers, isSourceValue)
	if !found {
		return e.encodeTraced(dst, value, trace)
	}
	var err error
	if r.text, err = r.decoder.Decode(r.text[:0], original); err != nil {
		return e.encodeTraced(dst, value, trace)
	}
	if dst == nil {
		dst = []byte{} // nil is a tombstone
	}
	// The value was not edited.
	if bytes.Equal(r.text, value) && !e.branches.replaces {
		return e.withLength(append(append(dst, e.prefix...), original...), len(dst)), nil
	}

	if r.tracer != nil {
		r.trace = r.tracer.Append(r.trace[:0], original)
	}
	if !e.branches.replaces {
		trace = r.trace
	}
	if r.after, err = e.appendPayload(r.after[:0], value, trace); err != nil {
		return dst, err
	}
	if r.before, err = e.appendPayload(r.before[:0], r.text, r.trace); err != nil {
		return e.encodeTraced(dst, value, trace)
	}
	return e.withLength(r.message.Merge(append(dst, e.prefix...), original, r.before, r.after), len(dst)), nil
}
