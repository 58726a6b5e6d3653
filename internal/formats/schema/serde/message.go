package serde

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
)

// messageDecoder decodes the payloads of one writer message, and adds Options.TypeField.
type messageDecoder struct {
	// writer is the message, and format is that of its schema.
	writer schema.Message
	format string
	// indexes are the Protobuf message indexes that select writer, and nil in other formats.
	indexes []int
	decoder schema.Decoder
	// err is the error of every record of this message.
	err error
	// loss finds the payloads that decoding to JSON and encoding again would change. Such a payload
	// is kept in a header of its record; see original.go. It is nil unless a sink writes these
	// records with the same message.
	loss *lossDetector
	// tracer is nil unless a sink needs the traces of these records; see branches.go.
	tracer *avro.Tracer

	// typeField is the name of the added field that holds the record's type name. It is empty if the
	// job does not read such a field. members caches the text "field":"name" for each type name, and
	// name is the full name of writer.
	typeField string
	members   map[string][]byte
	name      string
	// union is set if the decoder can tell the type name of each payload, which differs between the
	// branches of an Avro union. It then supplies the value of the type field.
	union brancher

	// admit returns the error for a payload of an unwanted type. It is nil unless the writer is an Avro
	// union.
	admit func(payload []byte) error
}

// brancher is a decoder of a top-level Avro union.
type brancher interface {
	// Branch returns the full name of the last decoded record.
	Branch() string
}

// newMessageDecoder returns the decoder for payloads of writer, a message of k. fields are the
// top-level fields to decode, or nil for all. If the message is not accepted or cannot be decoded,
// the result has err set, and returns that error for each record.
func (r *Reader) newMessageDecoder(k *knownSchema, writer schema.Message, fields []string) *messageDecoder {
	m := &messageDecoder{writer: writer, format: k.format, name: writer.Name()}
	// The type of an Avro union differs between payloads, so each payload is checked. Any other
	// message is checked once, here.
	if m.admit = r.branchFilter(k, writer, fields); m.admit == nil {
		if m.err = r.admit(k, writer, fields); m.err != nil {
			return m
		}
	}
	m.decoder, m.err = writer.NewDecoder(schema.DecodeOptions{
		Reader: r.messageFor(writer), Fields: fields, Key: r.options.Key,
	})
	// After a schema ID, a payload of the Avro schema "bytes" comes without the length that Avro
	// puts first, so bareBytesDecoder adds it.
	if m.err == nil && r.framed && isBareBytes(writer) {
		m.decoder = &bareBytesDecoder{sized: m.decoder, warn: func() { r.warnOfLength(k.id) }}
	}
	field := r.options.TypeField
	switch {
	case field == "":
	case writer.Type().Field(field) != nil:
		m.err = fmt.Errorf("the record's schema has a field %s, which is also the type_field of the source", field)
	case fields == nil || slices.Contains(fields, field):
		m.typeField, m.members = field, map[string][]byte{}
		m.union, _ = m.decoder.(brancher)
	}
	return m
}

// decode appends the JSON of payload to dst. If the type field is wanted and the JSON is an object,
// the field becomes its last member.
func (m *messageDecoder) decode(dst, payload []byte) ([]byte, error) {
	if m.err != nil {
		return dst, m.err
	}
	if m.admit != nil {
		if err := m.admit(payload); err != nil {
			return dst, err
		}
	}
	out, err := m.decoder.Decode(dst, payload)
	if err != nil {
		return dst, err
	}
	if m.typeField == "" || out[len(dst)] != '{' {
		return out, nil
	}
	out = out[:len(out)-1]
	if len(out) > len(dst)+1 {
		out = append(out, ',')
	}
	return append(append(out, m.typeMember()...), '}'), nil
}

func (m *messageDecoder) typeMember() []byte {
	name := m.name
	if m.union != nil {
		name = m.union.Branch()
	}
	member := m.members[name]
	if member == nil {
		member = slices.Concat(jsonString(m.typeField), []byte{':'}, jsonString(name))
		m.members[name] = member
	}
	return member
}

func jsonString(s string) []byte {
	text, _ := json.Marshal(s) // a string always has a JSON form
	return text
}
