package schemas

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
)

type object = map[string]any

// jsonType is a drawn JSON Schema.
type jsonType struct {
	schema object
	column string
	// fields has the members of the column of an object.
	fields []string
	draw   func() any
	// meaning returns a form that is equal for equal values. It gets no null, and is nil if the value
	// is that form.
	meaning func(any) any
}

func (t jsonType) meaningOf(value any) any {
	if t.meaning == nil || value == nil {
		return value
	}
	return t.meaning(value)
}

type jsonDrawer struct {
	*rand.Rand
	names int
}

func (d *jsonDrawer) time() jsonType {
	at := func() time.Time { return time.UnixMilli(drawMillis(d.Rand)).UTC() }
	timestamp := pick(d.Rand, "TIMESTAMP(3)", "TIMESTAMP_LTZ(3)")
	connect := func(name, column string, draw func() any) jsonType {
		schema := object{"type": "integer", "title": "org.apache.kafka.connect.data." + name}
		return jsonType{schema: schema, column: column, draw: draw}
	}
	return pick(d.Rand,
		jsonType{
			schema: object{"type": "string", "format": "date-time"}, column: timestamp,
			draw: func() any { return at().Format(time.RFC3339Nano) },
			meaning: func(v any) any {
				instant, err := time.Parse(time.RFC3339, fmt.Sprint(v))
				return fmt.Sprint(instant.UnixMilli(), err)
			},
		},
		jsonType{
			schema: object{"type": "string", "format": "date"}, column: "DATE",
			draw: func() any { return at().Format(time.DateOnly) },
		},
		connect("Timestamp", timestamp, func() any { return at().UnixMilli() }),
		connect("Date", "DATE", func() any { return at().Unix() / 86400 }),
		connect("Time", "TIME(3)", func() any { return d.IntN(86400000) }))
}

func (d *jsonDrawer) scalar() jsonType {
	plain := func(schema object, column string, draw func() any) jsonType {
		return jsonType{schema: schema, column: column, draw: draw}
	}
	cents := func() any { return json.Number(fmt.Sprintf("%d.%02d", drawInt(d.Rand, 64), d.IntN(100))) }
	return pick(d.Rand, d.time(), d.time(), d.time(),
		plain(object{"type": "string"}, "STRING", func() any { return drawText(d.Rand) }),
		plain(object{"enum": []any{"a", "5"}}, "STRING", func() any { return pick(d.Rand, "a", "5") }),
		plain(object{"type": "boolean"}, "BOOLEAN", func() any { return d.IntN(2) == 0 }),
		plain(object{"type": "integer"}, "BIGINT", func() any { return drawInt(d.Rand, 64) }),
		plain(object{"type": "number"}, "DOUBLE", func() any { return d.NormFloat64() * pick(d.Rand, 0, 1, 1e-30, 1e30) }),
		plain(object{"type": "number"}, "DECIMAL(22,2)", cents),
		plain(object{"type": "number", "multipleOf": 0.01}, pick(d.Rand, "DECIMAL(22,2)", "STRING"), cents),
		plain(object{"type": "string", "contentEncoding": "base64"}, "BYTES", func() any {
			return base64.StdEncoding.EncodeToString([]byte("\xff" + drawText(d.Rand)))
		}),
		plain(object{"type": []any{"string", "integer", "object"}}, "VARIANT", func() any {
			return pick[any](d.Rand, drawText(d.Rand), 5, object{"a": nil, "b": []any{1.5}})
		}))
}

func (d *jsonDrawer) any(depth int) jsonType {
	t := d.scalar()
	switch d.IntN(8*min(depth, 1) + 1) {
	case 1, 2:
		t = d.object(depth - 1)
	case 3:
		t = d.array(d.any(depth - 1))
	case 4:
		t = d.entries(d.any(depth - 1))
	case 5:
		t = d.events(depth - 1)
	}
	if d.IntN(4) > 0 {
		return t
	}

	draw := t.draw
	t.schema = object{pick(d.Rand, "oneOf", "anyOf"): []any{object{"type": "null"}, t.schema}}
	t.draw = func() any { return pick(d.Rand, nil, draw(), draw()) }
	return t
}

func (d *jsonDrawer) array(element jsonType) jsonType {
	return jsonType{
		schema: object{"type": "array", "items": element.schema}, column: "ARRAY<" + element.column + ">",
		draw: func() any { return []any{element.draw(), element.draw()}[:d.IntN(3)] },
		meaning: func(v any) any {
			elements, _ := v.([]any)
			meanings := []any{}
			for _, e := range elements {
				meanings = append(meanings, element.meaningOf(e))
			}
			return meanings
		},
	}
}

func (d *jsonDrawer) entries(element jsonType) jsonType {
	return jsonType{
		schema: object{"type": "object", "additionalProperties": element.schema},
		column: "MAP<STRING, " + element.column + ">",
		draw: func() any {
			return pick(d.Rand, object{}, object{drawText(d.Rand): element.draw(), "k": element.draw()})
		},
		meaning: func(v any) any {
			entries, _ := v.(object)
			meanings := object{}
			for key, e := range entries {
				meanings[key] = element.meaningOf(e)
			}
			return meanings
		},
	}
}

// object returns an object with some optional properties. A column cannot tell an absent property from
// null, so the two mean the same. The validator finds a null that the property does not allow.
func (d *jsonDrawer) object(depth int) jsonType {
	properties, required := object{}, []string{}
	t := jsonType{schema: object{"type": "object", "properties": properties, "additionalProperties": d.IntN(2) == 0}}
	types := map[string]jsonType{}
	for range 1 + d.IntN(3) {
		d.names++
		name, property := fmt.Sprint("p", d.names), d.any(depth)
		types[name], properties[name], t.fields = property, property.schema, append(t.fields, name+" "+property.column)
		if d.IntN(2) == 0 {
			required = append(required, name)
		}
	}
	t.schema["required"], t.column = required, "ROW<"+strings.Join(t.fields, ", ")+">"

	t.draw = func() any {
		value := object{}
		for _, name := range slices.Sorted(maps.Keys(types)) {
			if slices.Contains(required, name) || d.IntN(2) == 0 {
				value[name] = types[name].draw()
			}
		}
		return value
	}
	t.meaning = func(v any) any {
		members, _ := v.(object)
		meanings := object{}
		for name, member := range members {
			if member != nil {
				meanings[name] = types[name].meaningOf(member)
			}
		}
		return meanings
	}
	return t
}

// events returns one of two objects, which the property kind tells apart.
func (d *jsonDrawer) events(depth int) jsonType {
	kinds := map[any]jsonType{"a": d.object(depth), "b": d.object(depth)}
	for kind, t := range kinds {
		properties, _ := t.schema["properties"].(object)
		required, _ := t.schema["required"].([]string)
		properties["kind"], t.schema["required"] = object{"const": kind}, append(required, "kind")
	}
	fields := slices.Concat([]string{"kind STRING"}, kinds["a"].fields, kinds["b"].fields)
	return jsonType{
		schema: object{"oneOf": []any{kinds["a"].schema, kinds["b"].schema}},
		column: "ROW<" + strings.Join(fields, ", ") + ">", fields: fields,
		draw: func() any {
			kind := pick(d.Rand, "a", "b")
			value, _ := kinds[kind].draw().(object)
			value["kind"] = kind
			return value
		},
		meaning: func(v any) any {
			members, _ := v.(object)
			return kinds[members["kind"]].meaningOf(v)
		},
	}
}

// validatorOf returns a function that validates a payload, and also its formats.
func validatorOf(t *testing.T, schema []byte) func(payload []byte) error {
	t.Helper()
	document, err := validator.UnmarshalJSON(bytes.NewReader(schema))
	must(t, err)
	c := validator.NewCompiler()
	c.AssertFormat()
	must(t, c.AddResource("drawn.json", document))
	compiled, err := c.Compile("drawn.json")
	must(t, err)
	return func(payload []byte) error {
		value, err := validator.UnmarshalJSON(bytes.NewReader(payload))
		must(t, err)
		return compiled.Validate(value)
	}
}

const (
	draft7    = "http://json-schema.org/draft-07/schema#"
	draft2020 = "https://json-schema.org/draft/2020-12/schema"
)

func jsonSchemaFormat(schema string) string {
	return "'format' = 'json-registry', 'weir.schema.framing' = 'none', 'json-registry.schema' = " + sqlText(schema)
}

func TestACopyOfRandomJSONSchemaIsEqual(t *testing.T) { checkCopies(t, drawJSONSchema) }

func drawJSONSchema(t *testing.T, r *rand.Rand) drawn {
	drawer := &jsonDrawer{Rand: r}
	root := pick(r, drawer.object, drawer.object, drawer.events)(2)
	root.schema["$schema"] = pick(r, draft7, draft2020)
	schema, err := json.Marshal(root.schema)
	must(t, err)
	validate := validatorOf(t, schema)

	d := drawn{
		schema:  string(schema),
		options: jsonSchemaFormat(string(schema)), columns: []string{"(" + strings.Join(root.fields, ", ") + ")"},
		differ: func(original, copied []byte) string {
			err := validate(copied)
			if err == nil && reflect.DeepEqual(root.meaningOf(exactly(t, original)), root.meaningOf(exactly(t, copied))) {
				return ""
			}
			return fmt.Sprintf("%s\nhas become\n%s\n%v", original, copied, err)
		},
	}
	for range drawnValues {
		payload, err := json.Marshal(root.draw())
		must(t, err)
		must(t, validate(payload))
		d.payloads = append(d.payloads, payload)
	}
	return d
}
