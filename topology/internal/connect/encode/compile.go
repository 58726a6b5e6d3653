// Package encode gives the records of a sink their headers, timestamp and partition, and encodes
// their keys and values with schemas. [Compile] reads the options into a [Sink]. The steps that run
// are [Attributes], [Omission] and [SchemaEncoder].
//
// Inside a pipeline, a key is text. A derived schema is one that Weir makes from the types of the
// stream, because the sink gives no schema by a registry version, a file or an inline text. An
// original is the encoded payload that a source has read. It travels along in an internal header,
// so that a sink with the same schema can keep the bytes of unedited fields.
//
// A method Does describes a step. The instances of a cluster compare those texts to check that they
// run the same plan.
package encode

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// Properties returns the keys of a sink that this package reads.
func Properties() []verb.Property {
	return []verb.Property{
		{
			Name: "schema", Form: verb.Section, Keys: schemas.SinkKeys(),
			Doc: "Schema of the values, for the formats avro, protobuf and json_schema.",
		},
		{
			Name: "key_format", Enum: schemas.KeyFormats(),
			Doc: "Format of the keys. The default, raw, writes the text of the key.",
		},
		{Name: "key_schema", Form: verb.Section, Keys: schemas.SinkKeys(), Doc: "Schema of the keys."},
		{
			Name: "headers", Form: verb.Map, Doc: "Expression of each header to set. " +
				"It replaces the record's headers of that name, and null removes them.",
		},
		{
			Name: "headers_from", Doc: "Expression of an object with up to 1000 members, " +
				"each of which sets a header. The key headers applies afterwards.",
		},
		{
			Name: "headers_from_base64", Enum: []string{"true", "false"},
			Doc: "true decodes each member of headers_from from base64, for binary headers.",
		},
		{
			Name: "omit", Form: verb.Strings, Doc: "Fields of a map or an aggregate that the sink's expressions may " +
				"read, but that are left out of the value.",
		},
		{
			Name: "not_null", Form: verb.Strings, Doc: "Fields of a map or an aggregate for which null is a record " +
				"error. A row that is replaced before the checkpoint causes no error.",
		},
		{Name: "key_not_null", Form: verb.Strings, Doc: "The same for members of a key that is an object."},
		{
			Name: "ignore_encryption", Enum: []string{"true", "false"},
			Doc: "true writes a registered schema although it has a rule to encrypt. Weir encrypts nothing, " +
				"so by default it refuses such a schema.",
		},
		{
			Name: "omit_key", Enum: []string{"true", "false"},
			Doc: "true writes no key, unless the topic is compacted. The key still chooses the partition.",
		},
		{
			Name: "timestamp", Doc: "Expression of the Kafka timestamp: milliseconds since the Unix epoch, " +
				"or an RFC 3339 string. The default is the record's timestamp.",
		},
		{
			Name: "partitioner", Enum: []string{murmur2, crc32Partitioner, roundRobin},
			Doc: "murmur2 (the default) partitions keys as the Java client does, and crc32 as librdkafka does. " +
				"round_robin ignores keys and spreads records over all partitions.",
		},
		{
			Name: "emit", Enum: []string{"every_update", "on_checkpoint"},
			Doc: "every_update writes each change. on_checkpoint writes only the last change of each key in a checkpoint, " +
				"and nothing for a row of a table that ends as it began. By default, a sink of a table writes only " +
				"the last change if an earlier one could show a part of an update.",
		},
		{
			Name: "keep_positions",
			Doc: "Declares that a record replaces the row of its key. If steps with another key let the records of a " +
				"partition overtake each other, the sink remembers the position of each key for this long, and drops " +
				"earlier records. 0s turns that off. Upserts to a database default to the TTL of those steps, or 1d.",
		},
		{
			Name: "excess_digits", Enum: []string{"refuse", "cut"},
			Doc: "What happens to a timestamp whose micro- or nanoseconds a schema or a column cannot keep. " +
				"With cut, a derived Avro schema also keeps the units of its subject. The default is refuse, and cut for SQL. " +
				"The key of a record or of a database table is never cut. " +
				"A database rounds such a time outside its key, unless you set refuse.",
		},
		csvtext.SinkProperty(),
	}
}

// Sink describes how the records of a sink are written.
type Sink struct {
	// KeyFormat and Partitioner are empty for the defaults.
	KeyFormat, Partitioner string
	// OmitsKey is true with omit_key.
	OmitsKey bool
	// NetChanges is true with emit: on_checkpoint, and EveryUpdate with emit: every_update.
	NetChanges, EveryUpdate bool
	// KeepPositions is nil without keep_positions.
	KeepPositions *time.Duration
	// CutsTimes is true with excess_digits: cut, and RefusesTimes if refuse is written out.
	CutsTimes, RefusesTimes bool

	// decodesHeaders is true with headers_from_base64.
	decodesHeaders bool

	value, key part
	// leftOut and hasCut are set by the subtasks while the job runs; see LeftOut and HasCut.
	leftOut atomic.Pointer[string]
	hasCut  atomic.Bool
}

// part describes the keys or the values.
type part struct {
	schemas.Part
	options serde.Options
	// writer is nil if the format has no schemas, or if they are not loaded.
	writer *serde.Writer
	// known is the type of the stream.
	known *schema.Type
	// declared is known with the types of the table's columns, or with those of schema.fields.
	declared *schema.Type
	// static is the type that the compiler has inferred from the expressions. Unlike known, it has
	// the precisions of computed decimals. Only a derived Avro schema uses them. The schemas of the
	// other formats have always been derived without them, and must stay the same.
	static *scalar.Type
	// copies is true if the keys or values come from sources, at most with edited fields.
	copies bool
}

// Compile checks the options of a sink, and reports errors to r. given is the sink's section of the
// pipeline file, with its path and an item for each option.
func Compile(r *schemas.Resolver, topic, format string, given verb.Arg) *Sink {
	get := func(name string) verb.Arg { return schemas.Get(given, name) }
	s := &Sink{KeyFormat: r.Enum(get("key_format"), Properties()), Partitioner: r.Enum(get("partitioner"), Properties())}
	s.OmitsKey = r.Enum(get("omit_key"), Properties()) == "true"
	s.decodesHeaders = r.Enum(get("headers_from_base64"), Properties()) == "true"
	emit := r.Enum(get("emit"), Properties())
	s.NetChanges, s.EveryUpdate = emit == "on_checkpoint", emit == "every_update"
	// Writing only the last change of a key is right only if a consumer treats each record as
	// replacing the previous one. That needs the key, and one partition for it.
	if s.NetChanges && (s.OmitsKey || s.Partitioner == roundRobin) {
		r.Errorf(get("emit"), "on_checkpoint is for a topic in which a record replaces the previous one with its key; "+
			"remove it, or do without omit_key and partitioner: round_robin")
	}
	s.KeepPositions = s.compilePositions(r, get("keep_positions"))
	if s.KeyFormat == "raw" || s.KeyFormat == "string" {
		s.KeyFormat = ""
	}
	if s.Partitioner == murmur2 {
		s.Partitioner = ""
	}
	s.value.Part = schemas.Part{Topic: topic, Format: format, IsWritten: true, Section: get("schema")}
	s.key.Part = schemas.Part{Topic: topic, Format: s.KeyFormat, Key: true, IsWritten: true, Section: get("key_schema")}
	s.value.options, _ = r.Options(&s.value.Part, schemas.SinkKeys())
	s.key.options, _ = r.Options(&s.key.Part, schemas.SinkKeys())
	excess := r.Enum(get("excess_digits"), Properties())
	s.CutsTimes, s.RefusesTimes = excess == "cut", excess == "refuse"
	s.value.options.KeepsUnits, s.key.options.KeepsUnits = s.CutsTimes, s.CutsTimes
	unencrypted := r.Enum(get("ignore_encryption"), Properties()) == "true"
	s.value.options.IgnoresEncryption, s.key.options.IgnoresEncryption = unencrypted, unencrypted
	return s
}

// compilePositions checks the option keep_positions.
func (s *Sink) compilePositions(r *schemas.Resolver, a verb.Arg) *time.Duration {
	if a.Text == "" {
		return nil
	}
	period, err := duration.Parse(a.Text)
	switch {
	case err != nil || period != 0 && period < time.Millisecond:
		r.Errorf(a, "%q is not a duration, expected one such as 24h or 7d, or 0s", a.Text)
	case period > 0 && (s.OmitsKey || s.Partitioner == roundRobin):
		r.Errorf(a, "is for a topic in which a record replaces the previous one with its key; "+
			"remove it, or do without omit_key and partitioner: round_robin")
	}
	return &period
}

// ValueSchema returns the format of the values if it has schemas, and "" otherwise.
func (s *Sink) ValueSchema() string { return s.value.options.Format }

// HasSchema reports whether the keys or the values have a format with schemas.
func (s *Sink) HasSchema() bool { return s.value.options.Format != "" || s.key.options.Format != "" }

// Load derives or loads the schemas for a stream with the given types, and checks them against the
// registry. job and sink name a derived schema.
func (s *Sink) Load(r *schemas.Resolver, job, sink string, key, value *schema.Type, static scalar.Record) {
	s.key.static, s.value.static = static.Key, static.Value
	name := "weir." + identifier(job) + "." + identifier(sink)
	s.value.load(r, name, value)
	s.key.load(r, name+"_key", key)
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_]`)

// identifier returns name in a form that all formats accept.
func identifier(name string) string {
	name = notInName.ReplaceAllString(name, "_")
	if name == "" || name[0] >= '0' && name[0] <= '9' {
		return "_" + name
	}
	return name
}

// derives reports whether Weir makes the schema.
func (p *part) derives() bool { return !p.options.IsLocal() && p.options.Version == "" }

// load sets p.writer for keys or values of type t, if their format has schemas. A derived schema
// gets the given name.
func (p *part) load(r *schemas.Resolver, name string, t *schema.Type) {
	p.known = t
	if p.options.Format == "" {
		return
	}
	// The columns of a table are more exact than the stream, whose times and bytes are text.
	columns := p.options.View.Columns
	t, ok := p.withFields(r, cmp.Or(columns, t))
	p.declared = t
	switch {
	// r is not active if the pipeline is compiled without loading schemas, or after an error.
	case !ok || !r.Active():
		return
	case p.derives():
		if t = p.derivable(r, t); t == nil {
			return
		}
	case p.Key && columns == nil:
		t = &schema.Type{} // a key is text, which may stand for any type
	}
	var err error
	p.writer, err = r.Catalog.Writer(r.Context, p.options, name, t)
	r.Report(p.Section, err)
}

// withFields returns t with the types that the key schema.fields gives. If t is not known to be a
// record, the result is a record with those fields.
func (p *part) withFields(r *schemas.Resolver, t *schema.Type) (_ *schema.Type, ok bool) {
	fields := p.Section.Get("fields")
	if !fields.Given() {
		return t, true
	}
	if !p.derives() {
		r.Errorf(fields, "has no effect with version or file, which give the whole schema")
		return nil, false
	}
	// A name that the stream lacks is an error only if the stream's fields are known and schemas are
	// being loaded (r.Active).
	closed := t.Kind == schema.Record && r.Active()
	record := &schema.Type{Kind: schema.Record, Fields: slices.Clone(t.Fields)}
	ok = true
	for _, a := range fields.Items {
		ok = setField(r, record, a, closed) && ok
	}
	return record, ok
}

// setField gives a field of record the type that a names. The name may be a path, such as buyer.id.
// An unknown field is an error if closed is true, and is added otherwise.
func setField(r *schemas.Resolver, record *schema.Type, a verb.Arg, closed bool) (ok bool) {
	t, err := schemas.ParseNested(a.Text, schemas.ParseType)
	if err != nil {
		r.Errorf(a, "%v", err)
		return false
	}
	t.Nullable = true
	makeMembersOptional(t)
	name := a.Name
	for record.Field(name) == nil { // a name with dots may be a path
		outer, rest, _ := strings.Cut(name, ".")
		i := fieldIndex(record, outer)
		if i < 0 || record.Fields[i].Type.Kind != schema.Record {
			break
		}
		inner := *record.Fields[i].Type
		inner.Fields = slices.Clone(inner.Fields)
		record.Fields[i].Type = &inner
		record, name = &inner, rest
	}
	switch i := fieldIndex(record, name); {
	case i >= 0:
		record.Fields[i].Type = t
	case closed:
		r.Errorf(a, "the stream has no field %q%s", a.Name, args.OneOf(name, fieldNames(record)))
		return false
	default:
		record.Fields = append(record.Fields, schema.Field{Name: name, Type: t})
	}
	return true
}

// makeMembersOptional lets each record within t, and each of its fields, be null. The elements of
// lists and maps may be null too, unless an earlier schema of the subject forbids that
// (NullableIfNew).
func makeMembersOptional(t *schema.Type) {
	if t.Element != nil {
		t.Element.NullableIfNew = true
		makeMembersOptional(t.Element)
	}
	for _, f := range t.Fields {
		t.Nullable, f.Type.Nullable = true, true
		makeMembersOptional(f.Type)
	}
}

func fieldIndex(record *schema.Type, name string) int {
	return slices.Index(fieldNames(record), name)
}

func fieldNames(record *schema.Type) (names []string) {
	for _, f := range record.Fields {
		names = append(names, f.Name)
	}
	return names
}

// derivable adapts t so that a schema of p's format can be derived from it. A key of unknown type
// becomes a string. A Protobuf key that is no record is wrapped in a message with the one field
// key. An Avro decimal gets its precision from p.static. derivable returns nil after it has
// reported an error.
func (p *part) derivable(r *schemas.Resolver, t *schema.Type) *schema.Type {
	if p.Key && t.Kind == schema.Any {
		t = &schema.Type{Kind: schema.String}
	}
	if t.Kind != schema.Any && t.Kind != schema.Record && p.options.Format == serde.Protobuf {
		if !p.Key {
			r.Errorf(p.Section, "a Protobuf message needs named fields, expected a map such as {value: value} before the sink")
			return nil
		}
		t = &schema.Type{Kind: schema.Record, Fields: []schema.Field{{Name: "key", Type: t}}}
	}
	if p.options.Format != serde.Avro {
		return t
	}
	t = withPrecisions(t, p.static)
	// Do not guess a missing scale. A registry would accept a later schema with another scale as
	// compatible, and consumers would then read amounts with the decimal point in the wrong place.
	if entries := unscaledDecimals("", t); entries != nil {
		r.Errorf(p.Section, "an Avro decimal needs a precision and a scale; give them in this section, "+
			"as in fields: {%s}", strings.Join(entries, ", "))
		return nil
	}
	return t
}

// unscaledDecimals returns an example entry of schema.fields for each decimal without a precision
// in t, for an error message. path is the path of t, and is empty at the top.
func unscaledDecimals(path string, t *schema.Type) (entries []string) {
	if t.Element != nil {
		return unscaledDecimals(path, t.Element)
	}
	for _, f := range t.Fields {
		entries = append(entries, unscaledDecimals(strings.TrimPrefix(path+"."+f.Name, "."), f.Type)...)
	}
	if t.Kind == schema.Decimal && t.Precision == 0 {
		entries = append(entries, cmp.Or(path, "NAME")+`: "decimal(18,2)"`)
	}
	return entries
}

// Copy notes that the keys (if keys is true) or the values come from sources, at most with edited
// fields. It returns the schema that they are written with, for which the sources then keep
// originals. It returns nil if there is no schema, or if Weir derives it.
func (s *Sink) Copy(keys bool) *serde.Writer {
	p := &s.value
	if keys {
		p = &s.key
	}
	if p.copies = !p.derives(); !p.copies {
		return nil
	}
	return p.writer
}

// NamesAvroSchema reports whether the values have an Avro schema that Weir does not derive.
func (s *Sink) NamesAvroSchema() bool { return s.ValueSchema() == serde.Avro && !s.value.derives() }

// KeepBranches tells the loaded schemas where the values come from, so that their unions get the
// right branches. It returns the schema of the values, for which the sources then make traces, or nil.
func (s *Sink) KeepBranches(r *schemas.Resolver, values serde.Inputs) *serde.Writer {
	if s.key.writer != nil {
		r.Report(s.key.Section, s.key.writer.KeepBranches(serde.Inputs{IsPadded: values.IsPadded}))
	}
	if s.value.writer == nil || !s.NamesAvroSchema() {
		return nil
	}
	r.Report(s.value.Section, s.value.writer.KeepBranches(values))
	return s.value.writer
}

// CopiesUnionsOf reports whether the values have an Avro union whose branch the named source passes on.
func (s *Sink) CopiesUnionsOf(source string) bool {
	return s.value.writer != nil && s.value.writer.CopiesUnionsOf(source)
}

// AddsOffsets reports whether the values have times that get an offset although their JSON Schema does
// not validate its formats.
func (s *Sink) AddsOffsets() bool { return s.value.writer.AddsOffsets() }

// LeftOut returns the name of a field that records had and that was not written, or "". Any
// goroutine may call it.
func (s *Sink) LeftOut() string {
	if name := s.leftOut.Load(); name != nil {
		return *name
	}
	return ""
}

// HasCut reports whether excess_digits: cut has removed digits from a timestamp that a schema could
// not keep. Any goroutine may call it.
func (s *Sink) HasCut() bool { return s.hasCut.Load() }

// Register registers the schemas that the registry does not have yet.
func (s *Sink) Register(ctx context.Context, r *schemas.Resolver) {
	for _, p := range []*part{&s.key, &s.value} {
		if p.writer != nil && r.Err == nil {
			r.Report(p.Section, p.writer.Register(ctx))
		}
	}
}
