package jsonschema

import (
	"bytes"
	"slices"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
	"github.com/weirstream/weir/internal/formats/schema"
)

// The library validates a tree of Go values, and building that tree costs several times as much as
// the rest of a sink. Most subschemas are plain: they only name types, properties and items, which can
// be checked on the text. This file does that, and gives the library only the parts of a value whose
// subschemas are not plain.
//
// The same pass checks that the text is valid and compact JSON within the limits of appendCompact, so
// a text that passes needs no other. Each function whose name begins with "skip" returns the index
// after the value that starts at text[at], or -1. Its depth counts the values around that one.

// outline is a subschema in a form that checks JSON text. A nil outline allows any value.
type outline struct {
	// schema is set if the library must validate the value. The other fields are then unused.
	schema *validator.Schema

	types   jsonTypes
	items   *outline
	members *outlinedMembers
}

// anyValue stands in for a nil outline.
var anyValue = &outline{types: anyTypes, members: &outlinedMembers{}}

// outlinedMembers is the part of an outline for objects.
type outlinedMembers struct {
	// named has the declared and the required properties, in the order in which an object usually
	// has them. positions has their indexes by name. others applies to the rest.
	named         []outlinedProperty
	positions     map[string]int
	others        *outline
	requiredCount int
	// refusesEscapes is true if a name with an escape sequence must not pass, unless it is a label.
	refusesEscapes bool
}

type outlinedProperty struct {
	*outline
	// label is the quoted name with a colon.
	label string
	// requiredIndex numbers the required properties from 1. It is 0 for an optional one.
	requiredIndex int
}

// property returns the named property, which it adds with the outline o if m lacks it. The result is
// valid until the next call.
func (m *outlinedMembers) property(name string, o *outline) *outlinedProperty {
	if m.positions == nil {
		m.positions = map[string]int{}
	}
	if _, ok := m.positions[name]; !ok {
		m.positions[name] = len(m.named)
		m.named = append(m.named, outlinedProperty{outline: o, label: quoted(name) + ":"})
	}
	return &m.named[m.positions[name]]
}

// isSurelyValid reports whether text, which may be any bytes, is compact JSON that satisfies o. It may
// be false for such JSON too, as for the integer 1.0, or for an object with a repeated name.
func (o *outline) isSurelyValid(text []byte) bool { return o.skip(text, 0, 0) == len(text) }

func (o *outline) skip(text []byte, at, depth int) int {
	if o == nil {
		o = anyValue
	}
	switch {
	case at >= len(text):
		return -1
	case o.schema != nil:
		if end := anyValue.skip(text, at, depth); end >= 0 && validate(all{o.schema}, text[at:end]) == nil {
			return end
		}
		return -1
	case text[at] == '{' && o.types&objects != 0 && depth < schema.MaxDepth:
		return o.members.skipObject(text, at, depth)
	case text[at] == '[' && o.types&arrays != 0 && depth < schema.MaxDepth:
		return o.skipArray(text, at, depth)
	case text[at] == '{', text[at] == '[':
		return -1
	}

	end, err := lazyjson.Skip(text, at)
	if err != nil {
		return -1
	}
	if t := typeOfText(text[at:end]); o.types&t == 0 || t&numbers != 0 && !isWithinLimits(text[at:end]) {
		return -1
	}
	return end
}

func (o *outline) skipArray(text []byte, at, depth int) int {
	if isAt(text, at+1, ']') {
		return at + 2
	}
	for more := true; more; more = isAt(text, at, ',') {
		at = o.items.skip(text, at+1, depth+1)
	}
	return after(text, at, ']')
}

func (m *outlinedMembers) skipObject(text []byte, at, depth int) int {
	if isAt(text, at+1, '}') && m.requiredCount == 0 {
		return at + 2
	}
	// Element 0 stands for the optional properties.
	isPresent := make([]bool, m.requiredCount+1)
	for next, more := 0, true; more; more = isAt(text, at, ',') {
		var i int
		at, i = m.cutLabel(text, at+1, next)
		if at < 0 {
			return -1
		}
		o := m.others
		if i >= 0 {
			o, isPresent[m.named[i].requiredIndex], next = m.named[i].outline, true, i+1
		}
		at = o.skip(text, at, depth+1)
	}
	if slices.Contains(isPresent[1:], false) {
		return -1
	}
	return after(text, at, '}')
}

// cutLabel returns the index after the name and the colon at text[at], or -1. It also returns the
// position of that name in m.named, or -1. It first tries the label of m.named[likely].
func (m *outlinedMembers) cutLabel(text []byte, at, likely int) (end, position int) {
	if likely < len(m.named) {
		label := m.named[likely].label
		end = at + len(label)
		if end <= len(text) && string(text[at:end]) == label {
			return end, likely
		}
	}
	if !isAt(text, at, '"') {
		return -1, -1
	}
	end, err := lazyjson.Skip(text, at)
	if err != nil {
		return -1, -1
	}
	if len(m.named) == 0 && !m.refusesEscapes {
		return after(text, end, ':'), -1
	}

	name := text[at+1 : end-1]
	if bytes.IndexByte(name, '\\') >= 0 {
		name, err = lazyjson.Unquote(nil, text[at:end])
		if err != nil || m.refusesEscapes {
			return -1, -1
		}
	}
	position, ok := m.positions[string(name)]
	if !ok {
		position = -1
	}
	return after(text, end, ':'), position
}

// isAt reports whether text[at] is c. at may lie outside of text.
func isAt(text []byte, at int, c byte) bool { return uint(at) < uint(len(text)) && text[at] == c }

// after returns at+1 if text[at] is c, and otherwise -1.
func after(text []byte, at int, c byte) int {
	if !isAt(text, at, c) {
		return -1
	}
	return at + 1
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
	// The first byte is a digit or the sign.
	if _, rest := numbertext.CutDigits(value[1:]); len(rest) > 0 {
		return fractions
	}
	return integers
}
