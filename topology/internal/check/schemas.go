package check

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/internal/written"
	"github.com/weirstream/weir/topology/verb"
)

// CompileWithSchemas is Compile with the schemas of sources and sinks, which Compile leaves unknown.
// Only this graph can run, after RegisterSchemas. An error means that a schema could not be loaded
// for a reason outside the pipeline. Programs call it through config.Config.LoadSchemas.
func CompileWithSchemas(ctx context.Context, r *dag.Registry, spec written.Spec, catalog *serde.Catalog) (*dag.Graph, []written.Fault, error) {
	resolver := &schemas.Resolver{Context: ctx, Catalog: catalog}
	graph, faults := compile(r, spec, resolver)
	if resolver.Err != nil {
		return nil, nil, resolver.Err
	}
	return graph, faults, nil
}

// RegisterSchemas registers the schemas of the sinks. The results mean the same as those of
// CompileWithSchemas.
func RegisterSchemas(ctx context.Context, g *dag.Graph) ([]written.Fault, error) {
	var c compilation
	resolver := &schemas.Resolver{Errorf: c.errorf}
	for _, s := range g.Sinks {
		s.Encoding.Register(ctx, resolver)
	}
	return c.faults, resolver.Err
}

// SchemaProblems tells why sources wait for the schema registry, which sinks leave a field out, and
// which comparisons of timestamps are wrong. Any goroutine may call it.
func SchemaProblems(g *dag.Graph) []string {
	var problems []string
	if g.Catalog != nil {
		if problem := g.Catalog.Problem(); problem != "" {
			problems = []string{problem}
		}
	}
	return slices.Concat(problems, g.LeftOutFields(), WrongTimeComparisons(g))
}

// errorf reports the first error at the path of a.
func (c *compilation) errorf(a verb.Arg, message string, values ...any) {
	if !slices.ContainsFunc(c.faults, func(f written.Fault) bool { return f.Path == a.Path }) {
		c.fault(a.Path, message, values...)
	}
}
