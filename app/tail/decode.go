// Package tail decodes the records of a topic and prints them.
package tail

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

// Auto makes the decoder guess the format of each key or value from its bytes.
const Auto = "auto"

// Formats lists the formats of keys and values.
func Formats() []string {
	return slices.Concat([]string{Auto, "raw", "string"}, fixedwidth.Formats(), []string{"json"}, serde.Formats())
}

// Form tells what the bytes of a Datum are.
type Form uint8

// The forms.
const (
	Null Form = iota
	Binary
	Text
	JSON
)

// Datum is a decoded key or value.
type Datum struct {
	Form  Form
	Bytes []byte
	// HasSchema is true if a schema has decoded the bytes.
	HasSchema bool
	// Err is not nil if the data could not be decoded. Bytes then has the data as it is in the topic.
	Err error
}

var errNoRegistry = errors.New("it seems to have a schema ID; give --schema-registry, " +
	"or schema_registry.url in the pipeline file")

// Decoder decodes either the keys or the values of a topic.
type Decoder struct {
	// Waiting is called with the cause while the registry is unavailable. If it is nil, such a
	// cause is an error.
	Waiting func(cause string)

	format  string
	key     bool
	catalog *serde.Catalog
	// schemas is nil if no record can be decoded with a schema. always is true if every record is.
	schemas *serde.Decoder
	always  bool
	// woken gets a value when the lookup of a schema has ended.
	woken chan struct{}
	// objects validates JSON, and remembers the members of one object for the next.
	objects lazyjson.Finder
}

// NewDecoder returns a decoder for o.Format, which is one of Formats. It decodes each record with
// its writer schema, unless o names a file or no framing. catalog is nil without a registry.
func NewDecoder(ctx context.Context, catalog *serde.Catalog, o serde.Options) (d *Decoder, err error) {
	d = &Decoder{format: o.Format, key: o.Key, catalog: catalog, woken: make(chan struct{}, 1)}
	d.always = slices.Contains(serde.Formats(), o.Format)
	var reader *serde.Reader
	switch {
	// No record is decoded with a schema: the format rules that out, or there is no registry in
	// which to look up a schema ID.
	case o.Format == "raw", fixedwidth.IsFormat(o.Format), catalog == nil && !d.always:
		return d, nil
	// The schema cannot come from the records' IDs, so it is loaded now, as o describes it.
	case d.always && (catalog == nil || o.IsLocal() || serde.LacksID(o.Framing)):
		if catalog == nil {
			d.catalog = serde.NewCatalog(nil, nil) // it starts no lookups, so it needs no Close
		}
		if reader, err = d.catalog.Reader(ctx, o); err != nil {
			return nil, err
		}
	default:
		// Each record that has a schema ID is decoded with the schema of that ID.
		reader = catalog.OpenReader(serde.Options{Topic: o.Topic, Key: o.Key, TypeField: o.TypeField})
	}
	d.use(reader)
	return d, nil
}

// NewSchemaDecoder returns a decoder that applies the reader schema, as a job does.
func NewSchemaDecoder(catalog *serde.Catalog, reader *serde.Reader) *Decoder {
	d := &Decoder{key: reader.ReadsKeys(), catalog: catalog, always: true, woken: make(chan struct{}, 1)}
	d.use(reader)
	return d
}

func (d *Decoder) use(reader *serde.Reader) {
	d.schemas = reader.NewDecoder(nil, func() {
		select {
		case d.woken <- struct{}{}:
		default:
		}
	})
}

// Framed reports whether the key, or else the value, of r seems to have a schema ID. The ID is
// either in a header, or in the four bytes that follow a leading zero byte. There it must be a
// positive int32, as the IDs of registries are. A small int64 also begins with a zero byte, but would
// give the ID 0.
func Framed(r *scan.Record, key bool) bool {
	data := dataOf(r, key)
	if len(data) >= 5 && data[0] == 0 && binary.BigEndian.Uint32(data[1:]) != 0 &&
		binary.BigEndian.Uint32(data[1:]) < 1<<31 {
		return true
	}
	return data != nil && slices.ContainsFunc(r.Headers, func(h scan.Header) bool {
		return serde.IsSchemaHeader([]byte(h.Key), key)
	})
}

func dataOf(r *scan.Record, key bool) []byte {
	if key {
		return r.Key
	}
	return r.Value
}

// usesSchema reports whether the key or the value of r is decoded with a schema. A null never is.
// In a format without schemas, such as Auto, only data that seems to have a schema ID is.
func (d *Decoder) usesSchema(r *scan.Record) bool {
	return d.schemas != nil && dataOf(r, d.key) != nil && (d.always || Framed(r, d.key))
}

func convert(r *scan.Record) record.Record {
	out := record.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return out
}

// problemCheck is the time between two looks at the state of the registry.
const problemCheck = 100 * time.Millisecond

// Prepare loads the schemas of records, and waits until they are ready. Call it before Decode, which
// may be given only the records of the latest call.
func (d *Decoder) Prepare(ctx context.Context, records []*scan.Record) error {
	var framed []record.Record
	for _, r := range records {
		if d.usesSchema(r) {
			framed = append(framed, convert(r))
		}
	}
	for len(framed) > 0 && !d.schemas.Ready(framed) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-d.woken:
		case <-time.After(problemCheck):
			if cause := d.catalog.Problem(); cause != "" && d.Waiting == nil {
				return errors.New(cause)
			} else if cause != "" {
				d.Waiting(cause)
			}
		}
	}
	return nil
}

// Decode returns the key or the value of r.
func (d *Decoder) Decode(r *scan.Record) Datum {
	data := dataOf(r, d.key)
	switch {
	case data == nil:
		return Datum{}
	case d.usesSchema(r):
		converted := convert(r)
		text, err := d.schemas.Decode(nil, &converted)
		if err != nil {
			return Datum{Form: Binary, Bytes: data, Err: err}
		}
		return Datum{Form: JSON, Bytes: text, HasSchema: true}
	case fixedwidth.IsFormat(d.format):
		text, err := fixedwidth.Decode(nil, d.format, data)
		if err != nil {
			return Datum{Form: Binary, Bytes: data, Err: err}
		}
		return Datum{Form: JSON, Bytes: text}
	case d.format != "raw" && Framed(r, d.key):
		return Datum{Form: Binary, Bytes: data, Err: errNoRegistry}
	}
	return d.plain(data)
}

// plain classifies data without a schema as binary, JSON or text. The format Auto tries JSON only
// for a value with a brace or a bracket.
func (d *Decoder) plain(data []byte) Datum {
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return Datum{Form: Binary, Bytes: data}
	}
	tries := d.format == "json" || d.format == Auto && !d.key && bytes.ContainsAny(data, "{[")
	// json.Valid also takes space around the value, and deeper nesting.
	if tries && (d.objects.Skip(data, 0) == len(data) || json.Valid(data)) {
		// White space in a key is significant, so a key is JSON only if it is compact.
		// A JSON string and the JSON null count as text. If they were printed as JSON in a record's line,
		// a program that reads the line would take them for the unquoted text and for a tombstone.
		if text := compact(data); text[0] != '"' && text[0] != 'n' && (!d.key || len(text) == len(data)) {
			return Datum{Form: JSON, Bytes: text}
		}
	}
	return Datum{Form: Text, Bytes: data}
}

// compact returns valid JSON without the space between its tokens. That is text itself if it has none.
func compact(text []byte) []byte {
	if !mayHaveSpace(text) {
		return text
	}

	var out []byte
	copied := 0
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			end, _ := lazyjson.Skip(text, i) // the string is valid
			i = end - 1
		} else if text[i] <= ' ' {
			out, copied = append(slices.Grow(out, len(text)-copied), text[copied:i]...), i+1
		}
	}
	if copied == 0 {
		return text
	}
	return append(out, text[copied:]...)
}

// mayHaveSpace reports false only if valid JSON has no space between its tokens. Such space is at an end
// of the text, or next to a bracket, a comma or a colon. Most spaces in strings are not, so this test
// need not find the strings.
func mayHaveSpace(text []byte) bool {
	if bytes.IndexByte(text, '\n') >= 0 || bytes.IndexByte(text, '\r') >= 0 || bytes.IndexByte(text, '\t') >= 0 {
		return true
	}

	for at := 0; ; at++ {
		distance := bytes.IndexByte(text[at:], ' ')
		if distance < 0 {
			return false
		}
		at += distance
		if at == 0 || at == len(text)-1 || isOneOf(text[at+1], "}],:") ||
			isOneOf(text[at-1], "{[,:") && isOneOf(text[at+1], ` "{[-0123456789tfn`) {
			return true
		}
	}
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }
