package protobuf

import (
	"cmp"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema/reading"
)

// Describe implements reading.Describer. It describes the plan by which a decoder reads the
// message's own payloads, so the result follows the columns of a table.
func (m *message) Describe(s *reading.Schema) []int {
	s.Match = reading.ByNumber
	root, err := newPlan(messagePair{m.descriptor, m.descriptor}, nil, m.view)
	if err != nil { // no record can be decoded
		return nil
	}
	d := describer{Schema: s, messages: map[*plan]int{}, enums: map[*enum]int{}, plain: map[string]int{}}
	return []int{d.message(root)}
}

// describer has the place in Types of all that it has described. plain is by form.
type describer struct {
	*reading.Schema
	messages map[*plan]int
	enums    map[*enum]int
	plain    map[string]int
}

func (d *describer) message(p *plan) int {
	if i, ok := d.messages[p]; ok {
		return i
	}
	if p.shape != recordShape {
		return d.scalar(string(p.name))
	}

	t := reading.Type{Form: "a message", Name: string(p.name.Name())}
	d.messages[p] = d.Add(t)
	for i := range p.fields {
		f := &p.fields[i]
		t.Fields = append(t.Fields, reading.Field{
			Name: f.name, Number: int(f.number), Absent: d.absent(f), Types: []int{d.field(f)},
		})
	}
	d.Types[d.messages[p]] = t
	return d.messages[p]
}

// absent returns reading.Field.Absent. An enum has its number there, since its name may change. The
// default of a message is left out, because each of its fields has its own.
func (d *describer) absent(f *field) string {
	if f.absent == "null" {
		return ""
	}
	if name, err := strconv.Unquote(f.absent); err == nil && f.enum != nil {
		return strconv.FormatInt(f.enum.numbers[name], 10)
	}
	if f.message != nil && f.absent != "" && f.absent[0] == '{' {
		return "{}"
	}
	return f.absent
}

func (d *describer) field(f *field) int {
	switch {
	case f.isMap:
		key, value := &f.message.fields[f.message.index(1)], &f.message.fields[f.message.index(2)]
		return d.Add(reading.Type{Form: "a map from " + formOf(key), Elements: []int{d.value(value)}})
	case f.list:
		return d.Add(reading.Type{Form: "a list", Elements: []int{d.value(f)}})
	}
	return d.value(f)
}

// value describes a single value of f.
func (d *describer) value(f *field) int {
	switch {
	case f.message != nil:
		return d.message(f.message)
	case f.form != protoreflect.EnumKind:
		return d.scalar(formOf(f))
	}

	if _, ok := d.enums[f.enum]; !ok {
		t := reading.Type{Form: "the name of an enum's value", Symbols: map[string]string{}}
		for number, quoted := range f.enum.quoted {
			t.Symbols[strconv.FormatInt(number, 10)] = quoted[1 : len(quoted)-1]
		}
		d.enums[f.enum] = d.Add(t)
	}
	return d.enums[f.enum]
}

func (d *describer) scalar(form string) int {
	if _, ok := d.plain[form]; !ok {
		d.plain[form] = d.Add(reading.Type{Form: form})
	}
	return d.plain[form]
}

// formOf returns reading.Type.Form for a scalar. With it, a field may become wider, as from int32 to
// int64.
func formOf(f *field) string { return cmp.Or(encodings[f.form], f.form.String()) }
