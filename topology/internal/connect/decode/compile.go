// Package decode is the first step of a source whose records need decoding or checking: one with a
// schema, CSV, an envelope, a key format, or options for single fields. It turns values into JSON
// and keys into text, so that no later step sees a schema ID. [Compile] reads the options into a
// [Source], and [Source.New] makes the [Operator] of each subtask.
//
// An envelope is a wrapper around a row, such as a Debezium change event with its old row (before)
// and its new row (after); see package envelope. A flattened event has only the row. "The table" is
// the later step that stores the rows of a source with table: true. A notice is a warning that the
// job counts, and shows with an example; see package notice. An original is the encoded payload of
// a record, which travels along in an internal header if a sink could not otherwise write the same
// bytes again.
//
// Names such as null_unless and key_type are keys of a source in a pipeline file; see [Properties].
package decode

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// maxScale bounds the scale of a decimal. A negative scale, as Oracle has, appends zeros.
const maxScale = logical.MaxDigits

// Properties returns the keys of a source that Compile reads.
func Properties() []verb.Property {
	return []verb.Property{
		{
			Name: "schema", Form: verb.Section, Keys: schemas.SourceKeys(),
			Doc: "Schema of the values, for the formats avro, protobuf and json_schema.",
		},
		{
			Name: "key_format", Enum: schemas.KeyFormats(),
			Doc: "Format of the keys, which are decoded to text. The default is raw, " +
				"or the format of the values with envelope: debezium.",
		},
		{Name: "key_schema", Form: verb.Section, Keys: schemas.SourceKeyKeys(), Doc: "Schema of the keys."},
		{
			Name: "key_type", Doc: "SQL type of the keys, such as `ROW<id INT>`. They are JSON, or have key_format; " +
				"csv takes its columns from this type. Keys with equal values in these members become one key.",
		},
		{
			Name: "envelope", Enum: envelope.Kinds(),
			Doc: "debezium reads change events as a table of their rows. connect unwraps the {schema, " +
				"payload} of Kafka Connect's JSON converter. flattened reads the rows of Debezium's ExtractNewRecordState.",
		},
		{
			Name: "primary_key", Form: verb.Strings,
			Doc: "Columns that identify a row, with envelope: debezium. The default is the Kafka key.",
		},
		{
			Name: "decimals", Form: verb.Map,
			Doc: "Scale of each field that Debezium writes as a base64 decimal in JSON without a schema.",
		},
		columnsProperty(),
		encodingProperty(),
		nullUnlessProperty(),
		metadataProperty(),
		requiredProperty(),
		csvtext.SourceProperty(),
	}
}

// Source describes how the records of a source are decoded.
type Source struct {
	// ValueType and KeyType are nil unless a schema gives them. With an envelope, ValueType is the
	// type of a row.
	ValueType, KeyType *schema.Type
	// Envelope is one of envelope.Kinds, or empty.
	Envelope string
	// Fields lists the only top-level fields that the pipeline reads. It is nil for all.
	Fields []string
	// Completes is true if Fields skips some fields, and a dead letter must still have the whole
	// record. Operator.Complete then decodes that record again.
	Completes bool
	// KeepsRows is true if a table stores the rows by key. Every change event without a key is then
	// a record error. NeedsDeletes is true if deletions must reach a table or a sink downstream.
	// Without KeepsRows, it makes a missing key an error only for an event that deletes a row.
	KeepsRows, NeedsDeletes bool
	// DatesDeletes is true if the tombstone that is made from a delete event must have the time of
	// the change as its timestamp; dag/versions.go tells when that is needed.
	DatesDeletes bool

	// primaryKey has the columns of primary_key, sorted. It is nil without that option.
	primaryKey rowkey.Columns
	// filtered is nil unless TellDeletedRows has set it.
	filtered *needed.Columns
	// typedKey is nil without key_type.
	typedKey *sqleval.KeyReader

	value, key part
	// unwrapping configures the removal of the envelope. columns has column_types and encoding.
	unwrapping envelope.Options
	columns    dbcolumn.Options
	// decimalMode is encoding.decimal.
	decimalMode string
	// csv is nil for other formats. Each operator uses a copy.
	csv *csvtext.Decoder
	// nulling is nil without null_unless.
	nulling  *nulling
	metadata metadata
	// required is the SQL type in the option required, or the zero type without that option.
	required types.Type
	// declared has the fields of Spec.Declared that the decoder checks, sorted by name.
	declared schema.Type
	// A JSON record can carry its own schema in its envelope. times has the date and time fields of
	// the latest such schema, or nil.
	times atomic.Pointer[schema.Type]
}

// part describes the keys or the values.
type part struct {
	format  string
	options serde.Options
	// reader is nil if the format has no schemas, or if they are not loaded.
	reader *serde.Reader
	// copiedTo has the schemas of the sinks that write these keys or values.
	copiedTo []*serde.Writer
	// source and tracedFor are the arguments of Source.TraceFor.
	source    string
	tracedFor []*serde.Writer
}

// Spec is what Compile needs of a source.
type Spec struct {
	Topic, Format string
	// Args has the keys of Properties as Items, and the path of the source.
	Args verb.Arg
	// Decimals are the fields that the source declares as decimal.
	Decimals []string
	// Declared has the types of all declared fields. It is nil if there are none.
	Declared *scalar.Type
	// Columns lists the declared fields in order.
	Columns []row.Column
}

// Compile checks the keys of a source and loads its schemas. It returns nil if the records need no
// decoding.
func Compile(r *schemas.Resolver, spec Spec) *Source {
	get := func(name string) verb.Arg { return schemas.Get(spec.Args, name) }
	s := &Source{Envelope: r.Enum(get("envelope"), Properties())}
	s.value.format, s.key.format = spec.Format, r.Enum(get("key_format"), Properties())
	if s.Envelope == envelope.Debezium {
		s.key.format = cmp.Or(s.key.format, spec.Format)
	}
	s.compileKeyType(r, get("key_type"))
	s.ValueType = s.value.load(r, &schemas.Part{Topic: spec.Topic, Format: spec.Format, Section: get("schema")})
	s.KeyType = s.key.load(r, &schemas.Part{
		Topic: spec.Topic, Format: s.key.format, Key: true, Section: get("key_schema"),
	})
	if s.typedKey != nil { // the keys no longer have the type of their schema
		s.KeyType = nil
	}
	s.compileEnvelope(r, spec, get)
	s.compileColumns(r, get("column_types"), get("encoding"))
	s.compilePrimaryKey(r, get("primary_key"))
	s.csv = compileCSV(r, spec)
	s.compileNulling(r, get("null_unless"))
	s.compileMetadata(r, spec, get("metadata"))
	s.compileRequired(r, get("required"))
	s.declare(spec.Declared)
	if !s.DecodesValues() && !s.DecodesKeys() && !s.adjustsFields() {
		return nil
	}
	return s
}

// adjustsFields reports whether the source checks or sets single fields.
func (s *Source) adjustsFields() bool {
	return s.declared.Fields != nil || s.nulling != nil || s.metadata.fields != nil || s.required.Kind == types.Struct
}

// load loads the schema that of.Section configures, and returns its type. It returns nil if the
// format has no schemas, if this compilation loads none, or after it has reported an error.
func (p *part) load(r *schemas.Resolver, of *schemas.Part) *schema.Type {
	keys := schemas.SourceKeys()
	if of.Key {
		keys = schemas.SourceKeyKeys()
	}
	options, ok := r.Options(of, keys)
	_, topic := subscription.CutCluster(of.Topic)
	// The default subject is named after the topic. A source with a pattern of topics has no such
	// name, so it must name its subject or give its schema in another way.
	if ok && topic == "" && options.Subject == "" && !options.IsLocal() && options.Strategy != serde.RecordStrategy {
		r.Errorf(of.Section,
			"needs subject, file or strategy: record, because the source has no single topic to name the subject after")
		return nil
	}
	p.options = options
	if !ok || !r.Active() {
		return nil
	}
	var err error
	p.reader, err = r.Catalog.Reader(r.Context, options)
	if !r.Report(of.Section, err) {
		return nil
	}
	return p.reader.Type()
}

// compileEnvelope checks that the envelope fits the format and the other options, and sets
// s.unwrapping. If a schema describes the envelope, s.ValueType becomes the type of the row inside.
// get returns an option of the source.
func (s *Source) compileEnvelope(r *schemas.Resolver, spec Spec, get func(string) verb.Arg) {
	switch {
	case s.Envelope == envelope.Connect && spec.Format != "json":
		r.Errorf(get("envelope"), "only JSON has the envelope of Kafka Connect, expected format: json")
	case s.Envelope == envelope.Flattened && spec.Format != "json":
		r.Errorf(get("envelope"), "only JSON needs this envelope; remove it, or set format: json")
	case s.Envelope == envelope.Debezium && spec.Format != "json" && !schemas.IsFormat(spec.Format):
		r.Errorf(get("envelope"), "needs format: json, avro, protobuf or json_schema")
	case s.Envelope != "" && get("schema").Get("type_field").Given():
		r.Errorf(get("schema").Get("type_field"), "has no effect with an envelope")
	case !s.FromDebezium() && get("decimals").Given():
		r.Errorf(get("decimals"), "has no effect without envelope: debezium")
	case s.Envelope != "" && s.ValueType != nil:
		var err error
		if s.ValueType, err = envelope.Type(s.Envelope, s.ValueType); err != nil {
			r.Errorf(get("envelope"), "%v", err)
		}
	}
	s.unwrapping = envelope.Options{
		Decimals: scales(r, get("decimals")), Declared: spec.Decimals, Described: s.times.Store,
	}
}

// scales returns the scale of each field in the option decimals, and reports invalid ones.
func scales(r *schemas.Resolver, decimals verb.Arg) map[string]int {
	scales := map[string]int{}
	for _, a := range decimals.Items {
		n, err := strconv.Atoi(a.Text)
		scales[a.Name] = n
		if err != nil || n < -maxScale || n > maxScale {
			r.Errorf(schemas.Get(decimals, a.Name), "%q is not a scale, "+
				"expected the number of digits after the point, from %d to %d", a.Text, -maxScale, maxScale)
		}
	}
	return scales
}

// SetColumnUse tells the decoder what the pipeline does with each column. unused reports that a
// column affects no result, so that a bad value in it is no error. stored reports that a table has
// the column, and can supply a value that Debezium has left out as unchanged. Any goroutine may
// call the two functions.
func (s *Source) SetColumnUse(unused, stored func(column string) bool) {
	s.unwrapping.Unused, s.unwrapping.Stored = unused, stored
}

// CopyTo notes that a sink writes the keys (if keys is true) or the values with w, so that the
// decoder keeps their originals for it. A value in an envelope has none, because the sink writes
// only the row inside.
func (s *Source) CopyTo(w *serde.Writer, keys bool) {
	if keys {
		s.key.copiedTo = append(s.key.copiedTo, w)
	} else if s.Envelope == "" {
		s.value.copiedTo = append(s.value.copiedTo, w)
	}
}

// AvroValues returns the reader of the values if they are Avro without an envelope, and otherwise nil.
// s may be nil.
func (s *Source) AvroValues() *serde.Reader {
	if s == nil || s.Envelope != "" || s.value.format != serde.Avro {
		return nil
	}
	return s.value.reader
}

// TraceFor notes that a sink with the schema w may copy unions from the values, so that the decoder
// passes their branches on. name is that of the source.
func (s *Source) TraceFor(name string, w *serde.Writer) {
	if w.CopiesUnionsOf(name) {
		s.value.source, s.value.tracedFor = name, append(s.value.tracedFor, w)
	}
}

// KnownType returns ValueType. Without one, it returns the time fields of the schema that JSON
// records have carried in their envelope, or nil. A field that the source declares as a time, or as
// a decimal with a precision, has that type in either case. Any goroutine may call KnownType.
func (s *Source) KnownType() *schema.Type {
	t := cmp.Or(s.ValueType, s.times.Load())
	for _, f := range s.declared.Fields {
		t = scalar.With(t, f.Type, f.Name)
	}
	return t
}

// DescribedByRecords reports whether a record has carried its schema. It is false for a nil Source.
func (s *Source) DescribedByRecords() bool { return s != nil && s.times.Load() != nil }

// DecodesValues reports whether the values become valid JSON. It is false for a nil Source.
func (s *Source) DecodesValues() bool {
	return s != nil && (s.Envelope != "" || s.csv != nil || schemas.IsFormat(s.value.format))
}

// DecodesKeys reports whether the keys change. It is false for a nil Source.
func (s *Source) DecodesKeys() bool {
	return s.PrimaryKey() != nil || s.decodesKafkaKeys()
}

// decodesKafkaKeys reports whether the Kafka key needs decoding. Keys in the formats raw and
// string, or without a format, stay as they are unless the source has key_type.
func (s *Source) decodesKafkaKeys() bool {
	return s != nil && (s.typedKey != nil || s.key.format != "" && s.key.format != "raw" && s.key.format != "string")
}

// KeyMeans describes the decoded keys. Checkpoints store it, so that state is refused when a key
// schema has gained or lost a field.
func (s *Source) KeyMeans() string {
	if s.typedKey != nil {
		return "key as " + s.typedKey.Type.String() + s.describeKeyConversions()
	}
	if !s.compositeKey() {
		return "decoded key" + s.describeKeyConversions()
	}
	var names []string
	for _, f := range s.KeyType.Fields {
		names = append(names, f.Name)
	}
	slices.Sort(names)
	return "decoded key {" + strings.Join(names, " ") + "}" + s.describeKeyConversions()
}

func (s *Source) compositeKey() bool { return s.KeyType != nil && len(s.KeyType.Fields) > 1 }

// HasSchema reports whether the keys or the values have a format with schemas. It is false for a nil
// Source.
func (s *Source) HasSchema() bool {
	return s != nil && (schemas.IsFormat(s.value.format) || schemas.IsFormat(s.key.format))
}

// IsTable reports whether the records are the changes of a table. It is false for a nil Source.
func (s *Source) IsTable() bool { return s != nil && s.Envelope == envelope.Debezium }

// FromDebezium reports whether the rows have Debezium's encodings. It is false for a nil Source.
func (s *Source) FromDebezium() bool {
	return s.IsTable() || s != nil && s.Envelope == envelope.Flattened
}

// CanSkip reports whether Fields has an effect. It is false for a nil Source.
func (s *Source) CanSkip() bool {
	return s != nil && s.Envelope == "" && (s.value.format == serde.Avro || s.value.format == serde.Protobuf)
}

// Format names the format and the envelope of the values.
func (s *Source) Format() string { return strings.TrimSpace(s.Envelope + " " + s.value.format) }

// Does describes the step. The instances of a cluster compare the text to check that they run the
// same plan. So it leaves out the versions of schemas, which may have changed between their starts.
func (s *Source) Does() string {
	var parts []string
	if s.typedKey != nil {
		parts = append(parts, strings.TrimSpace(s.key.format+" "+s.typedKey.Type.String())+" keys")
	} else if s.DecodesKeys() {
		parts = append(parts, s.key.format+" keys")
	}
	if s.csv != nil {
		parts = append(parts, s.csv.String())
	} else if s.DecodesValues() {
		parts = append(parts, s.Format()+" values")
	}
	if s.declared.Fields != nil {
		parts = append(parts, Describe(s.declared.Fields...))
	}
	if s.nulling != nil {
		parts = append(parts, "null unless "+s.nulling.fields.String())
	}
	parts = append(parts, s.DescribeMetadata()...)
	if s.required.Kind == types.Struct {
		parts = append(parts, "required "+s.required.String())
	}
	does := "decode " + strings.Join(parts, " and ")
	if s.primaryKey != nil {
		does += ", keyed by " + s.primaryKey.String()
	}
	if s.Fields != nil {
		does += ", only the fields [" + strings.Join(s.Fields, ", ") + "]"
	}
	return does
}
