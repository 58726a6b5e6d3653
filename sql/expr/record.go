package expr

import (
	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

// This file names what an expression can read of a record besides its columns: the Kafka metadata,
// and the fields that operators add.

// Tombstone is the metadata that tells whether a record has no value.
const Tombstone = "tombstone"

// Headers is the metadata with the headers of a record.
const Headers = "headers"

// Topic is the metadata with the name of the topic.
const Topic = "topic"

// MetadataNames lists the keys of MetadataKinds for a message.
const MetadataNames = "topic, partition, offset, headers or timestamp"

// MetadataKinds has the kind of each attribute that a METADATA column can read.
var MetadataKinds = map[string]types.Kind{
	Topic: types.String, "partition": types.Int, "offset": types.BigInt, "timestamp": types.TimestampLTZ,
	Headers: types.Map,
}

// MetadataType returns the type in which a METADATA column reads an attribute. kind is the
// attribute's entry in MetadataKinds, and declared is the type of the column. Only the headers are
// a map. Their values are read as BYTES if the column declares that, and otherwise as STRING.
func MetadataType(kind types.Kind, declared types.Type) types.Type {
	if kind == types.Map && declared.Holds(types.Bytes) {
		return types.Nest(kind, types.Member{Type: types.Of(types.Bytes)})
	}
	if kind == types.Map {
		return types.Nest(kind, types.Member{Type: types.Of(types.String)})
	}
	return types.Of(kind)
}

// KafkaTimestamp returns the timestamp that a record has in its topic, whatever its event time is.
func KafkaTimestamp(t types.Type) *Expr {
	return New(Part, implied.KafkaMetadata, t, StringLiteral("timestamp"))
}

// IsKafkaTimestamp reports whether e is a result of KafkaTimestamp.
func IsKafkaTimestamp(e *Expr) bool { return e.Op == Part && e.Name == implied.KafkaMetadata }

// UNNEST_ROWS makes a row for each element of a collection. That row has the fields of the input
// row, and these two for the element and its position.
const (
	ElementField  = "element"
	PositionField = "position"
)

// PlaceField is the field in which the verb top puts the result of RANK or DENSE_RANK.
const PlaceField = "place$"
