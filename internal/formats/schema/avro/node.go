package avro

import (
	"fmt"
	"slices"
	"strings"
)

// kind is an Avro type without its attributes. The package compares kinds by their order: the
// primitives come first, with the numbers in the order of promotion, and the kinds from kindArray
// on contain other types.
type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindFixed
	kindEnum
	kindArray
	kindMap
	kindRecord
	kindUnion
	// formRow is no type, but the form of a step that shows the branch of a union; see columns.go.
	formRow
)

var kindNames = [...]string{
	"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"fixed", "enum", "array", "map", "record", "union",
}

// variableWidth is the width of a type whose values differ in size. Each such value takes at least
// one byte.
const variableWidth = -1

// node is one type of a schema. Nobody changes a node once its schema is parsed.
type node struct {
	kind kind
	annotation
	// zoned marks a string that holds Debezium's ZonedTimestamp.
	zoned bool
	// connect marks a date or a timestamp of Kafka Connect or Debezium, which has several numbers for
	// each infinity.
	connect bool
	// name and aliases are the full names of a record, an enum or a fixed.
	name    string
	aliases []string
	// width is the size in bytes of every value, or variableWidth.
	width    int
	element  *node    // of an array or a map
	branches []*node  // of a union
	fields   []*field // of a record
	// encoded has the types of a record's fields, without those that take zero bytes, such as null.
	// Skipping a record visits only these types, so its cost is bounded by the size of the payload,
	// however many empty fields the schema has.
	encoded []*node
	symbols []string
	// defaultSymbol is the default of an enum, or "". A decoder emits it in place of a writer's
	// symbol that this enum lacks.
	defaultSymbol string
	// positions has the index of each field or symbol.
	positions map[string]int
	// isBound marks the copy of a type that has been bound to a column. members then has an entry for
	// each branch of a union, if the column names any; see columns.go.
	isBound bool
	members []rowMember
}

type field struct {
	name    string
	aliases []string
	typ     *node
	// defaultValue is in the binary encoding.
	defaultValue []byte
	hasDefault   bool
}

// String names the type in errors.
func (n *node) String() string {
	switch {
	case n.logical == logicalDecimal:
		return fmt.Sprintf("decimal(%d,%d)", n.precision, n.scale)
	case n.logical.isTime() && n.logical != logicalDate:
		return logicalNames[n.logical] + "-" + unitNames[n.scale]
	case n.logical != logicalNone:
		return logicalNames[n.logical]
	case n.kind == kindFixed:
		return fmt.Sprintf("fixed %s of %d bytes", n.name, n.width)
	case n.name != "":
		return kindNames[n.kind] + " " + n.name
	case n.kind != kindUnion:
		return kindNames[n.kind]
	}
	names := make([]string, len(n.branches))
	for i, b := range n.branches {
		names[i] = b.String()
	}
	return "[" + strings.Join(names, ", ") + "]"
}

// alternatives returns the branches of a union, and any other node itself.
func (n *node) alternatives() []*node {
	if n.kind == kindUnion {
		return n.branches
	}
	return []*node{n}
}

func (n *node) nullable() bool {
	return slices.ContainsFunc(n.alternatives(), func(b *node) bool { return b.kind == kindNull })
}

// isObject reports whether n is a record that no logical type turns into something else.
func (n *node) isObject() bool { return n.kind == kindRecord && n.logical == logicalNone }

func (n *node) field(name string) *field {
	if i, ok := n.positions[name]; ok && n.kind == kindRecord {
		return n.fields[i]
	}
	return nil
}

func shortName(full string) string { return full[strings.LastIndexByte(full, '.')+1:] }

func namespaceOf(full string) string { return full[:max(strings.LastIndexByte(full, '.'), 0)] }

// fullName qualifies name with namespace, unless it has a dot and so is a full name already.
func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
