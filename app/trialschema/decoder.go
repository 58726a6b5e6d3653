package trialschema

import (
	"cmp"
	"context"
	"slices"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// decoder decodes keys or values.
type decoder struct {
	key bool
	// schemas is nil for a format without schemas. format is then jsonFormat, or a format of
	// package fixedwidth.
	format  string
	schemas *serde.Decoder
	// woken gets a value when the lookup of a schema has ended.
	woken chan struct{}
}

// decoders returns the decoders of a source or a sink. A reader is nil for a format without schemas.
func decoders(keyFormat string, keys, values *serde.Reader) (list []decoder) {
	if keyFormat != "" {
		list = append(list, newDecoder(true, keyFormat, keys))
	}
	if values != nil {
		list = append(list, newDecoder(false, "", values))
	}
	return list
}

func newDecoder(key bool, format string, r *serde.Reader) decoder {
	d := decoder{key: key, format: format, woken: make(chan struct{}, 1)}
	if r != nil {
		d.schemas = r.NewDecoder(nil, func() {
			select {
			case d.woken <- struct{}{}:
			default:
			}
		})
	}
	return d
}

// addSink prepares the decoders of a sink's topic, and of the records that its encoder rejects.
func (s *Schemas) addSink(sink *topology.SinkNode) {
	key, _ := sink.SchemaOptions()
	keys, values := sink.SchemaWriters()
	topic := cmp.Or(sink.Topic, sink.TopicLabel())
	s.topics[topic] = append(s.topics[topic], decoders(key.Format, readerOf(keys), readerOf(values))...)
	if keys != nil {
		return
	}
	// A key without a schema is encoded before the record reaches the sink's encoding step. So a
	// dead letter from that step has an encoded key, and needs a decoder for it.
	s.steps[sink.Name+stepname.Encode] = decoders(key.Format, nil, nil)
	for _, from := range sink.From {
		s.steps[sink.Name+"."+from+stepname.Encode] = decoders(key.Format, nil, nil)
	}
}

func readerOf(w *serde.Writer) *serde.Reader {
	if w == nil {
		return nil
	}
	return w.Reader()
}

// Decode returns a result or a dead letter as a plain record, without the headers that hold its
// schema IDs. A key or a value that cannot be decoded stays as it is. Decode does not change r.
func (s *Schemas) Decode(ctx context.Context, topic string, r record.Record) record.Record {
	// A sink that chooses a topic for each record has its decoders under a label, not under a
	// topic.
	if sink := s.local.Config.Graph.SinkOf(topic); sink != nil && s.topics[topic] == nil {
		topic = sink.TopicLabel()
	}
	// Several decoders may apply, as when two sinks write one topic. The first that succeeds wins.
	// done[true] is for the key, and done[false] for the value.
	plain, done := r, map[bool]bool{}
	for _, d := range slices.Concat(s.topics[topic], s.steps[rejectedBy(&r)]) {
		data := &plain.Value
		if d.key {
			data = &plain.Key
		}
		if done[d.key] || *data == nil {
			continue
		}
		if decoded, err := d.decode(ctx, &r); err == nil {
			*data, done[d.key] = decoded, true
			plain.Headers = slices.DeleteFunc(slices.Clone(plain.Headers), func(h record.Header) bool {
				return d.schemas != nil && serde.IsSchemaHeader(h.Key, d.key)
			})
		}
	}
	return plain
}

// rejectedBy returns the step that has made r a dead letter, or "".
func rejectedBy(r *record.Record) string {
	for _, h := range slices.Backward(r.Headers) {
		if string(h.Key) == "weir.operator" {
			return string(h.Value)
		}
	}
	return ""
}

// decode returns the key of r as text, or its value as JSON. It waits until the schema is looked
// up. Only a key has a decoder for a format without schemas.
func (d *decoder) decode(ctx context.Context, r *record.Record) ([]byte, error) {
	switch {
	case fixedwidth.IsFormat(d.format):
		return fixedwidth.Decode(nil, d.format, r.Key)
	case d.format == jsonFormat:
		return topology.KeyText(r.Key)
	}
	for !d.schemas.Ready([]record.Record{*r}) {
		select {
		case <-d.woken:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	decoded, err := d.schemas.Decode(nil, r)
	if err == nil && d.key {
		return topology.KeyText(decoded)
	}
	return decoded, err
}
