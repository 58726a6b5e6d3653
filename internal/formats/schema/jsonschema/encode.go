package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
)

// encoder implements schema.Encoder.
type encoder struct {
	fitter  fitter
	outline *outline
	// fitsFirst is false as long as each value has been valid as it is, which spares it the fitting. The
	// payload of a value is the same either way.
	fitsFirst bool
	// compact is scratch memory for a value that is fitted.
	compact []byte
}

// NewEncoder implements schema.Message.
func (m *message) NewEncoder() (schema.Encoder, error) {
	if m.badPattern != nil {
		return nil, m.badPattern
	}
	return &encoder{fitter: fitter{message: m}, outline: m.outline(), fitsFirst: AddsOffsets(m)}, nil
}

// Encode implements schema.Encoder.
func (e *encoder) Encode(dst, value []byte) ([]byte, error) {
	if len(value) > schema.MaxDecodedBytes {
		return dst, errTooLarge
	}
	if !e.fitsFirst && e.isSurelyValid(value) {
		return append(dst, value...), nil
	}
	value, err := lazyjson.Value(value)
	if err != nil {
		return dst, err
	}
	out, err := appendCompact(dst, value, true)
	if err != nil {
		return dst, err
	}
	if !e.fitsFirst && e.validate(out[len(dst):]) == nil {
		return out, nil
	}

	e.compact = append(e.compact[:0], out[len(dst):]...)
	if out, err = e.appendFitted(dst, false); err == nil {
		e.fitsFirst = true
		return out, nil
	}
	if out, again := e.appendFitted(dst, true); again == nil {
		return out, nil
	}
	return dst, err
}

// appendFitted appends the fitted form of e.compact, and validates it.
func (e *encoder) appendFitted(dst []byte, dropsAllNulls bool) ([]byte, error) {
	out, err := e.fitter.fitted(dst, e.compact, dropsAllNulls)
	if err != nil {
		return dst, err
	}
	return out, e.validate(out[len(dst):])
}

// isSurelyValid asks the outline, unless that is only a schema. The library would then run twice for
// an invalid value.
func (e *encoder) isSurelyValid(text []byte) bool {
	return e.outline.schema == nil && e.outline.isSurelyValid(text)
}

// validate returns an error unless value, which is compact JSON, satisfies the encoder's schema.
func (e *encoder) validate(value []byte) error {
	if e.isSurelyValid(value) {
		return nil
	}
	return validate(all{e.fitter.selected}, value)
}

// validate returns an error unless value, which is valid JSON, satisfies schemas.
func validate(schemas all, value []byte) error {
	tree, err := treeOf(value)
	if err != nil {
		return err
	}
	for _, s := range schemas {
		if invalid, ok := errors.AsType[*validator.ValidationError](s.Validate(tree)); ok {
			return explain(invalid, tree)
		}
	}
	return nil
}

// treeOf returns valid JSON as the library's Go value. An outline asks for many single strings and
// numbers, and a decoder for each would cost more than their validation.
func treeOf(value []byte) (any, error) {
	switch typeOfText(value) {
	case strs:
		return unquoted(value), nil
	case integers, fractions:
		return json.Number(value), nil
	case booleans:
		return value[0] == 't', nil
	}
	return validator.UnmarshalJSON(bytes.NewReader(value))
}

// violation is one cause of a failed validation. The library's own messages are not used, because
// they quote the value.
type violation struct {
	location []string
	text     string
	// vague is true if the cause may only mean that another alternative of a oneOf was intended.
	vague bool
}

// explain reports the most specific cause: the deepest, and the same one every time.
func explain(err *validator.ValidationError, tree any) error {
	v := violationOf(err)
	if len(v.location) == 0 {
		return errors.New(v.text)
	}
	return fmt.Errorf("field %s: %s", clip.Middle(pathOf(v.location, tree), maxQuotedBytes), v.text)
}

// violationOf picks one violation from the library's tree of causes. It prefers one that is not
// vague, and then the deepest. Location and text break ties. A violation of propertyNames is
// reported as a whole, without its causes.
func violationOf(err *validator.ValidationError) violation {
	if _, isName := err.ErrorKind.(*kind.PropertyNames); len(err.Causes) == 0 || isName {
		return describeViolation(err)
	}
	var causes []violation
	for _, cause := range err.Causes {
		causes = append(causes, violationOf(cause))
	}
	best := slices.MinFunc(causes, func(a, b violation) int {
		return cmp.Or(a.vagueness()-b.vagueness(), len(b.location)-len(a.location),
			slices.Compare(a.location, b.location), cmp.Compare(a.text, b.text))
	})
	// An alternative whose const or type differs was not intended, whatever else is wrong with it.
	// That applies to the value itself, and to a direct member, such as one that names the type of
	// an event.
	best.vague = slices.ContainsFunc(causes, func(v violation) bool {
		return v.vague && len(v.location) <= len(err.InstanceLocation)+1
	})
	return best
}

func (v violation) vagueness() int {
	if v.vague {
		return 1
	}
	return 0
}

// describeViolation words a single cause without repeating the value. Two causes are vague: a const
// that differs, and a value that is not null where the schema allows only null.
func describeViolation(err *validator.ValidationError) violation {
	v := violation{location: err.InstanceLocation}
	switch k := err.ErrorKind.(type) {
	case *kind.Type:
		v.text, v.vague = fmt.Sprintf("expected %s, found %s", strings.Join(k.Want, " or "), k.Got),
			k.Want[0] == "null" && len(k.Want) == 1
	case *kind.Const:
		v.text, v.vague = "the value is not the schema's const", true
	case *kind.Required:
		v.location, v.text = append(v.location, k.Missing[0]), "the required field is missing"
	case *kind.AdditionalProperties:
		v.location, v.text = append(v.location, slices.Min(k.Properties)), noSuchField
	case *kind.FalseSchema:
		v.text = "the schema allows no value here"
	case *kind.OneOf:
		v.text = "the value matches more than one alternative of oneOf"
	case *kind.Format:
		v.text = "the value does not have the format " + k.Want
	case *kind.Not:
		v.text = "the value matches what the schema excludes with not"
	default:
		v.text = "the value violates the schema's " + cmp.Or(strings.Join(k.KeywordPath(), " "), "references")
	}
	return v
}

// pathOf spells a location within tree as in items[2].sku.
func pathOf(location []string, tree any) (path string) {
	for _, step := range location {
		if array, ok := tree.([]any); ok {
			i, _ := strconv.Atoi(step) // The library has made the step from an index.
			path, tree = path+"["+step+"]", array[i]
			continue
		}
		object, _ := tree.(map[string]any)
		path, tree = join(path, step), object[step]
	}
	return path
}
