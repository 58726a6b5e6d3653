package avro

import (
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema/reading"
)

// Describe implements reading.Describer.
func (m *message) Describe(s *reading.Schema) []int {
	s.Match = reading.ByPosition
	if s.HasWriters {
		s.Match = reading.ByName
	}
	d := describer{Schema: s, indexes: map[*node]int{}, planner: planner{steps: map[pair]*step{}}}
	return d.alternatives(m.selected)
}

type describer struct {
	*reading.Schema
	// indexes has the place of each described node in Types. planner serves to decode defaults.
	indexes map[*node]int
	planner planner
}

func (d *describer) alternatives(n *node) (indexes []int) {
	for _, b := range n.alternatives() {
		if b.kind != kindNull {
			indexes = append(indexes, d.describe(b))
		}
	}
	return indexes
}

func (d *describer) describe(n *node) int {
	if i, ok := d.indexes[n]; ok {
		return i
	}
	t := reading.Type{Form: d.formOf(n), Name: n.label()}
	d.indexes[n] = d.Add(t)

	switch {
	case n.isObject():
		for i, f := range n.fields {
			t.Fields = append(t.Fields, d.field(f, i))
		}
	case n.element != nil:
		t.Elements = d.alternatives(n.element)
	case n.kind == kindEnum && d.HasWriters:
		t.Symbols, t.Other = map[string]string{}, n.defaultSymbol
		for _, symbol := range n.symbols {
			t.Symbols[symbol] = symbol
		}
	case n.kind == kindEnum:
		t.Symbols = map[string]string{}
		for i, symbol := range n.symbols {
			t.Symbols[strconv.Itoa(i)] = symbol
		}
	}
	d.Types[d.indexes[n]] = t
	return d.indexes[n]
}

func (d *describer) field(f *field, position int) reading.Field {
	described := reading.Field{Name: f.name, Aliases: f.aliases, Types: d.alternatives(f.typ)}
	if !d.HasWriters {
		described.Number = position + 1
	}
	if !f.hasDefault {
		return described
	}
	// A default without a JSON form is left out of a row; see fillDefaults.
	if s := d.planner.step(f.typ, nil); d.planner.work <= maxResolutionWork {
		text, _ := (&decoder{root: s}).Decode(nil, f.defaultValue)
		described.Absent = reading.NullAsEmpty(string(text))
	}
	return described
}

// formOf returns reading.Type.Form. With a writer schema, that gives the scale or the unit, and a
// number keeps its value in a wider type.
func (d *describer) formOf(n *node) string {
	switch {
	case n.zoned:
		return "a zoned timestamp"
	case n.logical.isDecimal() && d.HasWriters:
		return "a decimal"
	case n.logical == logicalDecimal:
		return "a decimal of scale " + strconv.Itoa(n.scale)
	case n.logical == logicalUUID && n.kind == kindString:
		return kindNames[kindString]
	case n.logical != logicalNone && d.HasWriters:
		return logicalNames[n.logical]
	case n.logical != logicalNone:
		return n.String()
	case n.kind == kindInt, n.kind == kindLong, d.HasWriters && (n.kind == kindFloat || n.kind == kindDouble):
		return "a number"
	}
	return kindNames[n.kind]
}
