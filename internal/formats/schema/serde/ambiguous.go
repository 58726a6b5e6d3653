package serde

// Client libraries disagree on two details of the wire format, and a record does not show which
// library has produced it. A Reader decodes as Confluent's Java client does. It warns, once for each
// schema, if a record would mean something else had another library produced it.

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// entryCounter is implemented only by Protobuf schemas. Protobuf generates a nested entry message
// for each map field, and clients disagree on whether message indexes count those.
type entryCounter interface {
	// NameCountingEntries returns the message that indexes select if map entries count, or "".
	NameCountingEntries(indexes []int) string
}

// warnOfOtherCount warns if indexes would select another message of k for a producer that counts map
// entries. read is the message that Weir has selected. The warning is logged once for each schema ID
// and message; r.removed remembers all warnings of the reader.
func (r *Reader) warnOfOtherCount(k *knownSchema, indexes []int, read schema.Message) {
	s, ok := k.schema.(entryCounter)
	if !ok {
		return
	}
	if other := s.NameCountingEntries(indexes); other != "" && other != read.Name() &&
		r.removed.first(removedField{id: k.id, record: read.Name()}) {
		r.log.Warn("a record's message index is ambiguous; it is read as Java's client means it, "+
			"but Python's client and earlier releases "+
			"of Weir mean the other message; declare nested messages before the map fields of their parent",
			"topic", r.options.Topic, "record", read.Name(), "other", other, "schema_id", k.id.String())
	}
}

// warnOfLength warns, once for each schema ID, of a payload that begins with its own length although
// its whole Avro schema is the type "bytes". Such a payload is expected to be the bare bytes, without
// the length that Avro normally puts first; see barebytes.go.
func (r *Reader) warnOfLength(id registry.ID) {
	if r.removed.first(removedField{id: id}) {
		r.log.Warn("a payload of the Avro schema bytes begins with its own length, "+
			"which is read as part of the value; that is wrong if an "+
			"earlier release of Weir wrote the record, so read such records with that release",
			"topic", r.options.Topic, "schema_id", id.String())
	}
}
