package appended

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Two records are equal if they have the same key and value, and the same headers if the sink computes
// any. The partition and the timestamp do not count, and neither do the parts that come from the clock.

// maxDepth limits the nesting at which a volatile field is found.
const maxDepth = 8

// contents turns records into the bytes that are compared. Its results are valid until its next call.
type contents struct {
	volatile        topology.Volatile
	comparesHeaders bool
	// recoder gives an older record the sink's present schema ID. decoder finds the fields in a value
	// with a schema. Each is nil unless it is needed.
	recoder *serde.Recoder
	decoder *decode.Decoder

	content, sample, value []byte
}

func newContents(s *Scope) (c *contents, err error) {
	use := topology.UseOf(s.Graph, s.Topic)
	c = &contents{volatile: s.use.Volatile, comparesHeaders: use.Headers && !s.use.Volatile.Headers}
	if use.Values != nil && len(c.volatile.Fields) > 0 {
		c.decoder = decode.SchemasOf(nil, use.Values).NewDecoder()
		return c, nil
	}
	c.recoder, err = use.Values.NewRecoder()
	return c, err
}

// recode prepares the records of the topic for c.of.
func (c *contents) recode(ctx context.Context, records []record.Record) error {
	if c.recoder == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	return c.recoder.Recode(ctx, records)
}

// of returns the compared parts of a record, and the sample from which recordOf restores it.
func (c *contents) of(ctx context.Context, r *record.Record) (content, sample []byte, err error) {
	c.sample = appendHeaders(sized.AppendOptional(sized.AppendOptional(c.sample[:0], r.Key), r.Value), r.Headers)
	if len(c.volatile.Fields) == 0 && !c.volatile.Key && (c.comparesHeaders || len(r.Headers) == 0) {
		return c.sample, c.sample, nil
	}

	key, value := r.Key, r.Value
	if c.volatile.Key {
		key = nil
	}
	if len(c.volatile.Fields) > 0 && value != nil {
		if value, err = c.decoded(ctx, r); err != nil {
			return nil, nil, err
		}
		c.value = c.appendSteady(c.value[:0], value, 0)
		value = c.value
	}
	c.content = sized.AppendOptional(sized.AppendOptional(c.content[:0], key), value)
	if c.comparesHeaders {
		c.content = appendHeaders(c.content, r.Headers)
	}
	return c.content, c.sample, nil
}

// decoded returns the value of r without its schema. A value that does not fit keeps its bytes.
func (c *contents) decoded(ctx context.Context, r *record.Record) ([]byte, error) {
	if c.decoder == nil {
		return r.Value, nil
	}
	for began := time.Now(); ; {
		b, err := c.decoder.Decode(ctx, destination.Batch{Records: []record.Record{*r}})
		if err == nil {
			return b.Records[0].Value, nil
		}
		if !errors.Is(err, decode.ErrNoSchemaYet) || time.Since(began) > scan.Patience {
			return nil, err
		}
	}
}

// appendSteady appends a JSON object without the values of its volatile fields, which may also be
// absent. It appends any other value unchanged. Below an object with such a field, a member with the
// same name is another field, unless the query nests its records.
func (c *contents) appendSteady(dst, value []byte, depth int) []byte {
	if len(value) == 0 || value[0] != '{' || depth == maxDepth {
		return append(dst, value...)
	}
	below := depth + 1
	if !c.volatile.Nests && bytes.IndexByte(value[1:], '{') >= 0 && c.hasVolatile(value) {
		below = maxDepth
	}

	out := append(dst, '{')
	err := lazyjson.Members(value, func(name, member []byte) error {
		if !slices.Contains(c.volatile.Fields, string(name)) {
			out = append(c.appendSteady(sized.Append(out, name), member, below), ',')
		}
		return nil
	})
	if err != nil {
		return append(out[:len(dst)], value...)
	}
	return append(out, '}')
}

// hasVolatile reports whether a member of a JSON object is a volatile field.
func (c *contents) hasVolatile(object []byte) (found bool) {
	err := lazyjson.Members(object, func(name, _ []byte) error {
		found = found || slices.Contains(c.volatile.Fields, string(name))
		return nil
	})
	return found && err == nil
}

func appendHeaders(dst []byte, headers []record.Header) []byte {
	for _, h := range headers {
		dst = sized.AppendOptional(sized.Append(dst, h.Key), h.Value)
	}
	return dst
}

// recordOf restores a record from its sample. It returns nil for nil.
func recordOf(sample []byte) *scan.Record {
	if sample == nil {
		return nil
	}
	rest := slices.Clone(sample)
	optional := func() (field []byte) {
		length, size := binary.Uvarint(rest)
		rest = rest[size:]
		if length > 0 {
			field, rest = rest[:length-1], rest[length-1:]
		}
		return field
	}

	r := &scan.Record{Key: optional()}
	r.Value = optional()
	for len(rest) > 0 {
		var name []byte
		name, rest, _ = sized.Cut(rest) // appendHeaders has written it
		r.Headers = append(r.Headers, scan.Header{Key: string(name), Value: optional()})
	}
	return r
}
