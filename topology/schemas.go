package topology

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/decode"
	"github.com/weirstream/weir/topology/internal/encode"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// DecodingProperties describes the keys of a source whose values are in SourceSpec.Decoding.
func DecodingProperties() []verb.Property { return decode.Properties() }

// EncodingProperties describes the keys of a sink whose values are in SinkSpec.Encoding.
func EncodingProperties() []verb.Property { return encode.Properties() }

// CompileWithSchemas is Compile with the schemas of sources and sinks, which Compile leaves unknown.
// Only this graph can run, after RegisterSchemas. An error means that a schema could not be loaded
// for a reason outside the pipeline. Programs call it through config.Config.LoadSchemas.
func (r *Registry) CompileWithSchemas(ctx context.Context, spec Spec, catalog *serde.Catalog) (*Graph, []Fault, error) {
	resolver := &schemas.Resolver{Context: ctx, Catalog: catalog}
	graph, faults := r.compile(spec, resolver)
	if resolver.Err != nil {
		return nil, nil, resolver.Err
	}
	return graph, faults, nil
}

// UsesSchemas reports whether a source or a sink has a format with schemas.
func (g *Graph) UsesSchemas() bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.decoding.HasSchema() }) ||
		slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return s.encoding.HasSchema() })
}

// RegisterSchemas registers the schemas of the sinks. The results mean the same as those of
// CompileWithSchemas.
func (g *Graph) RegisterSchemas(ctx context.Context) ([]Fault, error) {
	var c compilation
	resolver := &schemas.Resolver{Errorf: c.errorf}
	for _, s := range g.Sinks {
		s.encoding.Register(ctx, resolver)
	}
	return c.faults, resolver.Err
}

// SchemaProblems tells why sources wait for the schema registry, which sinks leave a field out, and
// which comparisons of timestamps are wrong. Any goroutine may call it.
func (g *Graph) SchemaProblems() []string {
	var problems []string
	if g.catalog != nil {
		if problem := g.catalog.Problem(); problem != "" {
			problems = []string{problem}
		}
	}
	return slices.Concat(problems, g.LeftOutFields(), g.WrongTimeComparisons())
}

// LeftOutFields returns a message for each sink that has left out a field that its schema lacks. Any
// goroutine may call it.
func (g *Graph) LeftOutFields() (messages []string) {
	for _, s := range g.Sinks {
		if name := s.encoding.LeftOut(); name != "" {
			messages = append(messages, fmt.Sprintf("sinks.%s: the field %q is not written, because the sink's schema lacks it; "+
				"if the source's schema has gained it, restart the job", s.Name, name))
		}
	}
	return messages
}

// errorf reports the first error at the path of a.
func (c *compilation) errorf(a verb.Arg, message string, values ...any) {
	if !slices.ContainsFunc(c.faults, func(f Fault) bool { return f.Path == a.Path }) {
		c.fault(a.Path, message, values...)
	}
}

// FormatNames lists the formats that the values of a topic may have.
func FormatNames() []string { return append(format.Names(), serde.Formats()...) }
