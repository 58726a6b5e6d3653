package jsonschema

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

const noSuchField = "the schema has no such field and allows no others"

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

func reason(path, format string, args ...any) string {
	if path == "" {
		path = "the value"
	}
	return path + ": " + fmt.Sprintf(format, args...)
}

// Refuses implements schema.Message.
func (m *message) Refuses(t *schema.Type) []string {
	return refusal{m.newWalker(), m}.refuses("", all{m.selected}, t)
}

// refusal is the walk of Refuses.
type refusal struct {
	*walker
	message *message
}

// typesOf returns the JSON types of the values of t that are not null.
func typesOf(t *schema.Type) jsonTypes {
	switch t.Kind {
	case schema.Any:
		return anyTypes
	case schema.Bool:
		return booleans
	case schema.Int:
		return integers
	case schema.Float, schema.Decimal:
		return numbers
	case schema.List:
		return arrays
	case schema.Map, schema.Record:
		return objects
	}
	return strs
}

// refuses returns the reasons why schemas do not take the values of the stream's type t. It finds
// none if t is unknown, if there are no schemas, or if the walker has exceeded maxSteps, its limit
// of work for one schema. If several variants allow the JSON type of t, it checks only the names of
// fields.
func (w refusal) refuses(path string, schemas all, t *schema.Type) []string {
	if t == nil || t.Kind == schema.Any || len(schemas) == 0 || w.exhausted() {
		return nil
	}
	types, variants := typesOf(t), w.variants(schemas)
	if t.Kind == schema.Decimal && t.Scale == 0 {
		types = integers
	}
	// For a float, or a decimal with a scale, require only that the schema allows fractions.
	// Requiring integers too would refuse an enum such as [0.5, 1.5], which can take such values.
	if types == numbers {
		types = fractions
	}
	switch candidates := allowing(variants, types); {
	case w.message.isNumberFor(variants, t):
		return nil
	case len(candidates) == 0:
		return []string{reason(path, "the stream has %s, but the schema has %s", types, allowedBy(variants))}
	case len(candidates) > 1:
		return unknownFields(path, candidates, t)
	default:
		return append(unknownFields(path, candidates, t), w.variantRefuses(path, candidates[0], t)...)
	}
}

// unknownFields reports the fields that no candidate allows. If there are several candidates, only
// a value can tell which one is meant.
func unknownFields(path string, candidates []variant, t *schema.Type) (reasons []string) {
	for _, f := range t.Fields {
		if !slices.ContainsFunc(candidates, func(v variant) bool { _, allowed := v.property(f.Name); return allowed }) {
			reasons = append(reasons, reason(join(path, f.Name), noSuchField))
		}
	}
	return reasons
}

// variantRefuses checks t against v, the only variant that allows its JSON type: the scale of a
// decimal, the elements of a list or a map, and the fields of a record. The keys of a map are
// unknown, so its values are checked only if v declares no properties.
func (w refusal) variantRefuses(path string, v variant, t *schema.Type) (reasons []string) {
	switch t.Kind {
	case schema.Decimal:
		if own := w.numberType(v); own.Kind == schema.Decimal && t.Scale > own.Scale {
			return []string{
				reason(path, "the stream has a decimal of scale %d, but the schema has one of scale %d", t.Scale, own.Scale),
			}
		}
	case schema.List:
		return w.refuses(path+"[]", v.items(), t.Element)
	case schema.Map:
		if len(w.names(v)) == 0 {
			return w.refuses(path+"[]", v.additional(), t.Element)
		}
	case schema.Record:
		for _, f := range t.Fields {
			schemas, _ := v.property(f.Name)
			reasons = append(reasons, w.refuses(join(path, f.Name), schemas, f.Type)...)
		}
		for _, name := range v.required() {
			if t.Field(name) == nil {
				reasons = append(reasons, reason(join(path, name), "the schema requires the field, but the stream lacks it"))
			}
		}
	}
	return reasons
}
