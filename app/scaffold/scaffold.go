// Package scaffold writes a first pipeline or SQL script for an existing topic. What it writes has
// names and types of fields, and never a value of a record or a secret.
//
// It works from a sample, which is the last records of the topic. Describe returns a Source, from
// which a pipeline file is written. ReadTable returns a Table, from which a script is written.
//
// An envelope is the wrapper that Kafka Connect or Debezium puts around a row (package envelope). A
// change event is a value in Debezium's envelope. A flattened row is a database row that has lost
// that envelope, usually to Debezium's ExtractNewRecordState. A framed key or value is one with a
// schema ID. A name "may be data" if it could be a value that is used as the name of a member, such
// as an email address; see seen.mayBeData.
package scaffold

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// The limits of a sample.
const (
	sampleRecords = 1000
	sampleBytes   = 16 << 20
)

// Source describes the records of a topic.
type Source struct {
	Topic     string  `json:"topic"`
	Format    string  `json:"format"`
	KeyFormat string  `json:"key_format,omitempty"`
	Envelope  string  `json:"envelope,omitempty"`
	Fields    []Field `json:"fields"`
	// Omitted counts the names that are not in Fields, because they are unusable or may be data.
	Omitted int `json:"omitted"`
	// Sampled counts the records that were read.
	Sampled int `json:"sampled"`
	// Unfit counts the sampled values that do not have the format of the others.
	Unfit int `json:"unfit"`

	// expected names the format that most values have, for messages, such as "JSON objects".
	expected string
	// values and keys locate the schemas of formats that have one.
	values, keys serde.Options
	// rowType and keyType are the types of those schemas, without an envelope.
	rowType, keyType *schema.Type
	// hasObjects is true if the values are JSON objects.
	hasObjects bool
}

// Sample returns the last records of a topic.
func Sample(ctx context.Context, c *scan.Client, name string) (sample []*scan.Record, err error) {
	t, err := c.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	spans, err := c.Last(ctx, t, t.Spans, sampleRecords)
	if err != nil {
		return nil, err
	}
	for cursor, size := c.Cursor(t, spans), 0; !cursor.Done() && size < sampleBytes; {
		records, err := cursor.Next(ctx)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			size += len(r.Key) + len(r.Value)
		}
		sample = append(sample, records...)
	}
	// The order of the fields must not depend on that of the fetches.
	slices.SortStableFunc(sample, func(a, b *scan.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return sample, nil
}

// Describe finds the format and the fields of a topic. catalog is nil without a registry.
func Describe(ctx context.Context, catalog *serde.Catalog, topic string, sample []*scan.Record) (s *Source, err error) {
	s = &Source{Topic: topic, Sampled: len(sample), Fields: []Field{}}
	values := slices.DeleteFunc(slices.Clone(sample), func(r *scan.Record) bool { return r.Value == nil })
	switch {
	case len(values) == 0 && catalog == nil:
		return nil, fmt.Errorf("topic %s has no committed values; produce some, "+
			"or give --schema-registry if it has a schema", topic)
	case len(values) == 0 || mostlyFramed(values, false):
		err = s.fromSchema(ctx, catalog, values)
	default:
		err = s.fromSample(ctx, values)
	}
	if err != nil {
		return nil, err
	}
	s.dropUnusable()
	return s, s.describeKeys(ctx, catalog,
		slices.DeleteFunc(slices.Clone(sample), func(r *scan.Record) bool { return r.Key == nil }))
}

// mostlyFramed reports whether more than half of the records have a schema ID. It looks at their
// keys if key is true, and otherwise at their values.
func mostlyFramed(records []*scan.Record, key bool) bool {
	return 2*countFramed(records, key) > len(records)
}

func countFramed(records []*scan.Record, key bool) (framed int) {
	for _, r := range records {
		if tail.Framed(r, key) {
			framed++
		}
	}
	return framed
}

// fromSchema sets the format and the fields from the schema of the values in the registry. If that
// is the schema of a change event, the fields are those of the row inside it.
func (s *Source) fromSchema(ctx context.Context, catalog *serde.Catalog, sample []*scan.Record) (err error) {
	if catalog == nil {
		return fmt.Errorf("the values of topic %s have schema IDs; give the registry with --schema-registry", s.Topic)
	}
	s.Unfit, s.expected = len(sample)-countFramed(sample, false), "values with a schema ID"
	var t *schema.Type
	if s.values, t, err = findSchema(ctx, catalog, serde.Options{Topic: s.Topic}, sample); err != nil {
		return err
	}
	if t.Field("op") != nil && t.Field("source") != nil {
		if row, err := envelope.Type(envelope.Debezium, t); err == nil && row != nil {
			t, s.Envelope = row, envelope.Debezium
		}
	}
	s.rowType = t
	s.Format, s.Fields = s.values.Format, append(s.Fields, fieldsOf(t)...)
	return nil
}

// describeKeys sets the key format. Keys are left as they are if no registry is known.
func (s *Source) describeKeys(ctx context.Context, catalog *serde.Catalog, keys []*scan.Record) (err error) {
	switch framed := mostlyFramed(keys, true); {
	case framed && catalog != nil:
		s.keys, s.keyType, err = findSchema(ctx, catalog, serde.Options{Topic: s.Topic, Key: true}, keys)
		s.KeyFormat = s.keys.Format
	// With Debezium's envelope, the key format defaults to that of the values. Here only the values
	// have a schema, so the keys need a format of their own.
	case s.Envelope == envelope.Debezium && s.values.Format != "" && len(keys) > 0:
		s.KeyFormat = "json" // with an envelope, this format also accepts keys in plain text
	}
	return err
}

// findSchema returns the options under which the registry has the schema of a sample, and its type.
// The sample does not tell the subject naming strategy or the format, so it tries each of them.
func findSchema(
	ctx context.Context, catalog *serde.Catalog, o serde.Options, sample []*scan.Record,
) (serde.Options, *schema.Type, error) {
	names, err := recordNames(ctx, catalog, o, sample)
	if err != nil {
		return o, nil, err
	}
	candidates := []serde.Options{o}
	if len(names) > 0 {
		// The names are also passed with the default strategy "", whose subject is named after the
		// topic. There they select among the several messages that a Protobuf file can have.
		candidates = nil
		for _, strategy := range []string{"", serde.TopicRecordStrategy, serde.RecordStrategy} {
			candidates = append(candidates, serde.Options{Topic: o.Topic, Key: o.Key, Strategy: strategy, Records: names})
		}
		candidates = append(candidates, o)
	}
	for _, candidate := range candidates {
		for _, candidate.Format = range serde.Formats() {
			if reader, err := catalog.Reader(ctx, candidate); err == nil {
				return candidate, reader.Type(), nil
			} else if !errors.As(err, new(*serde.OptionError)) {
				return o, nil, err
			}
		}
	}
	part := map[bool]string{false: "value", true: "key"}[o.Key]
	return o, nil,
		fmt.Errorf("the registry has no usable schema under the subject %s-%s, nor under the names of the records; "+
			"write the pipeline by hand, with the subject in the source's schema section", o.Topic, part)
}

// maxRecordNames is the most names that recordNames returns.
const maxRecordNames = 100

// recordNames returns the sorted full names of the Avro records or Protobuf messages in a sample.
// It has the decoder add each name to its value, as the field weir.record.
func recordNames(
	ctx context.Context, catalog *serde.Catalog, o serde.Options, sample []*scan.Record,
) (names []string, err error) {
	o.Format, o.TypeField = tail.Auto, "weir.record"
	decoded, err := decodeAll(ctx, catalog, o, sample)
	if err != nil {
		return nil, err
	}
	for _, datum := range decoded {
		var value struct {
			Name string `json:"weir.record"`
		}
		if datum.HasSchema && json.Unmarshal(datum.Bytes, &value) == nil && value.Name != "" &&
			!slices.Contains(names, value.Name) {
			names = append(names, value.Name)
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxRecordNames)], nil
}

// fromSample sets the format of values without a schema. It is json if most of them are JSON,
// string if none is binary, and otherwise raw. Only JSON objects give fields.
func (s *Source) fromSample(ctx context.Context, sample []*scan.Record) error {
	d, err := tail.NewDecoder(ctx, nil, serde.Options{Format: tail.Auto})
	if err != nil {
		return err
	}
	var objects [][]byte
	forms := map[tail.Form]int{}
	for _, r := range sample {
		datum := d.Decode(r)
		forms[datum.Form]++
		if datum.Form == tail.JSON && datum.Bytes[0] == '{' {
			objects = append(objects, datum.Bytes)
		}
	}
	switch {
	case 2*len(objects) > len(sample):
		s.Format, s.Unfit, s.expected = "json", len(sample)-len(objects), "JSON objects"
		return s.fromObjects(objects)
	case 2*forms[tail.JSON] > len(sample):
		s.Format, s.Unfit, s.expected = "json", len(sample)-forms[tail.JSON], "JSON"
	case forms[tail.Binary] == 0:
		s.Format = "string"
	default:
		s.Format = "raw"
	}
	return nil
}

// fromObjects sets the fields from JSON objects. If most of them have the same envelope, the fields
// are those of the rows inside, and an object that cannot be unwrapped counts as unfit.
func (s *Source) fromObjects(objects [][]byte) error {
	s.hasObjects = true
	counts := map[string]int{}
	for _, object := range objects {
		counts[envelopeOf(object)]++
	}
	for _, kind := range envelope.Kinds() {
		if 2*counts[kind] > len(objects) {
			s.Envelope = kind
		}
	}
	if s.Envelope != "" {
		unwrapper, err := newUnwrapper(s.Envelope)
		if err != nil {
			return err
		}
		s.expected += " in a " + s.Envelope + " envelope"
		var rows [][]byte
		for _, object := range objects {
			if row, action, err := unwrapper.Value(nil, object); err != nil {
				s.Unfit++
			} else if action == envelope.Keep && row[0] == '{' {
				rows = append(rows, row)
			}
		}
		objects = rows
	}
	fields, omitted := infer(objects, s.Envelope != "")
	s.Fields, s.Omitted = append(s.Fields, fields...), omitted
	return nil
}

// newUnwrapper returns an unwrapper for the given kind of envelope. Like a job's table, it accepts
// the placeholder that Debezium writes for a large value that an update has not changed.
func newUnwrapper(kind string) (*envelope.Unwrapper, error) {
	return envelope.New(kind, envelope.Options{Stored: func(string) bool { return true }})
}

// envelopeOf returns the kind of envelope that a JSON object is, or "". Connect's envelope has just
// a schema, which is no string, and a payload. A change event has op, source, and before or after.
// It counts as Debezium's also inside Connect's envelope.
func envelopeOf(object []byte) string {
	var members, payload map[string]json.RawMessage
	_ = json.Unmarshal(object, &members) // it is an object
	kind := ""
	if len(members) == 2 && members["schema"] != nil && members["payload"] != nil && members["schema"][0] != '"' {
		kind = envelope.Connect
		_ = json.Unmarshal(members["payload"], &payload) // any other payload has no members
		members = payload
	}
	if members["op"] != nil && members["source"] != nil && (members["before"] != nil || members["after"] != nil) {
		return envelope.Debezium
	}
	return kind
}
