package avro

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// This file checks, before any record is encoded, whether a sink's schema can take the values of
// its stream. A node is a type of the schema, and a schema.Type is the type of the stream.

var typeNames = [...]string{
	schema.Any: "any value", schema.Bool: "a bool", schema.Int: "an int", schema.Float: "a float",
	schema.Decimal: "a decimal",
	schema.String:  "a string", schema.Bytes: "bytes", schema.UUID: "a UUID", schema.Timestamp: "a timestamp",
	schema.LocalTimestamp: "a local timestamp", schema.Date: "a date", schema.Time: "a time of day",
	schema.List: "a list", schema.Map: "a map", schema.Record: "a record",
}

// Refuses implements schema.Message.
func (m *message) Refuses(t *schema.Type) []string {
	var r reasons
	r.check("", m.selected, t)
	return r
}

// check adds the reasons why n does not take the values of type t.
func (r *reasons) check(path string, n *node, t *schema.Type) {
	if t == nil || t.Kind == schema.Any {
		return
	}
	if n.isNamedBy(t) {
		r.checkMembers(path, n, t)
		return
	}
	candidates := slices.DeleteFunc(slices.Clone(n.alternatives()), func(b *node) bool { return !takes(b, t) })
	switch {
	case len(candidates) == 0:
		r.add(path, "the stream has %s, but the schema has %s", describe(t), n)
	case len(candidates) > 1:
		r.checkNames(path, candidates, t)
	case candidates[0].element != nil:
		r.check(path+"[]", candidates[0].element, t.Element)
		// A map takes a record too, if each field fits the type of the map's values.
		for _, f := range t.Fields {
			r.check(join(path, f.Name), candidates[0].element, f.Type)
		}
	case candidates[0].isObject() && t.Kind == schema.Record:
		r.checkNames(path, candidates, t)
		r.checkFields(path, candidates[0], t)
	}
}

// checkMembers checks a record that names branches of the union n. Each of its other fields must belong
// to a record of n.
func (r *reasons) checkMembers(path string, n *node, t *schema.Type) {
	for _, f := range t.Fields {
		switch i := n.branchOfMember(f.Name); {
		case i >= 0 && f.Type != nil && !isMark(n.branches[i], f.Type):
			r.check(join(path, f.Name), n.branches[i], f.Type)
		case i < 0 && !slices.ContainsFunc(n.branches, func(b *node) bool { return b.field(f.Name) != nil }):
			r.add(join(path, f.Name), "%v", errUnknownField)
		}
	}
}

func describe(t *schema.Type) string {
	if t.Scale > 0 {
		return fmt.Sprintf("%s with %d digits after the point", typeNames[t.Kind], t.Scale)
	}
	return typeNames[t.Kind]
}

// checkNames adds a reason for each field of t that no candidate has. The candidates are the
// alternatives of a type that could take t. If there are several, this is the only check, because
// the encoder picks one of them for each value.
func (r *reasons) checkNames(path string, candidates []*node, t *schema.Type) {
	for _, f := range t.Fields {
		if !slices.ContainsFunc(candidates, func(n *node) bool { return !n.isObject() || n.field(f.Name) != nil }) {
			r.add(join(path, f.Name), "%v", errUnknownField)
		}
	}
}

// checkFields checks each field of the record n against t. t may lack a field only if the encoder
// can fill it with a default or with null.
func (r *reasons) checkFields(path string, n *node, t *schema.Type) {
	for _, f := range n.fields {
		given := t.Field(f.name)
		if given == nil && !f.hasDefault && !f.typ.nullable() {
			r.add(join(path, f.name), "the schema requires the field, but the stream lacks it")
		}
		r.check(join(path, f.name), f.typ, given)
	}
}

// takes reports whether n, which is no union, takes values of the kind of t. The encoder checks
// ranges and the content of strings.
func takes(n *node, t *schema.Type) bool {
	// The kinds from kindArray on are the containers. An array takes a list. A map and a record
	// each take both kinds of JSON object. SQL has no ROW without members, so such a record is a STRING.
	if n.isObject() && len(n.fields) == 0 && t.Kind == schema.String {
		return true
	}
	if n.logical == logicalNone && n.kind >= kindArray {
		return n.kind == kindArray && t.Kind == schema.List ||
			n.kind != kindArray && (t.Kind == schema.Map || t.Kind == schema.Record)
	}
	own := leafType(n)
	switch t.Kind {
	case schema.Int:
		// A date or a time takes an int as a count of its unit.
		return own.Kind == schema.Int || own.Kind == schema.Float || own.Kind == schema.Decimal || n.logical.isTime()
	case schema.Float:
		return own.Kind == schema.Float || own.Kind == schema.Decimal
	case schema.Decimal:
		return takesDecimal(n, own, t)
	case schema.String:
		// A float is left out, because its only strings are those for NaN and the infinities.
		return preferenceForString(n) != unfit && own.Kind != schema.Float
	case schema.Bytes, schema.UUID, schema.Timestamp, schema.LocalTimestamp, schema.Date, schema.Time:
		return takesText(n, own, t)
	}
	return own.Kind == t.Kind
}

// takesDecimal reports whether n, whose type is own, holds the decimals of t without rounding. So a
// float does not, and an int does only for the scale 0. A decimal that carries its scale in each
// value takes any scale.
func takesDecimal(n *node, own, t *schema.Type) bool {
	if own.Kind == schema.Int {
		return t.Scale == 0
	}
	return own.Kind == schema.Decimal && (n.logical != logicalDecimal || t.Scale <= own.Scale)
}

// takesText reports whether n takes values of t, for the kinds whose JSON form is a string with a
// fixed syntax. own is the type of n. It must have the same kind and at least the scale of t,
// except that a local timestamp also takes a timestamp. A plain string takes all of these kinds.
func takesText(n *node, own, t *schema.Type) bool {
	alike := own.Kind == t.Kind || own.Kind == schema.LocalTimestamp && t.Kind == schema.Timestamp
	return alike && t.Scale <= own.Scale || n.kind == kindString && n.logical == logicalNone
}
