package jsonschema

import (
	"maps"
	"reflect"
	"slices"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
)

// outlineOf returns the outline of a schema of p.
func (p *parsed) outlineOf(s *validator.Schema) *outline {
	// With these anchors, a subschema depends on its dynamic scope, and cannot be validated alone.
	for _, text := range p.texts {
		if member(text, "$dynamicAnchor") != nil || member(text, "$recursiveAnchor") != nil {
			return &outline{schema: s}
		}
	}
	return outliner{
		texts: p.texts, made: map[*validator.Schema]*outline{}, members: map[*validator.Schema]*outlinedMembers{},
		targets: map[*validator.Schema]*validator.Schema{},
	}.of(s)
}

// outliner remembers the results of its methods for each subschema. A recursive schema thus ends, and
// many references to one subschema share the work.
type outliner struct {
	texts   texts
	made    map[*validator.Schema]*outline
	members map[*validator.Schema]*outlinedMembers
	targets map[*validator.Schema]*validator.Schema
}

// of returns the outline of a schema, or of the value of a keyword such as additionalProperties,
// which may also be a boolean or absent.
func (b outliner) of(keyword any) *outline {
	s, _ := keyword.(*validator.Schema)
	switch {
	case keyword == false:
		return &outline{}
	case s == nil:
		return nil
	case b.made[s] != nil:
		return b.made[s]
	}

	o := &outline{}
	b.made[s] = o
	choices, ok := b.choices(s)
	if !ok {
		o.schema = s
	}
	for _, choice := range choices {
		b.add(o, choice)
	}
	return o
}

// choices returns the plain schemas that s stands for, no two of which allow the same type. That is
// s itself, or its alternatives, as in Kafka Connect's oneOf of null and another type. If
// there are none, ok is false.
func (b outliner) choices(s *validator.Schema) (choices all, ok bool) {
	s = b.resolved(s)
	alternatives := all{s}
	if b.hasOnly(s, "OneOf") && s.OneOf != nil {
		alternatives = s.OneOf
	} else if b.hasOnly(s, "AnyOf") && s.AnyOf != nil {
		alternatives = s.AnyOf
	}

	var taken jsonTypes
	for _, choice := range alternatives {
		choice = b.resolved(choice)
		_, isTuple := choice.Items.([]*validator.Schema)
		isPlain := b.hasOnly(choice, "Types", "Properties", "Required", "AdditionalProperties", "Items", "Items2020")
		if !isPlain || isTuple || taken&(variant{choice}).types() != 0 {
			return nil, false
		}
		choices, taken = append(choices, choice), taken|variant{choice}.types()
	}
	return choices, true
}

// resolved follows $ref as long as it has no sibling keywords. In a cycle, the result has a $ref too.
func (b outliner) resolved(s *validator.Schema) *validator.Schema {
	if b.targets[s] == nil {
		b.targets[s] = s
		if s.Ref != nil && b.hasOnly(s, "Ref") {
			b.targets[s] = b.resolved(s.Ref)
		}
	}
	return b.targets[s]
}

// inertFields are the fields of the library's Schema that forbid no value.
var inertFields = []string{
	"DraftVersion", "Location", "ID", "Anchor",
	"Title", "Description", "Default", "Comment", "ReadOnly", "WriteOnly", "Examples", "Deprecated",
}

// hasOnly reports whether s sets no other fields than the given and the inert ones. It lists the
// fields by reflection, so that it overlooks no keyword that the library gains. It is false for a
// boolean schema, and for a part of the library's own meta-schemas.
func (b outliner) hasOnly(s *validator.Schema, names ...string) bool {
	for f, value := range reflect.ValueOf(s).Elem().Fields() {
		if f.IsExported() && !value.IsZero() && !slices.Contains(names, f.Name) && !slices.Contains(inertFields, f.Name) {
			return false
		}
	}
	return b.texts[s.Location] != nil
}

// add makes o allow the values of a plain schema too.
func (b outliner) add(o *outline, s *validator.Schema) {
	types := variant{s}.types()
	o.types |= types
	if types&arrays != 0 {
		o.items = b.of(s.Items)
		if s.Items2020 != nil {
			o.items = b.of(s.Items2020)
		}
	}
	if types&objects != 0 {
		o.members = b.membersOf(s)
	}
}

func (b outliner) membersOf(s *validator.Schema) *outlinedMembers {
	if m := b.members[s]; m != nil {
		return m
	}

	m := &outlinedMembers{}
	b.members[s] = m
	m.others = b.of(s.AdditionalProperties)
	// The text gives only the order of the properties. The library decides which there are.
	inOrder := (&walker{texts: b.texts}).names(variant{s})
	for _, name := range slices.AppendSeq(inOrder, maps.Keys(s.Properties)) {
		m.property(name, b.of(s.Properties[name]))
	}
	for _, name := range s.Required {
		m.requiredCount++
		m.property(name, m.others).requiredIndex = m.requiredCount
	}
	return m
}
