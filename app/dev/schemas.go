package dev

import (
	"context"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/record"
)

// Encode converts the key and the value of an input record to the formats of its source, such as
// Avro. The parameter raw tells whether the key or the value is already in its final bytes, and must
// stay as it is. With a nil e, Encode changes nothing.
func Encode(e *trialschema.Encoder, r *embedded.Record, raw trialschema.Raw) error {
	if e == nil {
		return nil
	}
	content := contentOf(r)
	err := e.Encode(&content, raw)
	setContent(r, &content)
	return err
}

// Decode decodes the records of an output topic in place, with o.Schemas. Without schemas it
// changes nothing.
func (o Options) Decode(ctx context.Context, topic string, records []embedded.Record) {
	for i := 0; o.Schemas != nil && i < len(records); i++ {
		setContent(&records[i], new(o.Schemas.Decode(ctx, topic, contentOf(&records[i]))))
	}
}

// contentOf returns the key, the value and the headers of r.
func contentOf(r *embedded.Record) record.Record {
	content := record.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		content.Headers = append(content.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return content
}

func setContent(r *embedded.Record, content *record.Record) {
	r.Key, r.Value, r.Headers = content.Key, content.Value, nil
	for _, h := range content.Headers {
		r.Headers = append(r.Headers, embedded.Header{Key: string(h.Key), Value: h.Value})
	}
}
