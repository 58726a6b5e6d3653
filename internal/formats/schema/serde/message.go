package serde

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// messageDecoder decodes the payloads of one writer message, and adds Options.TypeField.
type messageDecoder struct {
	// writer is the message, and format is that of its schema.
	writer  schema.Message
	format  string
	indexes []int
	decoder schema.Decoder
	// err is the error of every record of this message.
	err error
	// loss is nil unless a sink writes these records with the same message.
	loss *lossDetector

	// typeField is empty if the field is not wanted. members holds its JSON member for each name.
	typeField string
	members   map[string][]byte
	name      string
	// union is the decoder if the name differs between payloads.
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

func (r *Reader) newMessageDecoder(k *knownSchema, writer schema.Message, fields []string) *messageDecoder {
	m := &messageDecoder{writer: writer, format: k.format, name: writer.Name()}
	if m.admit = r.branchFilter(k, writer, fields); m.admit == nil {
		if m.err = r.admit(k, writer, fields); m.err != nil {
			return m
		}
	}
	m.decoder, m.err = writer.NewDecoder(schema.DecodeOptions{
		Reader: r.messageFor(writer), Fields: fields, Key: r.options.Key,
	})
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
