package schema

// The limits of every decoder and encoder.
const (
	// MaxDepth is the deepest nesting of records, lists and maps. Operators accept JSON of 200 levels.
	MaxDepth = 100
	// MaxDecodedBytes is the size of the largest JSON text that one payload may become.
	MaxDecodedBytes = 64 << 20
	// MaxSchemaBytes is the size of the largest schema, together with its references.
	MaxSchemaBytes = 8 << 20
)

// Format is Avro, Protobuf or JSON Schema.
type Format interface {
	// Parse reads a schema. It never opens a file or a connection.
	Parse(Source) (Schema, error)
	// Derive returns the text of a schema for values of type t. name is the full name of its record,
	// such as weir.shop.Orders. If t gains fields later, the schema derived then must be compatible
	// with this one. earlier is the latest message of the registry subject, or nil. Protobuf fields
	// keep the numbers that they have there.
	Derive(name string, t *Type, earlier Message) (string, error)
}

// Source is the text of a schema with the schemas that it refers to.
type Source struct {
	// Name is the name by which another schema refers to this one, such as an import path.
	Name, Text string
	// References holds all direct and indirect references, each once and after those that it needs.
	// Their own References are empty.
	References []Source
}

// Schema is a parsed schema. Any goroutine may use a Schema and its messages.
type Schema interface {
	// Named returns the message with the given full or unambiguous short name. The empty name means
	// the first message of a Protobuf file, and the whole schema in other formats.
	Named(name string) (Message, error)
	// At returns the message with the given Protobuf message indexes. Other formats ignore them.
	At(indexes []int) (Message, error)
}

// Message is the type of a payload.
type Message interface {
	// Name is the full name that subject name strategies use. It may be empty.
	Name() string
	// Indexes are the Protobuf message indexes, and nil in other formats.
	Indexes() []int
	// Type describes the JSON form.
	Type() *Type
	// NewDecoder returns a decoder of payloads that were written with this message.
	NewDecoder(DecodeOptions) (Decoder, error)
	// NewEncoder returns an encoder of payloads of this message.
	NewEncoder() (Encoder, error)
	// Conflicts tells why a reader with this message cannot read what was written with writer, a
	// message of the same format. Each reason begins with the path of a field.
	Conflicts(writer Message) []string
	// Resembles reports whether writer may be this message under another name: the two share a field,
	// and there are no conflicts apart from the name.
	Resembles(writer Message) bool
	// Missing returns the top-level fields that get no value from the payloads of writer.
	Missing(writer Message) []string
	// Refuses tells why no value of type t, or not every one, can be encoded: a required field that t
	// lacks, a field that the message lacks, or a field of another type. Each reason begins with the
	// path of a field. It does not object to the kind Any, nor to a nullable type where the message
	// allows no null. The encoder checks those for each value.
	Refuses(t *Type) []string
}

// Lossy is a Message whose payloads may hold more than their JSON form, such as the branch of a union
// or an unknown field. Decoding and encoding such a payload would change it. Package serde tests for
// this interface, and then lets the original payload travel with its record to a sink with the same
// schema. Without the interface, the sink encodes the value from its JSON alone.
type Lossy interface {
	// Fingerprint is equal for messages with the same fields and the same encoding. ok is false if the
	// JSON form of this message loses nothing.
	Fingerprint() (sum uint64, ok bool)
	// Merge appends the payload of an edited value to dst. original is the valid payload that the value
	// came from. before and after are the encodings of its JSON before and after the edit. A field that
	// is equal in those two gets the bytes of original.
	Merge(dst, original, before, after []byte) []byte
}

// Adaptable is a Message whose JSON form can follow the columns of a SQL table.
type Adaptable interface {
	// As returns the message with the form that v chooses. That form applies to its Type and its
	// encoders, and to the decoders that have it as DecodeOptions.Reader.
	As(v View) Message
}

// Wired is an Adaptable message whose payloads do not name their fields.
type Wired interface {
	// Wiring describes how each of the columns is written, by path. Two messages give a row the same
	// bytes if they agree on those texts, which checkpoints store.
	Wiring() map[string]string
}

// View chooses among the JSON forms of a message. The zero View is the usual form.
type View struct {
	// Columns is nil, or a Record with the types that a table declares for some of the fields.
	Columns *Type
	Absent  Absent
	// OmitsNulls makes an encoder leave out a null even if its field has no presence, so that
	// consumers read the field's default.
	OmitsNulls bool
	// IsKey is true for the keys of records.
	IsKey bool
}

// Absent tells how a field is read that a Protobuf payload lacks.
type Absent uint8

// The ways to read an absent field. A proto3 scalar without presence is its default in all of them.
const (
	// AbsentUsual gives null for a field that has presence and declares no default.
	AbsentUsual Absent = iota
	// AbsentNull gives null for every field with presence, and for an empty list or map.
	AbsentNull
	// AbsentDefault gives the default of every field, also of a message.
	AbsentDefault
)

// DecodeOptions shape the JSON that a Decoder writes.
type DecodeOptions struct {
	// Reader is nil, or the message of the same format that expressions were checked against. A field
	// that only Reader has gets its default, and one that either side has renamed gets Reader's
	// name. A field that only the writer has is kept.
	Reader Message
	// Fields lists the top-level fields to write, and is nil for all. The others are skipped.
	Fields []string
	// Key is true for the key of a record. Infinite and zoned times, and JSON Schema decimals in
	// base64, then stay as the writer gave them, and are not converted to their usual JSON form.
	// State is stored under the text of a key, so that text must never change.
	Key bool
}

// Decoder turns payloads into JSON. It belongs to one goroutine.
type Decoder interface {
	// Decode appends valid, compact JSON to dst. An error means that the payload is corrupt.
	Decode(dst, payload []byte) ([]byte, error)
}

// Encoder turns JSON into payloads. It belongs to one goroutine.
type Encoder interface {
	// Encode appends the payload of value, which is valid JSON, to dst. It never rounds a decimal or
	// drops a field. An error names the field.
	Encode(dst, value []byte) ([]byte, error)
}
