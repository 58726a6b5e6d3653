package decode

import (
	"maps"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The option metadata copies attributes of the Kafka record, such as its offset or timestamp, into
// fields of the value. With metadata: {written: timestamp}, {"id":1} becomes
// {"id":1,"written":1769846400000}. metadata_event.go has the attributes of Debezium events.

func metadataProperty() verb.Property {
	return verb.Property{
		Name: "metadata", Form: verb.Map,
		Doc: "Fields to set from the Kafka record, so that a table stores them, as in `{written: timestamp}`. " +
			"Each is topic, partition, offset, timestamp, headers or headers_base64. A Debezium event also has " +
			"change_time, change_read_time, change_database, change_schema, change_table, change_source and " +
			"change_connect_schema.",
	}
}

const binaryHeaders = "headers_base64"

var optionalText = schema.Type{Kind: schema.String, Nullable: true}

// attributeTypes has the type of each attribute that the option may name.
var attributeTypes = map[string]schema.Type{
	"topic": {Kind: schema.String}, "partition": {Kind: schema.Int}, "offset": {Kind: schema.Int},
	"timestamp":   {Kind: schema.Int},
	"headers":     {Kind: schema.Map, Element: &schema.Type{Kind: schema.String}},
	binaryHeaders: {Kind: schema.Map, Element: &schema.Type{Kind: schema.Bytes, Nullable: true}},

	changeTime: {Kind: schema.Int}, changeReadTime: {Kind: schema.Int, Nullable: true}, changeSource: {Nullable: true},
	changeDatabase: optionalText, changeSchema: optionalText, changeTable: optionalText, changeConnectSchema: optionalText,
}

// metadata is the compiled option metadata.
type metadata struct {
	// fields has the names of the fields to set. attributes[i] is the attribute that goes into
	// fields[i].
	fields, attributes []string
	// topic is the source's topic without its cluster. It is "" unless the source has a single
	// topic.
	topic string
}

// StoresOffsets reports whether a field of metadata has the offset. s may be nil.
func (s *Source) StoresOffsets() bool {
	return s != nil && slices.Contains(s.metadata.attributes, "offset")
}

// DescribeMetadata returns a text for each field of metadata. Checkpoints store them. s may be nil.
func (s *Source) DescribeMetadata() (texts []string) {
	if s == nil {
		return nil
	}

	for i, field := range s.metadata.fields {
		texts = append(texts, s.metadata.attributes[i]+" as "+field)
	}
	return texts
}

// compileMetadata sets s.metadata, and adds its fields to s.ValueType.
func (s *Source) compileMetadata(r *schemas.Resolver, spec Spec, a verb.Arg) {
	_, s.metadata.topic = subscription.CutCluster(spec.Topic)
	for _, field := range a.Items {
		at := schemas.Get(a, field.Name)
		t, known := attributeTypes[field.Text]

		switch {
		case !known:
			r.Errorf(at, "%q is not known%s", field.Text, args.OneOf(field.Text, slices.Sorted(maps.Keys(attributeTypes))))
		case spec.Format != "json" && !s.DecodesValues():
			r.Errorf(at, "needs a format with fields, such as json")
		case field.Text == "topic" && s.metadata.topic == "":
			r.Errorf(at, "needs a source with one topic; read each topic separately")
		// The attributes change_... come from a Debezium event. IsTable tests for that envelope.
		case isOfEvent(field.Text) && !s.IsTable():
			r.Errorf(at, "needs envelope: debezium; use timestamp")
		default:
			s.metadata.fields = append(s.metadata.fields, field.Name)
			s.metadata.attributes = append(s.metadata.attributes, field.Text)
			s.ValueType = withField(s.ValueType, schema.Field{Name: field.Name, Type: &t})
		}
	}
}

// WithMetadataColumns adds the fields of metadata to the declared columns of a source. A source without
// columns may have any field already. s may be nil.
func (s *Source) WithMetadataColumns(columns []row.Column) []row.Column {
	if s == nil || len(columns) == 0 {
		return columns
	}

	for _, field := range s.metadata.fields {
		if !slices.ContainsFunc(columns, func(c row.Column) bool { return c.Name == field }) {
			columns = append(slices.Clip(columns), row.Column{Name: field, Type: row.Any})
		}
	}
	return columns
}

// withField returns a copy of a record type with the field, and any other type as it is.
func withField(t *schema.Type, field schema.Field) *schema.Type {
	if t == nil || t.Kind != schema.Record {
		return t
	}

	wider := *t
	wider.Fields = slices.DeleteFunc(slices.Clone(t.Fields), func(f schema.Field) bool { return f.Name == field.Name })
	wider.Fields = append(wider.Fields, field)
	return &wider
}

// withMetadata returns value, which is the JSON of r, with the fields of metadata. They replace members
// of the same name, so that a producer cannot forge them.
func (o *Operator) withMetadata(b *record.Batch, r *record.Record, value []byte) ([]byte, error) {
	object, err := lazyjson.Value(value)
	if err != nil || object[0] != '{' { // a later step refuses a value that has no fields
		return value, err
	}

	m := &o.source.metadata
	o.converted = append(o.converted[:0], '{')
	err = lazyjson.Members(object, func(name, member []byte) error {
		if !slices.Contains(m.fields, string(name)) {
			o.converted = appendMember(o.converted, name, member)
		}
		return nil
	})
	for i, field := range m.fields {
		o.field = o.appendAttribute(o.field[:0], r, m.attributes[i])
		o.converted = appendMember(o.converted, []byte(field), o.field)
	}

	// The closing brace replaces the comma after the last member.
	o.converted[len(o.converted)-1] = '}'
	return format.Copy(b, o.converted), err
}

// appendMember appends a member of an object, and a comma.
func appendMember(dst, name, value []byte) []byte {
	dst = append(lazyjson.AppendQuoted(dst, name), ':')
	dst = append(dst, value...)
	return append(dst, ',')
}

// appendAttribute appends the JSON value that one of attributeTypes has for r.
func (o *Operator) appendAttribute(dst []byte, r *record.Record, attribute string) []byte {
	switch attribute {
	case "topic":
		return lazyjson.AppendQuoted(dst, []byte(o.source.metadata.topic))
	case "partition":
		return strconv.AppendInt(dst, int64(r.Partition), 10)
	case "offset":
		return strconv.AppendInt(dst, r.Offset, 10)
	case "timestamp":
		return strconv.AppendInt(dst, r.Timestamp, 10)
	case binaryHeaders:
		return append(dst, sqleval.BinaryHeaders(r)...)
	}
	if isOfEvent(attribute) {
		return o.appendOfEvent(dst, r, attribute)
	}

	// Only the attribute headers is left. Of several headers with one name, the last counts.
	headers := map[string]string{}
	for _, h := range record.PublicHeaders(r.Headers) {
		headers[string(h.Key)] = string(h.Value)
	}
	text, _ := stablejson.Marshal(headers) // a map of strings always has a JSON form
	return append(dst, text...)
}
