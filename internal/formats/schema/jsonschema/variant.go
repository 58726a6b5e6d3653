package jsonschema

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// A JSON Schema has no plain list of fields: $ref, allOf, oneOf and anyOf spread them over many
// subschemas. To derive types and compare schemas, this file flattens a schema into its variants,
// one for each combination of choices. A variant can then be asked for its types and its
// properties.

const (
	// maxVariants is the number of variants beyond which a oneOf or anyOf is not followed.
	maxVariants = 1024
	// maxSteps is the number of subschemas that one walk visits. Further ones count as allowing any
	// value.
	maxSteps = 200000
)

// jsonTypes is a set of the types of JSON Schema. The type number is integers and fractions.
type jsonTypes uint8

const (
	nulls jsonTypes = 1 << iota
	booleans
	integers
	fractions
	strs
	arrays
	objects

	numbers  = integers | fractions
	anyTypes = objects<<1 - 1
)

var typesByName = map[string]jsonTypes{
	"null": nulls, "boolean": booleans, "integer": integers, "number": numbers, "string": strs, "array": arrays,
	"object": objects,
}

// String returns the names of the types. It says "number" if the set has fractions, and "integer"
// only if it has integers without fractions.
func (t jsonTypes) String() string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(typesByName)) {
		if set := typesByName[name]; t&set&^integers != 0 || set == integers && t&numbers == integers {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "no value"
	}
	return strings.Join(names, " or ")
}

// all is a list of schemas that a value must all satisfy.
type all []*validator.Schema

// key identifies the list by the locations of its schemas.
func (a all) key() string {
	var key strings.Builder
	for _, s := range a {
		key.WriteString(s.Location)
		key.WriteString(" ")
	}
	return key.String()
}

// variant is one way to satisfy a schema: its $ref and allOf are spelled out, with one choice from
// each oneOf and anyOf. The empty variant allows every value.
type variant []*validator.Schema

// walker walks over a schema, within maxSteps.
type walker struct {
	texts texts
	steps int
	// open holds the keys of the schemas around the current one. A key that is met again shows a
	// recursive schema.
	open map[string]bool
}

func (p *parsed) newWalker() *walker { return &walker{texts: p.texts, open: map[string]bool{}} }

func (w *walker) exhausted() bool { return w.steps > maxSteps }

// variants returns the variants that allow some value.
func (w *walker) variants(schemas all) []variant {
	variants := []variant{nil}
	for _, s := range schemas {
		variants = w.extend(variants, s)
	}
	return slices.DeleteFunc(variants, func(v variant) bool { return v.types() == 0 })
}

// extend adds s and its subschemas to each variant, which may split it into several. A variant that
// has s already stays as it is, which ends a cycle of $ref.
func (w *walker) extend(variants []variant, s *validator.Schema) (extended []variant) {
	for _, v := range variants {
		if s == nil || slices.Contains(v, s) {
			extended = append(extended, v)
		} else {
			extended = append(extended, w.spellOut(append(slices.Clip(v), s), s)...)
		}
	}
	return extended
}

// spellOut adds the subschemas of s to v, and returns one variant for each combination of the
// choices in oneOf and anyOf.
func (w *walker) spellOut(v variant, s *validator.Schema) []variant {
	variants := []variant{v}
	w.steps += len(v)
	if w.exhausted() {
		return variants
	}
	for _, part := range append(all{s.Ref}, s.AllOf...) {
		variants = w.extend(variants, part)
	}
	for _, choices := range []all{s.OneOf, s.AnyOf} {
		if len(choices) == 0 || len(variants)*len(choices) > maxVariants {
			continue
		}
		var chosen []variant
		for _, choice := range choices {
			chosen = append(chosen, w.extend(variants, choice)...)
		}
		variants = chosen
	}
	return variants
}

// types returns the JSON types that all schemas of v allow, by their type, const and enum. The
// schema false allows none.
func (v variant) types() jsonTypes {
	types := anyTypes
	for _, s := range v {
		if s.Bool != nil && !*s.Bool {
			return 0
		}
		if s.Types != nil {
			types &= typesNamed(s.Types.ToStrings())
		}
	}
	if values, ok := v.values(); ok {
		var listed jsonTypes
		for _, value := range values {
			listed |= typeOfValue(value)
		}
		types &= listed
	}
	return types
}

func typesNamed(names []string) (types jsonTypes) {
	for _, name := range names {
		types |= typesByName[name]
	}
	return types
}

// typeOfValue returns the JSON type of a value of an enum or a const. As in JSON Schema, 1.0 is an
// integer.
func typeOfValue(value any) jsonTypes {
	switch value := value.(type) {
	case nil:
		return nulls
	case bool:
		return booleans
	case string:
		return strs
	case []any:
		return arrays
	case json.Number:
		if n, ok := new(big.Rat).SetString(string(value)); ok && n.IsInt() {
			return integers
		}
		return fractions
	}
	return objects
}

// values returns the values of const or enum, or false if v has neither. Of several enums it
// returns the shortest, and not their intersection.
func (v variant) values() (values []any, ok bool) {
	for _, s := range v {
		if s.Const != nil {
			return []any{*s.Const}, true
		}
		if s.Enum != nil && (!ok || len(s.Enum.Values) < len(values)) {
			values, ok = s.Enum.Values, true
		}
	}
	return values, ok
}

// names returns the properties of v in the order of their declaration.
func (w *walker) names(v variant) (names []string) {
	seen := map[string]bool{}
	for _, s := range v {
		// A schema without properties has no text for them, and that is the only possible error.
		_ = lazyjson.Members(w.texts[s.Location+"/properties"], func(name, _ []byte) error {
			if s.Properties[string(name)] != nil && !seen[string(name)] {
				names, seen[string(name)] = append(names, string(name)), true
			}
			return nil
		})
	}
	return names
}

func (v variant) declares(name string) bool {
	return slices.ContainsFunc(v, func(s *validator.Schema) bool { return s.Properties[name] != nil })
}

// checksFormat reports whether the library validates the keyword format of v, as up to draft 7.
func (v variant) checksFormat() bool {
	return slices.ContainsFunc(v, func(s *validator.Schema) bool { return s.Format != nil })
}

func (v variant) required() (names []string) {
	for _, s := range v {
		names = append(names, s.Required...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// property returns the schemas of a member, or false if v does not allow that member.
func (v variant) property(name string) (schemas all, allowed bool) {
	for _, s := range v {
		own := ownSchemas(s, name)
		if len(own) == 0 {
			if s.AdditionalProperties == false {
				return nil, false
			}
			if additional, ok := s.AdditionalProperties.(*validator.Schema); ok {
				own = all{additional}
			}
		}
		schemas = append(schemas, own...)
	}
	return schemas, len(schemas) > 0 || !v.closed()
}

// ownSchemas returns what properties and patternProperties say about a member.
func ownSchemas(s *validator.Schema, name string) (own all) {
	if p := s.Properties[name]; p != nil {
		own = all{p}
	}
	for pattern, p := range s.PatternProperties {
		if pattern.MatchString(name) {
			own = append(own, p)
		}
	}
	return own
}

// closed reports whether v allows only the members that it declares. That takes
// additionalProperties: false without patternProperties, or unevaluatedProperties: false.
func (v variant) closed() bool {
	return slices.ContainsFunc(v, func(s *validator.Schema) bool {
		rest := s.UnevaluatedProperties
		// A conditional subschema may declare more members.
		unconditional := s.If == nil && s.DependentSchemas == nil
		return len(s.PatternProperties) == 0 && s.AdditionalProperties == false ||
			unconditional && rest != nil && rest.Bool != nil && !*rest.Bool
	})
}

// additional returns the schemas that hold for all members that v does not declare.
func (v variant) additional() (schemas all) {
	for _, s := range v {
		if additional, ok := s.AdditionalProperties.(*validator.Schema); ok && len(s.PatternProperties) == 0 {
			schemas = append(schemas, additional)
		}
	}
	return schemas
}

// items returns the schemas that hold for all elements.
func (v variant) items() (schemas all) {
	for _, s := range v {
		if items, ok := s.Items.(*validator.Schema); ok {
			schemas = append(schemas, items)
		}
		if s.Items2020 != nil && len(s.PrefixItems) == 0 {
			schemas = append(schemas, s.Items2020)
		}
	}
	return schemas
}

// objects returns the variants of s that allow an object.
func (w *walker) objects(s *validator.Schema) []variant {
	return allowing(w.variants(all{s}), objects)
}

// allowing returns the variants that allow all of types.
func allowing(variants []variant, types jsonTypes) []variant {
	return slices.DeleteFunc(slices.Clone(variants), func(v variant) bool { return v.types()&types != types })
}

// allowedBy returns the types that some variant allows.
func allowedBy(variants []variant) (types jsonTypes) {
	for _, v := range variants {
		types |= v.types()
	}
	return types
}

// defaultOf returns the default of a property, or nil.
func (w *walker) defaultOf(v variant, name string) []byte {
	var chain all
	for _, s := range v {
		chain = append(chain, references(s.Properties[name])...)
	}
	return w.texts.keyword(chain, "default")
}
