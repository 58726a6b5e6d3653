// Package decode is the first step of a source with a schema, an envelope or a key format. It turns
// values into JSON and keys into text, so that no later step sees a schema ID.
package decode

import (
	"cmp"
	"strings"

	"github.com/weirstream/weir/internal/schema"
	"github.com/weirstream/weir/internal/schema/serde"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// The values of the key envelope.
const (
	Debezium = "debezium"
	Connect  = "connect"
)

// Properties returns the keys of a source that Compile reads.
func Properties() []verb.Property {
	return []verb.Property{
		{Name: "schema", Form: verb.Section, Keys: schemas.SourceKeys(), Doc: "Schema of the values, for the formats avro, protobuf and json_schema."},
		{
			Name: "key_format", Enum: schemas.KeyFormats(),
			Doc: "Format of the keys, which are decoded to text. The default is raw, or the format of the values with envelope: debezium.",
		},
		{Name: "key_schema", Form: verb.Section, Keys: schemas.Without(schemas.SourceKeys(), "type_field"), Doc: "Schema of the keys."},
	}
}

// Source describes how the records of a source are decoded.
type Source struct {
	// ValueType and KeyType are nil unless a schema gives them. With an envelope, ValueType is the
	// type of a row.
	ValueType, KeyType *schema.Type
	// Envelope is Debezium, Connect or empty.
	Envelope string
	// Fields lists the only top-level fields that the pipeline reads. It is nil for all.
	Fields []string

	value, key part
}

// part describes the keys or the values.
type part struct {
	format string
	// reader is nil if the format has no schemas, or if they are not loaded.
	reader *serde.Reader
}

// Spec is what Compile needs of a source.
type Spec struct {
	Topic, Format string
	// Args has the keys of Properties as Items, and the path of the source.
	Args verb.Arg
	// Decimals are the fields that the source declares as decimal.
	Decimals []string
}

// Compile checks the keys of a source and loads its schemas. It returns nil if the records need no
// decoding.
func Compile(r *schemas.Resolver, spec Spec) *Source {
	get := func(name string) verb.Arg { return schemas.Get(spec.Args, name) }
	s := &Source{}
	s.value.format, s.key.format = spec.Format, r.Enum(get("key_format"), Properties())
	if s.Envelope == Debezium {
		s.key.format = cmp.Or(s.key.format, spec.Format)
	}
	s.ValueType = s.value.load(r, &schemas.Part{Topic: spec.Topic, Format: spec.Format, Section: get("schema")})
	s.KeyType = s.key.load(r, &schemas.Part{Topic: spec.Topic, Format: s.key.format, Key: true, Section: get("key_schema")})
	if !s.DecodesValues() && !s.DecodesKeys() {
		return nil
	}
	return s
}

// load loads the schema of p, and returns its type.
func (p *part) load(r *schemas.Resolver, of *schemas.Part) *schema.Type {
	keys := schemas.SourceKeys()
	if of.Key {
		keys = schemas.Without(keys, "type_field")
	}
	options, ok := r.Options(of, keys)
	if !ok || !r.Active() {
		return nil
	}
	var err error
	if p.reader, err = r.Catalog.Reader(r.Context, options); !r.Report(of.Section, err) {
		return nil
	}
	return p.reader.Type()
}

// DecodesValues reports whether the values become valid JSON. It is false for a nil Source.
func (s *Source) DecodesValues() bool {
	return s != nil && (s.Envelope != "" || schemas.IsFormat(s.value.format))
}

// DecodesKeys reports whether the keys change. It is false for a nil Source.
func (s *Source) DecodesKeys() bool {
	return s != nil && s.key.format != "" && s.key.format != "raw" && s.key.format != "string"
}

// HasSchema reports whether the keys or the values have a format with schemas. It is false for a nil
// Source.
func (s *Source) HasSchema() bool {
	return s != nil && (schemas.IsFormat(s.value.format) || schemas.IsFormat(s.key.format))
}

// IsTable reports whether the records are the changes of a table. It is false for a nil Source.
func (s *Source) IsTable() bool { return s != nil && s.Envelope == Debezium }

// CanSkip reports whether Fields has an effect. It is false for a nil Source.
func (s *Source) CanSkip() bool {
	return s != nil && s.Envelope == "" && (s.value.format == serde.Avro || s.value.format == serde.Protobuf)
}

// Format names the format and the envelope of the values.
func (s *Source) Format() string { return strings.TrimSpace(s.Envelope + " " + s.value.format) }

// Does describes the step. Instances compare the text, so it leaves out the versions of schemas.
func (s *Source) Does() string {
	var parts []string
	if s.DecodesKeys() {
		parts = append(parts, s.key.format+" keys")
	}
	if s.DecodesValues() {
		parts = append(parts, s.Format()+" values")
	}
	does := "decode " + strings.Join(parts, " and ")
	if s.Fields != nil {
		does += ", only the fields [" + strings.Join(s.Fields, ", ") + "]"
	}
	return does
}
