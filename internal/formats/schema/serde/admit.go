package serde

// This file decides which types of records a reader accepts.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
)

// maxNameBytes limits a name or a list of names in an error.
const maxNameBytes = 300

// avroMessage has the methods that only the messages of Avro have.
type avroMessage interface {
	// Aliases returns the other names of a named type.
	Aliases() []string
	// IsBytes reports whether the whole schema is the type bytes.
	IsBytes() bool
	// Branches returns the alternatives of a union, with nil for the alternative null. It returns
	// nil if the schema is no union.
	Branches() []schema.Message
	// BranchOf returns the index in Branches that a payload selects. ok is false if there is none.
	BranchOf(payload []byte) (index int, ok bool)
}

func branchesOf(m schema.Message) []schema.Message {
	if a, ok := m.(avroMessage); ok {
		return a.Branches()
	}
	return nil
}

func hasAlias(m schema.Message, name string) bool {
	a, ok := m.(avroMessage)
	return ok && slices.Contains(a.Aliases(), name)
}

// withBranches replaces each Avro union with its branches other than null.
func withBranches(messages []schema.Message) (types []schema.Message) {
	for _, m := range messages {
		if branches := branchesOf(m); m.Name() == "" && branches != nil {
			types = append(types, slices.DeleteFunc(branches, func(b schema.Message) bool { return b == nil })...)
		} else {
			types = append(types, m)
		}
	}
	return types
}

// typeNamed returns the event type with the name of writer. An alias on either side counts too.
func (r *Reader) typeNamed(writer schema.Message) schema.Message {
	name := writer.Name()
	i := slices.IndexFunc(r.types, func(t schema.Message) bool { return t.Name() == name })
	if i < 0 {
		i = slices.IndexFunc(r.types, func(t schema.Message) bool { return hasAlias(t, name) || hasAlias(writer, t.Name()) })
	}
	if i < 0 {
		return nil
	}
	return r.types[i]
}

// typeOf returns the event type that writer is a version of, or nil. It looks for the name first. If
// the reader has only one event type, a writer with another name counts too if its fields resemble
// that type, as after a producer has renamed its record.
func (r *Reader) typeOf(writer schema.Message) schema.Message {
	if t := r.typeNamed(writer); t != nil || len(r.types) != 1 {
		return t
	}
	// Another name means another type if the user has listed the wanted names, or if the reader's
	// schemas declare that name as a message of its own.
	if name := writer.Name(); name != "" && (len(r.options.Records) > 0 || r.named(name) != nil) {
		return nil
	}
	if !r.types[0].Resembles(writer) {
		return nil
	}
	return r.types[0]
}

// messageFor returns the reader message for payloads of writer, or nil if there is none.
func (r *Reader) messageFor(writer schema.Message) schema.Message {
	if m := r.named(writer.Name()); m != nil {
		return m
	}
	// If the reader has only one message, two kinds of writers get it whatever their names. One is
	// an Avro union, whose branches the decoder matches one by one. The other is the type of a key.
	// State is stored under the key's text, which would change if another message decoded the key.
	if len(r.messages) == 1 && (r.options.Key || branchesOf(writer) != nil) {
		return r.messages[0]
	}
	return r.typeOf(writer)
}

// admit decides whether the source accepts records of the type writer, which is a message of k or a
// branch of an Avro union. It returns nil if so, and otherwise ErrSkipped or the record error that
// each such record gets. fields are the fields that the job reads, or nil for all. admit warns if a
// newer version of an event type lacks one of them.
func (r *Reader) admit(k *knownSchema, writer schema.Message, fields []string) error {
	if t := r.typeOf(writer); t != nil {
		r.warnOfRemoved(k.id, t, writer, fields)
		return nil
	}
	o := r.options
	switch {
	// A reader without event types expects nothing, and accepts every record.
	case len(r.types) == 0:
		return nil
	case len(o.Records) == 0 && (o.TypeField != "" || o.Key):
		// Unless the user has listed the wanted types, two readers accept all: one with TypeField,
		// which tells the pipeline the type of each value, and a reader of keys, because a key is
		// used only as text.
		return nil
	case k.format == JSONSchema && r.knowsTitle(k.schema, writer.Name()):
		return nil
	case o.SkipOthers && writer.Name() != "":
		return ErrSkipped
	}
	return r.otherType(writer.Name())
}

// knowsTitle reports whether records with the JSON schema s are accepted because of a title, which
// is the name of a JSON schema or of one of its alternatives. title is that of s as a whole.
//
// A payload does not tell which alternative it follows. So it is enough that Options.Records lists
// the title of s or of any alternative. Without Options.Records, the reader's own schemas must have
// a message or an alternative with the given title.
func (r *Reader) knowsTitle(s schema.Schema, title string) bool {
	if len(r.options.Records) == 0 {
		return r.named(title) != nil
	}
	return slices.ContainsFunc(r.options.Records, func(name string) bool {
		m, err := s.Named(name)
		return err == nil && m.Name() != ""
	})
}

// otherType returns the record error for a type that the source does not expect.
func (r *Reader) otherType(name string) error {
	var names []string
	for _, t := range r.types {
		names = append(names, cmp.Or(t.Name(), "a type without a name"))
	}
	expected := clip.Middle(strings.Join(names, ", "), maxNameBytes)
	part, fixes := "value", "add the type to schema.record, or set schema.others: skip"
	switch {
	case r.options.Key:
		part, fixes = "key", "add the type to key_schema.record"
	case len(r.options.Records) == 0:
		fixes = "list the wanted types in schema.record and set schema.others: " +
			"skip, or set schema.type_field to read all types"
	}
	if name == "" {
		return fmt.Errorf("the %s has a type without a name, expected %s; check the producer's schema", part, expected)
	}
	return fmt.Errorf("the %s has the type %s, expected %s; %s", part, clip.Middle(name, maxNameBytes), expected, fixes)
}

// branchFilter returns a function that applies admit to the branch of a payload, or nil if writer
// is no Avro union. The function leaves a corrupt payload to the decoder.
func (r *Reader) branchFilter(k *knownSchema, writer schema.Message, fields []string) func(payload []byte) error {
	union, ok := writer.(avroMessage)
	// admit runs once for each branch, at its first payload. errs then keeps the result, and the
	// branch becomes nil in unseen.
	unseen := branchesOf(writer)
	if !ok || unseen == nil {
		return nil
	}
	errs := make([]error, len(unseen))
	return func(payload []byte) error {
		i, ok := union.BranchOf(payload)
		if !ok {
			return nil
		}
		if unseen[i] != nil {
			errs[i], unseen[i] = r.admit(k, unseen[i], fields), nil
		}
		return errs[i]
	}
}
