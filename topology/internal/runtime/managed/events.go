package managed

import (
	"encoding/base64"
	"encoding/binary"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// An event is a record as the user's function sees it: with its value as JSON, and with an ID that
// is the same after a restart. The ID is the topic, partition and offset of the input record. Each
// flat_map on the way adds the index of its result, because it makes several records from one. A
// record carries those indexes at the end of its origin (Stamp.Origin), the bytes that tell which
// input record it came from.

// Events turns the records of an operator into events. It belongs to one goroutine.
type Events struct {
	// encoder converts a value to JSON. It is nil for JSON and for raw bytes.
	encoder *format.Encoder
	raw     bool
	// topics has the topic of each source. It is nil if offsets do not identify the records.
	topics []string
	// indexes is the number of flat_map operators that a record has passed. Each has added an index
	// to its origin.
	indexes int
	buf     []byte
}

// Input describes the records that an operator receives.
type Input struct {
	// Shape has the format and the fields of the records.
	Shape format.Shape
	// identified is true if topic, partition, offset and flat_map indexes tell each record from all
	// others. indexes is the number of flat_map operators upstream.
	identified bool
	indexes    int
}

// InputOf returns the input of the operator that c compiles. The operator must set
// verb.Compiled.UsesIDs, or the flat_map operators upstream do not add their indexes to the origin.
func InputOf(c *verb.Compiler) Input {
	return Input{Shape: c.In, identified: c.Identified, indexes: c.Indexes}
}

// NewEvents returns the converter for an input.
func NewEvents(ctx *verb.Context, in Input) (_ *Events, err error) {
	e := &Events{raw: in.Shape.Format == format.Raw, indexes: in.indexes}
	for i := 0; in.identified && i < len(ctx.Sources); i++ {
		e.topics = append(e.topics, ctx.Topic(int32(i)))
	}
	if !e.raw {
		e.encoder, err = format.NewEncoder(in.Shape, format.JSON)
	}
	return e, err
}

// Read fills event with the content of r, and leaves event.State empty. Raw bytes become a JSON
// string in base64.
func (e *Events) Read(event *invoke.Event, b *record.Batch, r *record.Record) (err error) {
	*event = invoke.Event{
		Key: r.Key, Headers: record.PublicHeaders(r.Headers), Time: r.Timestamp, Partition: r.Partition, Offset: r.Offset,
	}
	event.Topic, event.Suffix = e.Identify(r)
	if e.raw && r.Value != nil {
		e.buf = append(base64.StdEncoding.AppendEncode(append(e.buf[:0], '"'), r.Value), '"')
		event.Value = e.buf
		return nil
	}
	event.Value, err = e.Value(b, r)
	return err
}

// Converts reports whether the method Value has to convert the values of the records to JSON.
func (e *Events) Converts() bool { return e.encoder != nil }

// Value returns the value of r as JSON, in the memory of r or b. It returns raw bytes unchanged.
func (e *Events) Value(b *record.Batch, r *record.Record) ([]byte, error) {
	if r.Value == nil || e.encoder == nil {
		return r.Value, nil
	}
	encoded := record.Record{Value: r.Value}
	_, err := e.encoder.Apply(b, &encoded)
	return encoded.Value, err
}

// indexSize is the number of bytes that each flat_map appends to the origin of a record.
const indexSize = 4

// Identify returns the parts of the ID of r, its idempotency key, besides the partition and the
// offset. suffix has the flat_map indexes, such as "/2/0". topic is empty if r has no ID: offsets
// do not identify the input, r comes from no source, or its origin lacks the indexes.
func (e *Events) Identify(r *record.Record) (topic, suffix string) {
	if r.Source < 0 || int(r.Source) >= len(e.topics) {
		return "", ""
	}
	if e.indexes == 0 {
		return e.topics[r.Source], ""
	}
	if r.Stamp == nil || len(r.Stamp.Origin) < e.indexes*indexSize {
		return "", ""
	}
	e.buf = e.buf[:0]
	for rest := r.Stamp.Origin[len(r.Stamp.Origin)-e.indexes*indexSize:]; rest != ""; rest = rest[indexSize:] {
		e.buf = strconv.AppendUint(append(e.buf, '/'), uint64(binary.BigEndian.Uint32([]byte(rest[:indexSize]))), 10)
	}
	return e.topics[r.Source], string(e.buf)
}

// Numbered reports whether Identify needs the origin of a record.
func (e *Events) Numbered() bool { return e.indexes > 0 }
