package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
)

// Formats such as Avro and Protobuf need a schema, which comes from a registry or a file. Sources
// decode such values to JSON, and sinks encode them again. The schema of a source also gives its
// stream the columns and types against which expressions are compiled.

// UsesSchemas reports whether a source or a sink has a format with schemas.
func (g *Graph) UsesSchemas() bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.Decoding.HasSchema() }) ||
		slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return s.Encoding.HasSchema() })
}

// FormatNames lists the formats that the values of a topic may have.
func FormatNames() []string {
	return slices.Concat(format.Names(), serde.Formats(), []string{csvtext.Name})
}
