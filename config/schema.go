package config

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file generates the JSON Schema of the pipeline file. For the schemas of records, see
// schemas.go.

// object is a JSON object of a schema.
type object = map[string]any

// Schema returns the JSON Schema of a pipeline file, for editors (docs/pipeline.schema.json). Only
// weir validate checks rules that span several values, such as the types in an expression.
func Schema() ([]byte, error) { return SchemaWith(nil) }

// SchemaWith returns the JSON Schema of a pipeline file for a binary with the given verbs.
func SchemaWith(verbs *topology.Registry) ([]byte, error) {
	root := closed()
	properties := members(root)
	properties["version"] = object{"const": 1}
	properties[sqlKey] = object{"type": "string", "description": sqlDoc}
	for _, k := range Keys() {
		addKey(root, k)
	}
	properties[clustersSection] = clustersSchema()
	if k, ok := properties["kafka"].(object); ok {
		members(k)["properties"] = propertiesSchema()
	}
	for section, list := range sections(verbs) {
		item := sectionSchema(list)
		if section == "operators" {
			item = operatorSchema(list, verbs)
		}
		properties[section] = object{
			"type": "object", "additionalProperties": false, "properties": object{mergeKey: mergeSchema()},
			"patternProperties": object{itemName.String(): item},
		}
	}
	root["patternProperties"] = object{"^" + extensionPrefix: object{"description": "Ignored; a place for YAML anchors."}}
	unlessMerged(root, object{
		"required": []string{"version"},
		"if":       object{"required": []string{sqlKey}}, "else": object{"required": []string{"job", "sources", "sinks"}},
	})
	root["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	root["title"] = "Weir pipeline"
	text, err := json.MarshalIndent(root, "", "  ")
	return append(text, '\n'), err
}

// closed returns the schema of an object that allows only the members that are added to it later,
// and the YAML merge key <<.
func closed() object {
	return object{"type": "object", "additionalProperties": false, "properties": object{mergeKey: mergeSchema()}}
}

// mergeSchema describes a merge key, for editors that validate without resolving it.
func mergeSchema() object {
	return object{"type": []string{"object", "array"}, "items": object{"type": "object"}}
}

// unlessMerged applies rules to s if it has no merge key, which may supply the required keys.
func unlessMerged(s, rules object) {
	s["if"], s["else"] = object{"required": []string{mergeKey}}, rules
}

// members returns the "properties" of an object schema, to which the caller may add.
func members(of object) object {
	m, _ := of["properties"].(object) // closed made it
	return m
}

// addKey adds a setting, and the sections that lead to it.
func addKey(root object, k Key) {
	parts := strings.Split(k.Path, ".")
	at := root
	for _, section := range parts[:len(parts)-1] {
		next, ok := members(at)[section].(object)
		if !ok {
			next = closed()
			members(at)[section] = next
		}
		at = next
	}
	name := parts[len(parts)-1]
	members(at)[name] = k.schema()
	if k.Secret {
		members(at)[name+"_file"] = object{"type": "string", "description": "File to read " + k.Path + " from."}
	}
}

// reference returns the schema of a string with a ${NAME} variable, which may stand for a value of
// any type.
func reference() object { return object{"type": "string", "pattern": `\$\{`} }

func orReference(s object) object { return object{"anyOf": []any{s, reference()}} }

func (k *Key) schema() object {
	s := k.valueSchema()
	s["description"] = k.Meaning
	if k.Default != "" && k.Type != List {
		s["default"] = k.Default
	}
	return s
}

// valueSchema returns the schema of the values of k. A type that is not a free string also accepts
// a ${NAME} variable.
func (k *Key) valueSchema() object {
	text := object{"type": "string"}
	switch {
	case len(k.Enum) > 0:
		return orReference(object{"enum": k.Enum})
	case k.Type == List:
		return object{"anyOf": []any{text, object{"type": "array", "items": text}}}
	case k.Type == Bool:
		return orReference(object{"type": "boolean"})
	case k.Type == Int:
		return orReference(object{"type": "integer"})
	case k.Type == Fraction:
		return orReference(object{"type": "number", "minimum": 0, "maximum": 1})
	case k.Type == Duration:
		return orReference(object{"type": "string", "pattern": duration.Pattern})
	case k.Type == Bytes:
		return object{"anyOf": []any{
			object{"type": "integer"}, object{"type": "string", "pattern": `^[0-9.]+ ?[KMGTkmgt]?i?[Bb]?$`}, reference(),
		}}
	}
	return text
}

// sectionSchema is the schema of a section with the given keys, such as a source.
func sectionSchema(list []property) object {
	s := closed()
	for _, p := range list {
		members(s)[p.Name] = propertySchema(p)
	}
	rules := object{"required": required(list)}
	if members(s)["topic_from"] != nil { // a sink
		rules["oneOf"] = []any{object{"required": []string{"topic"}}, object{"required": []string{"topic_from"}}}
	}
	unlessMerged(s, rules)
	return s
}

func required(list []property) []string {
	names := []string{}
	for _, p := range list {
		if p.Required {
			names = append(names, p.Name)
		}
	}
	return names
}

// operatorSchema is the schema of an operator, which has exactly one verb with its required options.
func operatorSchema(list []property, verbs *topology.Registry) object {
	var choices []any
	for _, v := range verbs.Verbs() {
		choices = append(choices, object{"required": append([]string{v.Name}, required(v.Options)...)})
		for _, p := range v.Options {
			// An option with Selects may stand without its verb: an operator with only drop has the
			// verb set. This choice requires the verb to be absent. Otherwise an operator with both
			// would match the choice above too, and oneOf demands exactly one match.
			if p.Selects {
				choices = append(choices, object{"required": []string{p.Name}, "not": object{"required": []string{v.Name}}})
			}
		}
	}
	s := sectionSchema(list)
	unlessMerged(s, object{"required": required(list), "oneOf": choices})
	return s
}

// propertySchema returns the schema of one key of a source, an operator or a sink. Weir reads every
// single value as text, so YAML's numbers and booleans are accepted beside strings.
func propertySchema(p property) object {
	scalar := object{"type": []string{"string", "number", "boolean"}}
	named := object{"type": "object", "additionalProperties": scalar, "properties": object{mergeKey: mergeSchema()}}
	var s object
	switch {
	case slices.Equal(p.Enum, []string{"true", "false"}): // YAML reads these as booleans unless they are quoted
		s = orReference(object{"enum": []any{true, false, "true", "false"}})
	case len(p.Enum) > 0:
		s = orReference(object{"enum": p.Enum})
	case p.Form == verb.Strings:
		s = object{"anyOf": []any{object{"type": "string"}, object{"type": "array", "items": object{"type": "string"}}}}
	case p.Form == verb.Map:
		s = named
	case p.Form == verb.StringOrMap && p.Keys != nil:
		s = object{"anyOf": []any{scalar, sectionSchema(p.Keys)}}
	case p.Form == verb.StringOrMap:
		s = object{"anyOf": []any{scalar, named}}
	case p.Form == verb.Section:
		s = sectionSchema(p.Keys)
	default:
		s = scalar
	}
	s["description"] = p.Doc
	return s
}
