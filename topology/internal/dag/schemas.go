package dag

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/format"
)

// UsesSchemas reports whether a source or a sink has a format with schemas.
func (g *Graph) UsesSchemas() bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.Decoding.HasSchema() }) ||
		slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return s.Encoding.HasSchema() })
}

// LeftOutFields returns a message for each sink that has left out a field that its schema lacks. Any
// goroutine may call it.
func (g *Graph) LeftOutFields() (messages []string) {
	for _, s := range g.Sinks {
		if name := s.Encoding.LeftOut(); name != "" {
			messages = append(messages, fmt.Sprintf("sinks.%s: the field %q is not written, because the sink's schema lacks it; "+
				"if the source's schema has gained it, restart the job", s.Name, name))
		}
	}
	return messages
}

// FormatNames lists the formats that the values of a topic may have.
func FormatNames() []string { return append(format.Names(), serde.Formats()...) }
