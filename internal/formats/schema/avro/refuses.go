package avro

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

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
	candidates := slices.DeleteFunc(slices.Clone(n.alternatives()), func(b *node) bool { return !takes(b, t) })
	switch {
	case len(candidates) == 0:
		r.add(path, "the stream has %s, but the schema has %s", describe(t), n)
	case len(candidates) > 1:
		r.checkNames(path, candidates, t)
	case candidates[0].element != nil:
		r.check(path+"[]", candidates[0].element, t.Element)
		for _, f := range t.Fields {
			r.check(join(path, f.Name), candidates[0].element, f.Type)
		}
	case candidates[0].isObject() && t.Kind == schema.Record:
		r.checkNames(path, candidates, t)
		r.checkFields(path, candidates[0], t)
	}
}

func describe(t *schema.Type) string {
	if t.Scale > 0 {
		return fmt.Sprintf("%s with %d digits after the point", typeNames[t.Kind], t.Scale)
	}
	return typeNames[t.Kind]
}

// checkNames reports the fields that no candidate has. If there are several candidates, only a
// value can tell which one is meant.
func (r *reasons) checkNames(path string, candidates []*node, t *schema.Type) {
	for _, f := range t.Fields {
		if !slices.ContainsFunc(candidates, func(n *node) bool { return !n.isObject() || n.field(f.Name) != nil }) {
			r.add(join(path, f.Name), "%v", errUnknownField)
		}
	}
}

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
	if n.logical == logicalNone && n.kind >= kindArray {
		return n.kind == kindArray && t.Kind == schema.List ||
			n.kind != kindArray && (t.Kind == schema.Map || t.Kind == schema.Record)
	}
	own := leafType(n)
	switch t.Kind {
	case schema.Int:
		return own.Kind == schema.Int || own.Kind == schema.Float || own.Kind == schema.Decimal || n.logical.isTime()
	case schema.Float:
		return own.Kind == schema.Float || own.Kind == schema.Decimal
	case schema.Decimal:
		return takesDecimal(n, own, t)
	case schema.String:
		return preferenceForString(n) != unfit && own.Kind != schema.Float
	case schema.Bytes, schema.UUID, schema.Timestamp, schema.LocalTimestamp, schema.Date, schema.Time:
		return takesText(n, own, t)
	}
	return own.Kind == t.Kind
}

// takesDecimal refuses floats, which would round.
func takesDecimal(n *node, own, t *schema.Type) bool {
	if own.Kind == schema.Int {
		return t.Scale == 0
	}
	return own.Kind == schema.Decimal && (n.logical != logicalDecimal || t.Scale <= own.Scale)
}

// takesText reports whether n takes values of t, for the kinds whose JSON form is a string with a
// fixed syntax.
func takesText(n *node, own, t *schema.Type) bool {
	alike := own.Kind == t.Kind || own.Kind == schema.LocalTimestamp && t.Kind == schema.Timestamp
	return alike && t.Scale <= own.Scale || n.kind == kindString && n.logical == logicalNone
}
