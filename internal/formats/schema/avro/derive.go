package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
)

const nameRule = "names in Avro have only the letters A to Z, digits and _, and no digit at the start"

var (
	validName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

	errUnknownType = errors.New("the type is not known, so no Avro schema can be derived; " +
		"give the field's type under schema.fields, or give a schema in schema.file")
	errUnknownScale = errors.New("an Avro decimal needs a precision and a scale; " +
		`give them under schema.fields, as in "decimal(12,2)", or give a schema in schema.file`)
)

// definition is a complex or annotated type in the text of a schema.
type definition struct {
	Type        string            `json:"type"`
	Name        string            `json:"name,omitzero"`
	Namespace   string            `json:"namespace,omitzero"`
	Fields      []fieldDefinition `json:"fields,omitzero"`
	Items       any               `json:"items,omitzero"`
	Values      any               `json:"values,omitzero"`
	LogicalType string            `json:"logicalType,omitzero"`
	Precision   int               `json:"precision,omitzero"`
	Scale       *int              `json:"scale,omitzero"`
	ConnectName string            `json:"connect.name,omitzero"`
}

type fieldDefinition struct {
	Name    string          `json:"name"`
	Type    any             `json:"type"`
	Default json.RawMessage `json:"default,omitzero"`
}

// Derive implements schema.Format. It returns the text of an Avro schema for t. earlier is the schema
// that the registry already has for the subject, or nil. A nullable field has the default null. A
// field also becomes nullable if the earlier schema lacks it or has it as nullable, because the new
// schema must read what was written with the earlier one.
func (format) Derive(name string, t *schema.Type, earlier schema.Message) (string, error) {
	if slices.ContainsFunc(strings.Split(name, "."), func(part string) bool { return !validName.MatchString(part) }) {
		return "", fmt.Errorf("%q cannot name a record: %s; set schema.record", name, nameRule)
	}
	var before *node
	if m, ok := earlier.(*message); ok {
		before = m.selected
	}
	d := deriver{namespace: namespaceOf(name), names: map[string]bool{}}
	tree, err := d.required(shortName(name), t, before)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(tree)
	return string(text), err
}

// deriver builds the JSON tree of a schema. In its methods, the parameter before is the type at the
// same place in the subject's earlier schema, or nil.
type deriver struct {
	namespace string
	// names has the names of the records so far.
	names map[string]bool
}

// derive returns the schema of t, and whether that is a union with null. It is such a union if the
// caller asks for it with nullable, or if t or the earlier type allows null. name is used if t is a
// record.
func (d *deriver) derive(name string, t *schema.Type, before *node, nullable bool) (tree any, _ bool, err error) {
	if tree, err = d.required(name, t, before); err != nil {
		return nil, false, err
	}
	if nullable || t.Nullable || before != nil && before.nullable() {
		return []any{"null", tree}, true, nil
	}
	return tree, false, nil
}

// required returns the schema of the values of t that are not null.
func (d *deriver) required(name string, t *schema.Type, before *node) (any, error) {
	if t == nil {
		return nil, errUnknownType
	}
	switch t.Kind {
	case schema.List:
		items, err := d.element(name, t, alternativeOf(before, kindArray))
		return definition{Type: "array", Items: items}, err
	case schema.Map:
		values, err := d.element(name, t, alternativeOf(before, kindMap))
		return definition{Type: "map", Values: values}, err
	case schema.Record:
		return d.record(name, t, alternativeOf(before, kindRecord))
	}
	return deriveLeaf(t)
}

// alternativeOf returns the first alternative of n with the kind k, or nil. n may be nil.
func alternativeOf(n *node, k kind) *node {
	if n == nil {
		return nil
	}
	for _, b := range n.alternatives() {
		if b.kind == k {
			return b
		}
	}
	return nil
}

// element returns the schema of the elements of the list or map t. An element type with
// NullableIfNew becomes nullable only if the earlier schema has no such collection. Changing an
// existing element to nullable could make the registry or a consumer refuse the schema.
func (d *deriver) element(name string, t *schema.Type, before *node) (any, error) {
	if before != nil {
		before = before.element
	}
	nullable := before == nil && t.Element != nil && t.Element.NullableIfNew
	tree, _, err := d.derive(name, t.Element, before, nullable)
	if err != nil {
		return nil, within("[]", err)
	}
	return tree, nil
}

// record returns the definition of a record. Underscores are added to name until it differs from
// the other records and the primitive types. Only the outermost record states the namespace, which
// the others inherit.
func (d *deriver) record(name string, t *schema.Type, before *node) (any, error) {
	for d.names[name] || primitive(name) != nil {
		name += "_"
	}
	record := definition{Type: "record", Name: name, Fields: []fieldDefinition{}}
	if len(d.names) == 0 {
		record.Namespace = d.namespace
	}
	d.names[name] = true
	for _, f := range t.Fields {
		derived, err := d.field(name, f, before)
		if err != nil {
			return nil, within(f.Name, err)
		}
		record.Fields = append(record.Fields, derived)
	}
	return record, nil
}

// field returns the definition of f within the record with the given name. before is the earlier
// version of that record. A field that is new in an existing record is nullable, since old payloads
// lack it.
func (d *deriver) field(record string, f schema.Field, before *node) (fieldDefinition, error) {
	derived := fieldDefinition{Name: f.Name}
	if !validName.MatchString(f.Name) {
		return derived, errors.New(nameRule + "; rename the field")
	}
	var earlier *node
	if before != nil && before.field(f.Name) != nil {
		earlier = before.field(f.Name).typ
	}
	tree, nullable, err := d.derive(record+"_"+f.Name, f.Type, earlier, before != nil && earlier == nil)
	derived.Type = tree
	if nullable {
		derived.Default = jsonNull
	}
	return derived, err
}

// deriveLeaf returns the schema of a type that is no list, map or record. For a time or a
// timestamp, t.Scale is the number of digits after the seconds. It is rounded up to 3, 6 or 9, for
// Avro's milliseconds, microseconds or nanoseconds.
func deriveLeaf(t *schema.Type) (any, error) {
	// connectPrecision is what Kafka Connect gives a decimal that has only a scale.
	const connectPrecision = 64
	unit := unitNames[min(max((t.Scale+2)/3*3, 3), 9)]
	switch t.Kind {
	case schema.Any:
		return nil, errUnknownType
	case schema.Decimal:
		precision := t.Precision
		if precision == 0 && t.Scale == 0 {
			return nil, errUnknownScale
		} else if precision == 0 {
			precision = connectPrecision
		}
		return definition{Type: "bytes", LogicalType: "decimal", Precision: max(precision, t.Scale), Scale: &t.Scale}, nil
	case schema.UUID:
		return definition{Type: "string", LogicalType: "uuid"}, nil
	case schema.Date:
		return definition{Type: "int", LogicalType: "date"}, nil
	case schema.Timestamp:
		return definition{Type: "long", LogicalType: "timestamp-" + unit}, nil
	case schema.LocalTimestamp:
		return definition{Type: "long", LogicalType: "local-timestamp-" + unit}, nil
	case schema.Time:
		return map[string]definition{
			"millis": {Type: "int", LogicalType: "time-millis"},
			"micros": {Type: "long", LogicalType: "time-micros"},
			// Avro has no time of day in nanoseconds.
			"nanos": {Type: "long", ConnectName: "io.debezium.time.NanoTime"},
		}[unit], nil
	}
	return map[schema.Kind]string{
		schema.Bool: "boolean", schema.Int: "long", schema.Float: "double", schema.String: "string", schema.Bytes: "bytes",
	}[t.Kind], nil
}
