package serde

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/record"
)

// maxKeptIDs is the number of IDs beyond which a Decoder keeps only those of the current batch.
const maxKeptIDs = 256

// noNumber is the value of Decoder.lastNumber if there is no last ID, or if that ID is a GUID and not
// a number. It equals no number that a payload can begin with.
const noNumber = -1

var errNoSchema = errors.New("there is no schema for the record; set schema_registry.url")

// Decoder turns the keys or the values of records into JSON. It belongs to one goroutine.
type Decoder struct {
	reader *Reader
	key    bool
	// fields and wake are the arguments of NewDecoder.
	fields []string
	wake   func()
	// copiedTo identifies, by fingerprint, the messages (schemas) of the sinks that write these
	// records. If a record has the same message as such a sink, and JSON cannot hold all its data,
	// the record keeps its original payload for that sink; see original.go.
	copiedTo []string
	// source and tracedFor are the arguments of TraceFor, and trace is the scratch memory of Trace.
	source    string
	tracedFor []*Writer
	trace     []byte

	// fixed is the writer schema of all records if the reader looks up no IDs.
	fixed *knownSchema
	// known holds the schemas that Ready has loaded. It is nil if fixed is set.
	known map[registry.ID]*knownSchema
	// last is the entry of known that was used last, and lastID is its key. lastNumber is the
	// unsigned number in lastID, or noNumber.
	last       *knownSchema
	lastID     registry.ID
	lastNumber int64
	// batch counts the calls of Ready, and lastReady is the number of the last call that returned true.
	batch, lastReady uint64
	// indexes is a reused buffer for the message indexes of a record.
	indexes []int
}

// knownSchema is a writer schema with the decoders of its messages.
type knownSchema struct {
	*writerSchema
	messages []*messageDecoder
	// first is the decoder of the schema's first message, for the fast path of Decode. It is nil
	// until a record has used that message.
	first *messageDecoder
	// firstBatch and lastBatch are the numbers of the first and the latest call of Ready that used
	// this entry.
	firstBatch, lastBatch uint64
}

// NewDecoder returns a decoder of the given top-level fields, or of all if fields is nil. wake is
// called from another goroutine when Ready may have become true. It must not block.
func (r *Reader) NewDecoder(fields []string, wake func()) *Decoder {
	d := &Decoder{reader: r, key: r.options.Key, fields: fields, wake: wake, lastNumber: noNumber}
	switch {
	case r.writers != nil:
		d.known = map[registry.ID]*knownSchema{}
	case len(r.schemas) > 0:
		d.fixed = &knownSchema{writerSchema: &writerSchema{schema: r.schemas[0], format: r.options.Format}}
	default:
		d.fixed = &knownSchema{writerSchema: &writerSchema{err: errNoSchema}}
	}
	return d
}

// Ready reports whether Decode can deal with all records without waiting. It never blocks. It
// starts the lookups of unknown IDs, which retry until the registry answers and then call wake.
// The schemas of these records stay available until the next call.
func (d *Decoder) Ready(records []record.Record) bool {
	if d.fixed != nil {
		return true
	}
	d.batch++
	d.last, d.lastNumber = nil, noNumber
	ready := true
	for i := range records {
		r := &records[i]
		data := d.data(r)
		// A null key or value needs no schema, and the ID of the previous record is loaded already.
		// With headers the shortcut is not safe, because an ID in a header overrides the prefix.
		if data == nil || len(r.Headers) == 0 && d.hasLastPrefix(data) {
			continue
		}
		// A record without a valid ID needs no lookup. Decode reports its error.
		if id, _, err := d.frame(r, data); err == nil && !d.load(parseID(id)) {
			ready = false
		}
	}
	if ready {
		d.lastReady = d.batch
	}
	if len(d.known) > maxKeptIDs {
		d.forgetEarlierBatches()
	}
	return ready
}

func (d *Decoder) data(r *record.Record) []byte {
	if d.key {
		return r.Key
	}
	return r.Value
}

// hasLastPrefix reports whether data begins with the schema ID of d.last.
func (d *Decoder) hasLastPrefix(data []byte) bool {
	return len(data) >= numberSize && data[0] == numberMagic && int64(binary.BigEndian.Uint32(data[1:])) == d.lastNumber
}

// frame returns the bytes of r that begin with the schema ID: a header, or else data.
func (d *Decoder) frame(r *record.Record, data []byte) (id []byte, inHeader bool, err error) {
	if header := schemaHeader(r.Headers, d.key); header != nil {
		if idSize(header, true) == 0 {
			return nil, true, errHeaderID
		}
		return header, true, nil
	}
	if idSize(data, false) == 0 {
		return nil, false, missingID(data, d.key)
	}
	return data, false, nil
}

// load makes the schema of id available, and reports whether that was possible without waiting.
func (d *Decoder) load(id registry.ID) bool {
	if d.last != nil && id == d.lastID {
		return true
	}
	k := d.known[id]
	// The answer "not found" expires, and the ID is then looked up again. But the answer is kept
	// until a call of Ready has succeeded with it, and for the rest of a call that has used it.
	// Otherwise a batch with many unknown IDs would never be ready, because the first answer expires
	// before the last one arrives.
	if k == nil || k.firstBatch <= d.lastReady && k.lastBatch != d.batch && k.expired() {
		delete(d.known, id)
		w := d.reader.writers.get(id, d)
		if w == nil {
			return false
		}
		k = &knownSchema{writerSchema: w, firstBatch: d.batch}
		d.known[id] = k
	}
	k.lastBatch = d.batch
	d.remember(id, k)
	return true
}

func (d *Decoder) remember(id registry.ID, k *knownSchema) {
	d.last, d.lastID, d.lastNumber = k, id, noNumber
	if !id.IsGUID {
		d.lastNumber = int64(uint32(id.Number))
	}
}

func (d *Decoder) forgetEarlierBatches() {
	for id, k := range d.known {
		if k.lastBatch != d.batch {
			delete(d.known, id)
		}
	}
}

// Decode appends the key or the value of r to dst as JSON. That key or value must not be nil, and r
// must be one of the records for which the last call of Ready returned true. Any error other than
// [ErrSkipped] means that this record is invalid.
func (d *Decoder) Decode(dst []byte, r *record.Record) ([]byte, error) {
	out, err := d.decode(dst, r)
	if err != nil {
		return dst, d.explain(r, err)
	}
	return out, nil
}

func (d *Decoder) decode(dst []byte, r *record.Record) ([]byte, error) {
	if data := d.data(r); len(r.Headers) == 0 && d.hasLastPrefix(data) {
		if m, payload := d.last.usual(data[numberSize:]); m != nil {
			return m.decode(dst, payload)
		}
	}
	m, payload, err := d.open(r)
	if err != nil {
		return dst, err
	}
	return m.decode(dst, payload)
}

// usual returns the decoder and the payload if b, the bytes after the schema ID, selects the
// schema's first message. It returns nil if b has another message or the decoder does not exist
// yet. Avro and JSON have one message and no message indexes, so all of b is the payload. Protobuf
// selects its first message with a single zero byte.
func (k *knownSchema) usual(b []byte) (*messageDecoder, []byte) {
	switch {
	case k.first == nil || k.first.indexes == nil:
		return k.first, b
	case len(b) > 0 && b[0] == 0:
		return k.first, b[1:]
	}
	return nil, nil
}

// open returns the decoder and the payload of r.
func (d *Decoder) open(r *record.Record) (*messageDecoder, []byte, error) {
	data := d.data(r)
	if !d.reader.framed {
		return d.bare(data)
	}
	id, inHeader, err := d.frame(r, data)
	if err != nil {
		return nil, nil, err
	}
	m, rest, err := d.message(d.schemaOf(parseID(id)), id[idSize(id, inHeader):])
	if inHeader {
		return m, data, err
	}
	return m, rest, err
}

// bare returns the decoder and the payload for data without a schema ID. All such payloads have
// the reader's only message.
func (d *Decoder) bare(data []byte) (*messageDecoder, []byte, error) {
	k := d.fixed
	if k.err != nil {
		return nil, nil, k.err
	}
	if k.messages == nil {
		k.messages = append(k.messages, d.newMessageDecoder(k, d.reader.messages[0]))
	}
	if d.reader.options.Framing == DelimitedFraming {
		payload, err := onlyMessage(data)
		return k.messages[0], payload, err
	}
	return k.messages[0], data, nil
}

// schemaOf returns the writer schema of id, which Ready must have loaded.
func (d *Decoder) schemaOf(id registry.ID) *knownSchema {
	switch {
	case d.fixed != nil:
		return d.fixed
	case d.last != nil && id == d.lastID:
		return d.last
	}
	k := d.known[id]
	if k == nil {
		// An error would make a dead letter of a record that may be intact.
		panic("serde: Decode was called for a record that Ready has not accepted")
	}
	d.remember(id, k)
	return k
}

// message returns the decoder for b, the bytes after the schema ID, and b without message indexes.
// It creates the decoder at the first record of each message.
func (d *Decoder) message(k *knownSchema, b []byte) (*messageDecoder, []byte, error) {
	if k.err != nil {
		return nil, nil, k.err
	}
	d.indexes = d.indexes[:0]
	if k.format == Protobuf {
		var err error
		if d.indexes, b, err = readIndexes(d.indexes, b); err != nil {
			return nil, nil, err
		}
	}
	for _, m := range k.messages {
		if slices.Equal(m.indexes, d.indexes) {
			return m, b, nil
		}
	}
	indexes := append([]int(nil), d.indexes...)
	writer, err := k.schema.At(indexes)
	if err != nil {
		return nil, nil, err
	}
	d.reader.warnOfOtherCount(k, indexes, writer)
	m := d.newMessageDecoder(k, writer)
	m.indexes = indexes
	k.messages = append(k.messages, m)
	if indexes == nil || slices.Equal(indexes, []int{0}) {
		k.first = m
	}
	return m, b, nil
}
