// Package avro converts between Avro's binary encoding and JSON.
//
// A schema is parsed into a graph of nodes, which has cycles if the schema is recursive. A decoder
// compiles the writer's nodes, the reader's nodes and the wanted fields into a graph of steps, and
// runs that for each payload without allocating. An encoder walks the nodes themselves.
//
// A decoder is more lenient than Avro's schema resolution. Where the reader's schema does not match
// the writer's, the value keeps the writer's form, and a missing field without a default stays
// missing. Such a record fails only if an expression needs the field. Conflicts applies the rules
// of the specification.
//
// The writer is the schema of a payload, and the reader is the schema that the job expects. The
// alternatives of a type are the branches of a union, or else the type itself. A "sized" value is a
// string or bytes, which start with their length. A decimal is its unscaled integer and a scale:
// 12.50 is 1250 with the scale 2. Fields named work count the steps spent on a schema, so that a
// huge or malicious schema hits a limit and cannot stall the job.
package avro

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Format is Avro. Its decoders also have the method Branch() string, which returns the full name of
// the last decoded record. That tells the event types of a top-level union apart.
var Format schema.Format = format{}

var errOtherFormat = errors.New("the other schema is not an Avro schema")

type format struct{}

// Parse implements schema.Format.
func (format) Parse(source schema.Source) (schema.Schema, error) {
	root, err := parse(source)
	if err != nil {
		return nil, fmt.Errorf("invalid Avro schema: %w", err)
	}
	return newMessage(root, root, schema.View{}), nil
}

// message implements both schema.Schema and schema.Message. They are separate interfaces because one
// Protobuf schema defines many message types. An Avro payload is always a value of the whole schema.
type message struct {
	root *node
	// selected is root, or the branch of a top-level union that Named has selected. An encoder
	// writes only that branch.
	selected *node
	// bound is root as a reader with the columns of view; see columns.go.
	view  schema.View
	bound *node
	typ   func() *schema.Type
}

func newMessage(root, selected *node, v schema.View) *message {
	b := binder{}
	return &message{
		root: root, selected: selected, view: v, bound: b.root(root, v.Columns),
		typ: sync.OnceValue(func() *schema.Type { return typeOf(b.root(selected, v.Columns)) }),
	}
}

// Named implements schema.Schema. It finds the top-level type, or a branch of a top-level union.
func (m *message) Named(name string) (schema.Message, error) {
	if name == "" {
		return m, nil
	}
	var names []string
	var found []*node
	for _, n := range m.root.alternatives() {
		switch {
		case n.name == "":
			continue
		case n.name == name:
			return newMessage(m.root, n, m.view), nil
		case shortName(n.name) == name:
			found = append(found, n)
		}
		names = append(names, n.name)
	}
	switch {
	case len(found) == 1:
		return newMessage(m.root, found[0], m.view), nil
	case len(found) > 1:
		return nil, fmt.Errorf("the name %s is ambiguous: give a full name, such as %s or %s",
			name, found[0].name, found[1].name)
	case len(names) == 0:
		return nil, fmt.Errorf("the schema has no record %s: its type is %s", name, m.root)
	}
	return nil, fmt.Errorf("the schema has no top-level record %s: it has %s", name, strings.Join(names, ", "))
}

// At implements schema.Schema. It ignores the indexes, which only Protobuf has.
func (m *message) At([]int) (schema.Message, error) { return m, nil }

// Name implements schema.Message.
func (m *message) Name() string { return m.selected.name }

// Indexes implements schema.Message.
func (m *message) Indexes() []int { return nil }

// Type implements schema.Message.
func (m *message) Type() *schema.Type { return m.typ() }

// IsBytes reports whether the whole schema is the type bytes, with or without a logical type. The
// code that reads and writes records with a schema ID tests for it (isBareBytes), because such a
// payload lacks Avro's length prefix.
func (m *message) IsBytes() bool { return m.root.kind == kindBytes }
