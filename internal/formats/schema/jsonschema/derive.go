package jsonschema

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// derivedKeywords gives the type of each kind in JSON Schema, and its further keywords. The formats
// "time" and "date-time" require a UTC offset, which Time and LocalTimestamp lack, so those kinds
// get no format.
var derivedKeywords = map[schema.Kind]struct{ typ, more string }{
	schema.Bool:           {"boolean", ""},
	schema.Int:            {"integer", ""},
	schema.Float:          {"number", `"` + connectType + `":"float64"`},
	schema.Decimal:        {"number", ""},
	schema.String:         {"string", ""},
	schema.Bytes:          {"string", `"contentEncoding":"base64"`},
	schema.UUID:           {"string", `"format":"uuid"`},
	schema.Timestamp:      {"string", `"format":"date-time"`},
	schema.LocalTimestamp: {"string", ""},
	schema.Date:           {"string", `"format":"date"`},
	schema.Time:           {"string", ""},
	schema.List:           {"array", ""},
	schema.Map:            {"object", ""},
	schema.Record:         {"object", `"additionalProperties":false`},
}

// Derive implements schema.Format. Records are closed, so that a later version can add a property.
// With open content, old values could already have that property with any type, and declaring it
// would be an incompatible change. The schema accepts what was written with the earlier one: a new
// field is optional, a field that t has lost stays as an optional one, and a field that was
// nullable stays so.
func (f format) Derive(name string, t *schema.Type, earlier schema.Message) (string, error) {
	var d deriver
	var before all
	if m, ok := earlier.(*message); ok {
		d.earlier, before = m.newWalker(), all{m.selected}
	}
	// A decimal has a title of its own (decimalKeywords). At the top level the title must be the
	// schema's name, so drop that one.
	keywords := slices.DeleteFunc(d.keywords(t, before), func(k string) bool { return strings.HasPrefix(k, `"title":`) })
	text := object(append([]string{`"$schema":"http://json-schema.org/draft-07/schema#"`, `"title":` + quoted(name)},
		keywords...))
	if _, err := f.Parse(schema.Source{Text: text}); err != nil {
		return "", fmt.Errorf("the derived schema is not valid: %w", err)
	}
	return text, nil
}

func quoted(text string) string { return string(lazyjson.AppendQuoted(nil, []byte(text))) }

func object(members []string) string { return "{" + strings.Join(members, ",") + "}" }

// deriver has a walker over the earlier schema, if there is one.
type deriver struct{ earlier *walker }

// keywords returns the members of the schema of t, each as JSON text. before has the earlier
// schemas of the same value, and is empty for a new field.
func (d deriver) keywords(t *schema.Type, before all) []string {
	if t == nil || t.Kind == schema.Any {
		return nil
	}
	var variants []variant
	if len(before) > 0 {
		variants = d.earlier.variants(before)
	}
	derived := derivedKeywords[t.Kind]
	keywords := []string{`"type":` + quoted(derived.typ)}
	if t.Nullable || allowedBy(variants)&nulls != 0 {
		keywords[0] = `"type":[` + quoted(derived.typ) + `,"null"]`
	}
	if derived.more != "" {
		keywords = append(keywords, derived.more)
	}
	var earlier variant
	if alike := allowing(variants, typesOf(t)); len(alike) > 0 {
		earlier = alike[0]
	}
	switch t.Kind {
	case schema.Decimal:
		return append(keywords, decimalKeywords(t)...)
	case schema.List:
		return append(keywords, `"items":`+object(d.keywords(t.Element, earlier.items())))
	case schema.Map:
		return append(keywords, `"additionalProperties":`+object(d.keywords(t.Element, earlier.additional())))
	case schema.Record:
		return append(keywords, d.properties(t, earlier)...)
	}
	return keywords
}

// decimalKeywords uses Kafka Connect's annotations and not multipleOf. Validators that compute with
// floats, such as Python's, find that 19.99 is no multiple of 0.01.
func decimalKeywords(t *schema.Type) []string {
	if t.Precision == 0 && t.Scale == 0 {
		return nil
	}
	parameters := []string{fmt.Sprintf(`"scale":"%d"`, t.Scale)}
	if t.Precision > 0 {
		parameters = append(parameters, fmt.Sprintf(`%q:"%d"`, connectPrecision, t.Precision))
	}
	return []string{
		`"title":` + quoted(connectDecimal), quoted(connectType) + `:"bytes"`,
		quoted(connectParameters) + ":" + object(parameters),
	}
}

// properties returns the keywords properties and required of a record. earlier is nil for a new
// record. A field that is never null is required, unless an earlier schema of the record did not
// require it.
func (d deriver) properties(t *schema.Type, earlier variant) []string {
	var properties, required []string
	wasRequired := earlier.required()
	for _, f := range t.Fields {
		before, _ := earlier.property(f.Name)
		properties = append(properties, quoted(f.Name)+":"+object(d.keywords(f.Type, before)))
		always := f.Type != nil && f.Type.Kind != schema.Any && !f.Type.Nullable
		if always && (earlier == nil || slices.Contains(wasRequired, f.Name)) {
			required = append(required, quoted(f.Name))
		}
	}
	keywords := []string{`"properties":` + object(append(properties, d.lost(t, earlier)...))}
	if len(required) > 0 {
		keywords = append(keywords, `"required":[`+strings.Join(required, ",")+"]")
	}
	return keywords
}

// lost returns the earlier properties that t lacks, with their earlier schemas. A schema that
// contains a $ref, or consists of several, cannot be copied and becomes {}, which allows any value.
func (d deriver) lost(t *schema.Type, earlier variant) (properties []string) {
	if earlier == nil {
		return nil
	}
	for _, name := range d.earlier.names(earlier) {
		if t.Field(name) != nil {
			continue
		}
		text := []byte("{}")
		if schemas, _ := earlier.property(name); len(schemas) == 1 {
			if own := d.earlier.texts[schemas[0].Location]; own != nil && !bytes.Contains(own, []byte(`"$ref"`)) {
				text = own
			}
		}
		properties = append(properties, quoted(name)+":"+string(text))
	}
	return properties
}
