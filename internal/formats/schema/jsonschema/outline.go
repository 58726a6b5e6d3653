package jsonschema

import (
	"bytes"
	"errors"
	"slices"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// The library validates a tree of Go values, and building that tree costs several times as much as
// the rest of a sink. Most subschemas are plain: they only name types, properties and items, which can
// be checked on the text. This file does that, and gives the library only the parts of a value whose
// subschemas are not plain.

// outline is a subschema in a form that checks JSON text. A nil outline allows any value.
type outline struct {
	// schema is set if the library must validate the value. The other fields are then unused.
	schema *validator.Schema

	types   jsonTypes
	items   *outline
	members *outlinedMembers
}

// outlinedMembers is the part of an outline for objects.
type outlinedMembers struct {
	// named has the declared and the required properties, and others applies to the rest.
	named         map[string]outlinedProperty
	others        *outline
	requiredCount int
}

type outlinedProperty struct {
	*outline
	// requiredIndex numbers the required properties from 1. It is 0 for an optional one.
	requiredIndex int
}

// errMaybeInvalid ends the walk over an object or an array.
var errMaybeInvalid = errors.New("the value may be invalid")

// isSurelyValid checks valid JSON without space around it. It may be false for a valid value too,
// such as the integer 1.0, or an object with a repeated name.
func (o *outline) isSurelyValid(value []byte) bool {
	switch {
	case o == nil:
		return true
	case o.schema != nil:
		return validate(all{o.schema}, value) == nil
	case o.types&typeOfText(value) == 0:
		return false
	case value[0] == '{':
		return o.members.areSurelyValid(value)
	case value[0] == '[' && o.items != nil:
		return lazyjson.Elements(value, o.items.check) == nil
	}
	return true
}

func (o *outline) check(value []byte) error {
	if !o.isSurelyValid(value) {
		return errMaybeInvalid
	}
	return nil
}

func (m *outlinedMembers) areSurelyValid(object []byte) bool {
	// Element 0 stands for the optional properties.
	isPresent := make([]bool, m.requiredCount+1)
	err := lazyjson.Members(object, func(name, value []byte) error {
		p, ok := m.named[string(name)]
		if !ok {
			return m.others.check(value)
		}
		isPresent[p.requiredIndex] = true
		return p.check(value)
	})
	return err == nil && !slices.Contains(isPresent[1:], false)
}

// typeOfText returns the type of a valid value. A number with a point or an exponent counts as
// a fraction.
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
