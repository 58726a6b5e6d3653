// Package trialschema lets weir dev and weir test run pipelines with schemas and key formats on
// plain records, whose values are JSON and whose keys are text. Such a local run is a trial.
//
// Start fills an embedded registry with the schemas that the pipeline needs. They come from files,
// or are copied from the configured registry, which is only read. An Encoder then acts as the
// producer of a source's topic, the job runs its real decoders and encoders, and Decode acts as the
// consumer of its results. NewEncoder returns an Encoder for a real topic and its real registry.
//
// A part is the keys or the values of one source or sink, in a format with schemas. An event type
// is one of the Avro records or Protobuf messages that a source expects. The type field is a member
// of a plain value that names its event type.
package trialschema

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
)

// Options tell where the schemas come from that the pipeline expects in a registry.
type Options struct {
	// Files holds schema files that take the place of the configured registry, the oldest version
	// first. A key is the name of a source or a sink, with the suffix .key for its keys.
	Files map[string][]string
	// Advice tells the user how to add a file to Files. Its %s stands for the key.
	Advice string
	// Offline forbids reading the configured registry.
	Offline bool
	// ColumnsSuffice applies if the configured registry needs a variable or a file that is absent. The
	// schemas of SQL tables are then made from their declared columns, instead of being copied.
	ColumnsSuffice bool
}

// FileError is a mistake in an entry of Options.Files.
type FileError struct {
	Name    string
	Message string
}

// Error implements error.
func (e *FileError) Error() string { return e.Name + ": " + e.Message }

// Schemas holds the schemas of one trial. It belongs to one goroutine.
type Schemas struct {
	local *config.Local
	// registry and the three fields after it are nil for a pipeline without schemas.
	registry *embedded.Registry
	client   *registry.Client
	// producers is the catalog in which the Encoders find their schemas, and jobs is the one with which
	// the job is compiled. They are the same, unless a real run would have no registry. jobs then has
	// none either; see startRegistry.
	producers, jobs *serde.Catalog
	// filled holds the subjects that Start has copied or registered.
	filled map[string]bool
	// readOnly forbids changes to the registry of producers.
	readOnly bool

	// encoders holds the encoder of each source.
	encoders map[string]*Encoder
	// topics holds the decoders of each sink topic, and steps those of each step's dead letters.
	topics, steps map[string][]decoder
}

// Start prepares the schemas of a pipeline, and makes local use them. It starts a registry only if
// the pipeline has a format with schemas. A mistake is a *config.InvalidError or a *FileError.
func Start(ctx context.Context, local *config.Local, o Options) (*Schemas, error) {
	s := &Schemas{
		local: local, filled: map[string]bool{},
		encoders: map[string]*Encoder{}, topics: map[string][]decoder{}, steps: map[string][]decoder{},
	}
	if err := s.start(ctx, o); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// start fills the embedded registry if the pipeline needs one, prepares the encoder of each source
// and the decoders of each sink, and registers the schemas of the sinks.
func (s *Schemas) start(ctx context.Context, o Options) error {
	c := s.local.Config
	parts := partsOf(c.Graph)
	if err := checkFiles(parts, o.Files); err != nil {
		return err
	}
	if c.Graph.UsesSchemas() {
		if err := s.startRegistry(parts); err != nil {
			return err
		}
		if err := s.fill(ctx, parts, o); err != nil {
			return err
		}
		if err := c.LoadSchemas(ctx, nil); err != nil {
			return err
		}
	}
	for i := range c.Graph.Sources {
		if err := s.addSource(ctx, &c.Graph.Sources[i]); err != nil {
			return fmt.Errorf("preparing the inputs of source %s: %w", c.Graph.Sources[i].Name, err)
		}
	}
	for _, sink := range c.Graph.SinksBySubject() {
		s.addSink(sink)
	}
	return c.RegisterSchemas(ctx)
}

// startRegistry starts the embedded registry. If the pipeline configures no registry and has only
// local schemas, its records have no schema IDs in a real run. The job then does not get the embedded
// registry, so that the trial reads and writes the same bytes.
func (s *Schemas) startRegistry(parts []part) (err error) {
	if s.registry, err = embedded.StartRegistry(); err != nil {
		return err
	}
	s.registry.AcceptAll() // it lacks the history and the settings that decide on compatibility
	if s.client, err = registry.New(registry.Options{URLs: []string{s.registry.URL()}}); err != nil {
		return err
	}
	s.producers = serde.NewCatalog(s.client, nil)
	if s.local.HasRegistry() || slices.ContainsFunc(parts, func(p part) bool { return !p.IsLocal() }) {
		s.jobs = s.producers
		s.local.UseRegistry(s.registry.URL())
	} else {
		s.jobs = serde.NewCatalog(nil, nil)
	}
	return nil
}

// Close stops the registry and all lookups.
func (s *Schemas) Close() {
	s.local.Config.CloseSchemas()
	if s.producers != nil {
		s.producers.Close()
		s.jobs.Close()
	}
	if s.registry != nil {
		s.registry.Close()
	}
}

// Compile returns a new graph that is ready to run. spec is the pipeline or a part of it.
func (s *Schemas) Compile(ctx context.Context, verbs *topology.Registry, spec topology.Spec) (*topology.Graph, error) {
	graph, faults, err := verbs.CompileWithSchemas(ctx, spec, s.jobs)
	if err == nil && len(faults) == 0 {
		faults, err = graph.RegisterSchemas(ctx)
	}
	if err == nil && len(faults) > 0 {
		err = fmt.Errorf("compiling the pipeline: %v", faults[0])
	}
	return graph, err
}

// Derived returns the text of the schema that Weir makes from the rows of a sink that names no schema
// itself. name has the form of a key of Options.Files.
func (s *Schemas) Derived(name string) (string, error) {
	var names []string
	for _, p := range partsOf(s.local.Config.Graph) {
		if !p.derives() {
			continue
		}
		if p.name == name {
			return p.writer.Text(), nil
		}
		names = append(names, p.name)
	}
	return "", fmt.Errorf("%q is not a sink with a derived schema%s", name, expected(names))
}
