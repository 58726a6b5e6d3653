package serde

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/internal/formats/schema/jsonschema"
	"github.com/weirstream/weir/internal/formats/schema/protobuf"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// format is a row of the table of formats.
type format struct {
	schema.Format
	// name is the name in a pipeline file, and registryType that in the registry's API.
	name, registryType string
}

var formats = []format{
	{avro.Format, Avro, registry.Avro},
	{protobuf.Format, Protobuf, registry.Protobuf},
	{jsonschema.Format, JSONSchema, registry.JSON},
}

func formatNamed(name string) (format, error) {
	for _, f := range formats {
		if f.name == name {
			return f, nil
		}
	}
	return format{}, optionErrorf("", "%q is not a format with schemas", name)
}

// formatOf returns the format of s. If want is not empty, any other format is an error.
func formatOf(s registry.Schema, want string) (format, error) {
	registryType := s.TypeOrAvro()
	for _, f := range formats {
		switch {
		case f.registryType != registryType:
		case want != "" && f.name != want:
			return format{}, fmt.Errorf("its format is %s, expected %s", f.name, want)
		default:
			return f, nil
		}
	}
	return format{}, fmt.Errorf("its type %.40q is not supported", registryType)
}

// FormatOf returns the name of the format of s in a pipeline file.
func FormatOf(s registry.Schema) (string, error) {
	f, err := formatOf(s, "")
	return f.name, err
}

// Parse parses source, which is s with its references, in the format of s.
func Parse(s registry.Schema, source schema.Source) (schema.Schema, error) {
	f, err := formatOf(s, "")
	if err != nil {
		return nil, err
	}
	return f.Parse(source)
}
