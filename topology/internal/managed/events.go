package managed

import (
	"encoding/base64"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// Events turns the records of an operator into events. It belongs to one goroutine.
type Events struct {
	// encoder is nil for JSON and for raw bytes.
	encoder *format.Encoder
	raw     bool
	// topics has the topic of each source. It is nil if offsets do not identify the records.
	topics []string
	buf    []byte
}

// NewEvents returns the converter for an input; see verb.Compiler.Identified.
func NewEvents(ctx *verb.Context, in format.Shape, identified bool) (_ *Events, err error) {
	e := &Events{raw: in.Format == format.Raw}
	for i := 0; identified && i < len(ctx.Sources); i++ {
		e.topics = append(e.topics, ctx.Topic(int32(i)))
	}
	if !e.raw {
		e.encoder, err = format.NewEncoder(in, format.JSON)
	}
	return e, err
}

// Read sets event to r, without state. Raw bytes become a JSON string in base64.
func (e *Events) Read(event *invoke.Event, b *record.Batch, r *record.Record) error {
	*event = invoke.Event{Key: r.Key, Value: r.Value, Headers: r.Headers, Time: r.Timestamp, Partition: r.Partition, Offset: r.Offset}
	if r.Source >= 0 && int(r.Source) < len(e.topics) {
		event.Topic = e.topics[r.Source]
	}
	switch {
	case r.Value == nil:
	case e.raw:
		e.buf = append(base64.StdEncoding.AppendEncode(append(e.buf[:0], '"'), r.Value), '"')
		event.Value = e.buf
	case e.encoder != nil:
		encoded := record.Record{Value: r.Value}
		if _, err := e.encoder.Apply(b, &encoded); err != nil {
			return err
		}
		event.Value = encoded.Value
	}
	return nil
}
