package decode

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/verb"
)

// PrimaryKey returns the columns of the option primary_key, which form the key of a row. It returns
// nil if rows are keyed by their Kafka key instead, or if s is nil.
func (s *Source) PrimaryKey() rowkey.Columns {
	if s == nil {
		return nil
	}
	return s.primaryKey
}

// compilePrimaryKey reads primary_key, once the schemas are loaded. If the key schema does not have
// exactly those columns, s.KeyType takes their types from the rows instead.
func (s *Source) compilePrimaryKey(r *schemas.Resolver, a verb.Arg) {
	if len(a.Items) == 0 {
		return
	}
	if s.Envelope != envelope.Debezium {
		r.Errorf(a, "needs envelope: debezium, because a tombstone has no columns")
		return
	}

	for _, item := range a.Items {
		switch t := s.ValueType; {
		case slices.Contains(s.primaryKey, item.Text):
			r.Errorf(a, "%q is listed twice; remove one", item.Text)
		case t != nil && t.Kind == schema.Record && t.Field(item.Text) == nil:
			r.Errorf(a, "the rows have no column %q; expected a field of after in the schema", item.Text)
		default:
			s.primaryKey = append(s.primaryKey, item.Text)
		}
	}
	slices.Sort(s.primaryKey)

	if t := s.primaryKeyIn(s.KeyType); t == nil || len(t.Fields) != len(s.KeyType.Fields) {
		s.KeyType = s.primaryKeyIn(s.ValueType)
	}
}

// primaryKeyIn returns a record type with the columns of the primary key, in the types that they
// have in t. It returns nil if t is nil or lacks one of them.
func (s *Source) primaryKeyIn(t *schema.Type) *schema.Type {
	if t == nil {
		return nil
	}

	key := &schema.Type{Kind: schema.Record}
	for _, name := range s.primaryKey {
		if t.Field(name) == nil {
			return nil
		}
		key.Fields = append(key.Fields, schema.Field{Name: name, Type: t.Field(name)})
	}
	return key
}

// envelopeFields lists the top-level fields of the envelope that must be decoded. A primary key
// also needs the old row (before), to find the key that an event deletes, and so does
// TellDeletedRows. The field "source" has the attributes of an event, and the time of the change,
// which DatesDeletes uses as the timestamp of a tombstone.
func (s *Source) envelopeFields() []string {
	fields := envelope.Fields(s.Envelope)
	if s.primaryKey != nil || s.filtered != nil {
		fields = append(fields, "before")
	}
	if s.DatesDeletes || slices.ContainsFunc(s.metadata.attributes, isOfEvent) {
		fields = append(fields, "source")
	}
	return fields
}
