package jsonschema

import (
	"bytes"
	"errors"
	"reflect"
	"slices"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// The library validates a tree of Go values, and building that tree costs ten times as much as the
// rest of a sink. Most subschemas only name types and properties, which can be checked on the text.
// This file does that, and gives the library only the parts of a value whose subschemas say more.

// outline is a subschema in a form that checks JSON text. A nil outline allows any value.
type outline struct {
	// schema is set if the library must validate the value. The other fields are then unused.
	schema *validator.Schema

	types jsonTypes
	items *outline
	// properties has the declared and the required members of an object, and others applies to the rest.
	properties map[string]outlinedProperty
	others     *outline
	required   int
}

type outlinedProperty struct {
	*outline
	// place numbers the required properties from 1. It is 0 for an optional one.
	place int
}

// errNotAllowed ends the walk over an object or an array.
var errNotAllowed = errors.New("the outline does not allow the value")

// allows reports whether a value is sure to be valid. It may be false for a valid value too, such as
// the integer 1.0, or an object with a repeated name. The text must be valid JSON, without space around it.
func (o *outline) allows(value []byte) bool {
	switch {
	case o == nil:
		return true
	case o.schema != nil:
		return validate(all{o.schema}, value) == nil
	case o.types&typeOfText(value) == 0:
		return false
	case value[0] == '{':
		return o.allowsMembers(value)
	case value[0] == '[' && o.items != nil:
		return lazyjson.Elements(value, o.items.check) == nil
	}
	return true
}

func (o *outline) check(value []byte) error {
	if !o.allows(value) {
		return errNotAllowed
	}
	return nil
}

func (o *outline) allowsMembers(object []byte) bool {
	// Element 0 stands for the optional properties.
	isPresent := make([]bool, o.required+1)
	err := lazyjson.Members(object, func(name, value []byte) error {
		p, ok := o.properties[string(name)]
		if !ok {
			return o.others.check(value)
		}
		isPresent[p.place] = true
		return p.check(value)
	})
	return err == nil && !slices.Contains(isPresent[1:], false)
}

// typeOfText returns the type of a valid value. A number with a point or an exponent counts as a fraction.
func typeOfText(value []byte) jsonTypes {
	switch value[0] {
	case '"':
		return strs
	case '{':
		return objects
	case '[':
		return arrays
	case 'n':
		return nulls
	case 't', 'f':
		return booleans
	}
	if bytes.ContainsAny(value, ".eE") {
		return fractions
	}
	return integers
}

// outlineOf returns the outline of a schema of p.
func (p *parsed) outlineOf(s *validator.Schema) *outline {
	// With these anchors, the meaning of a subschema depends on the way to it.
	for _, text := range p.texts {
		if member(text, "$dynamicAnchor") != nil || member(text, "$recursiveAnchor") != nil {
			return &outline{schema: s}
		}
	}
	return outliner{texts: p.texts, made: map[*validator.Schema]*outline{}}.of(s)
}

// outliner makes each outline once, so that a recursive schema ends.
type outliner struct {
	texts texts
	made  map[*validator.Schema]*outline
}

// of takes a schema, or the value of a keyword such as additionalProperties, which may also be a
// boolean or absent.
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
// s itself, or its alternatives, as in Kafka Connect's oneOf of null and another type.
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

// resolved follows $ref as long as nothing stands beside it.
func (b outliner) resolved(s *validator.Schema) *validator.Schema {
	for _, s = range references(s) {
		if !b.hasOnly(s, "Ref") {
			break
		}
	}
	return s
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
		if o.items = b.of(s.Items); s.Items2020 != nil {
			o.items = b.of(s.Items2020)
		}
	}
	if types&objects == 0 {
		return
	}

	o.others, o.properties = b.of(s.AdditionalProperties), map[string]outlinedProperty{}
	for name, property := range s.Properties {
		o.properties[name] = outlinedProperty{outline: b.of(property)}
	}
	for _, name := range s.Required {
		p, isDeclared := o.properties[name]
		if !isDeclared {
			p.outline = o.others
		}
		o.required++
		p.place = o.required
		o.properties[name] = p
	}
}
