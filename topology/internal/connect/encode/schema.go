package encode

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/step"
)

// SchemaEncoder is the step.Func that encodes keys and values with their schemas. It runs in the
// subtask that writes the record, so the partition is chosen by the key's text, and not by its
// encoded bytes.
type SchemaEncoder struct {
	sink *Sink
	// convert turns the stream's values into the sink's format. If that format has schemas, it
	// turns them into JSON, which the field values then encodes. It is nil if they have that form
	// already.
	convert *format.Encoder
	// rows lets values encode a row without convert. It is nil if the values are no rows, or if their
	// schema takes none.
	rows *cellReader
	// keys and values are nil for a format without schemas.
	keys, values *serde.Encoder
	// groups is the number of key groups of the job.
	groups int
	// text, encoded and cut are scratch memory.
	text, encoded, cut []byte
}

// NewSchemaEncoder returns the encoder of one subtask, for a job with the given number of key groups.
func (s *Sink) NewSchemaEncoder(convert *format.Encoder, groups int) (e *SchemaEncoder, err error) {
	e = &SchemaEncoder{sink: s, convert: convert, groups: groups}
	if e.keys, err = s.key.encoder(); err != nil {
		return nil, err
	}
	e.values, err = s.value.encoder()
	if e.values != nil && convert != nil {
		e.rows = newCellReader(convert, e.values, s.value.writer.Type())
	}
	return e, err
}

// encoder returns the encoder of one subtask, or nil for a format without schemas. Its errors stop
// the job, as when the schemas were never loaded.
func (p *part) encoder() (e *serde.Encoder, err error) {
	if p.writer != nil {
		e, err = p.writer.NewEncoder()
	} else if p.options.Format != "" {
		err = schemas.ErrUnresolved
	}
	return e, step.Stop(err)
}

// Apply implements step.Func. After an error r is unchanged.
func (e *SchemaEncoder) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	out := *r
	hasCells := e.rows != nil && e.rows.load(r.Value)
	if e.convert != nil && !hasCells {
		if _, err := e.convert.Apply(b, &out); err != nil {
			return false, err
		}
	}
	out.Headers = schemas.WithoutIDs(out.Headers, e.keys != nil, e.values != nil)
	if e.keys != nil && out.Key != nil {
		// The key group decides the partition. Compute it now, while the key is still text.
		if out.Group == record.NoGroup {
			out.Group = record.GroupOf(out.Key, e.groups)
		}
		if out.Key, err = e.key(b, out.Key, r.Headers); err != nil {
			return false, fmt.Errorf("key: %w", err)
		}
		addID(&out, e.keys)
	}
	if e.values != nil && out.Value != nil {
		if hasCells {
			out.Value, err = e.row(b, out.Value, r.Headers)
		} else {
			out.Value, err = e.value(b, out.Value, r.Headers)
		}
		if err != nil {
			return false, err
		}
		addID(&out, e.values)
	}
	*r = out
	return true, nil
}

// addID adds the header with the schema ID to r, if e writes the ID as a header.
func addID(r *record.Record, e *serde.Encoder) {
	if h, ok := e.Header(); ok {
		r.Headers = append(slices.Clip(r.Headers), h)
	}
}

// key encodes a key. Its timestamps are never cut, because two keys could then become one.
func (e *SchemaEncoder) key(b *record.Batch, key []byte, headers []record.Header) (_ []byte, err error) {
	if e.text, err = appendKeyJSON(e.text[:0], key, e.sink.key.writer.Type()); err != nil {
		return nil, err
	}
	out, err := e.encode(b, e.keys, &e.sink.key, e.text, headers)
	if err != nil && logical.CutTimes(e.text, e.sink.key.writer.Type()) {
		err = fmt.Errorf("%w; without those digits, two keys could become one; give the key a schema with a finer unit, "+
			"or drop the digits before the key is made, in SQL by declaring its column as TIMESTAMP(3) or TIMESTAMP_LTZ(3)", err)
	}
	return out, err
}

// row encodes a row whose cells are loaded. If the encoder does not take those, the row's JSON has
// the result or the error.
func (e *SchemaEncoder) row(b *record.Batch, value []byte, headers []record.Header) ([]byte, error) {
	e.sink.noteCut(e.sink.CutsTimes && e.rows.cutTimes())
	if out, ok := e.values.EncodeRow(e.encoded[:0], e.rows.cells, headers, e.sink.value.copies); ok {
		e.encoded = out
		return format.Copy(b, out), nil
	}

	text, err := e.convert.Encode(value)
	if err != nil {
		return nil, err
	}
	return e.value(b, text, headers)
}

// value encodes the JSON of a value. If that fails, it tries again without the fields that the
// pipeline does not know, as a reader's schema leaves them out in Avro. Otherwise a producer that
// adds a field would make every record an error.
func (e *SchemaEncoder) value(b *record.Batch, value []byte, headers []record.Header) ([]byte, error) {
	value = e.fitted(value)
	out, err := e.encode(b, e.values, &e.sink.value, value, headers)
	if err == nil {
		return out, nil
	}
	// The known fields are those of the stream's type. A derived schema may have further ones, from
	// schema.fields, so its own type is used.
	known := e.sink.value.known
	if e.sink.value.derives() {
		known = e.sink.value.writer.Type()
	}
	e.text = e.sink.appendKnown(e.text[:0], lazyjson.Trim(value), known)
	return e.encode(b, e.values, &e.sink.value, e.text, headers)
}

// fitted returns the JSON of a value. With excess_digits: cut, its timestamps lose the
// digits that the schema cannot keep. The result is valid until the next call.
func (e *SchemaEncoder) fitted(text []byte) []byte {
	if !e.sink.CutsTimes || !logical.MayCut(text) {
		return text
	}

	e.cut = append(e.cut[:0], lazyjson.Trim(text)...)
	e.sink.noteCut(logical.CutTimes(e.cut, e.sink.value.writer.Type()))
	return e.cut
}

// noteCut makes HasCut report true if a timestamp has changed.
func (s *Sink) noteCut(changed bool) {
	if changed && !s.HasCut() {
		s.hasCut.Store(true)
	}
}

// encode encodes a key or a value of p. The headers of its record may have what its JSON lacks.
func (e *SchemaEncoder) encode(
	b *record.Batch, with *serde.Encoder, p *part, text []byte, headers []record.Header,
) ([]byte, error) {
	out, err := with.EncodeCopy(e.encoded[:0], text, headers, p.copies)
	if err != nil {
		return nil, err
	}
	e.encoded = out
	return format.Copy(b, out), nil
}

// appendKnown appends a valid JSON value without the fields that the records in t lack, at any
// depth. The sink remembers the name of the first such field, for LeftOut.
func (s *Sink) appendKnown(dst, value []byte, t *schema.Type) []byte {
	start := len(dst) + 1
	separate := func() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
	}
	switch {
	case value[0] == '[' && t.Kind == schema.List:
		dst = append(dst, '[')
		_ = lazyjson.Elements(value, func(element []byte) error { // value is valid
			separate()
			dst = s.appendKnown(dst, element, t.Element)
			return nil
		})
		return append(dst, ']')
	case value[0] == '{' && (t.Kind == schema.Record || t.Kind == schema.Map):
		dst = append(dst, '{')
		_ = lazyjson.Members(value, func(name, member []byte) error { // value is valid
			inner := t.Element
			if t.Kind == schema.Record {
				inner = t.Field(string(name))
			}
			if inner != nil {
				separate()
				dst = s.appendKnown(append(lazyjson.AppendQuoted(dst, name), ':'), member, inner)
			} else if s.leftOut.Load() == nil {
				s.leftOut.Store(new(clip.Middle(string(name), maxShownKey)))
			}
			return nil
		})
		return append(dst, '}')
	}
	return append(dst, value...)
}
