package trialschema

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology"
)

// part is the keys or the values of a source or a sink, in a format with schemas.
type part struct {
	serde.Options
	// name is the name of the source or sink, with the suffix ".key" for its keys. Schema files are
	// given under that name. path is the part's section in the pipeline file.
	name, path string
	sink       bool
	// writer is set for a sink whose schemas are loaded.
	writer *serde.Writer
}

// partsOf returns the parts of all sources and sinks. It leaves out the formats without schemas.
func partsOf(g *topology.Graph) (parts []part) {
	add := func(p part, section string) {
		switch {
		case !hasSchema(p.Options):
			return
		case p.Key:
			p.name, p.path = p.name+".key", section+p.name+".key_schema"
		default:
			p.path = section + p.name + ".schema"
		}
		parts = append(parts, p)
	}
	for _, s := range g.Sources {
		key, value := s.SchemaOptions()
		add(part{Options: value, name: s.Name}, "sources.")
		add(part{Options: key, name: s.Name}, "sources.")
	}
	for _, s := range g.SinksBySubject() {
		key, value := s.SchemaOptions()
		keys, values := s.SchemaWriters()
		add(part{Options: value, name: s.Name, sink: true, writer: values}, "sinks.")
		add(part{Options: key, name: s.Name, sink: true, writer: keys}, "sinks.")
	}
	return parts
}

func hasSchema(o serde.Options) bool { return slices.Contains(serde.Formats(), o.Format) }

// derives reports whether Weir makes the schema of p from the rows of its sink. It does so unless
// the sink gives a schema as a file or as text, or names a version in the registry.
func (p *part) derives() bool { return p.sink && !p.IsLocal() && p.Version == "" }

// registered reports whether p expects its schema in a registry.
func (p *part) registered() bool { return !p.IsLocal() && !p.derives() }

// subjects returns a map whose keys are the registry subjects of p. Usually there is one, with an
// empty value. With a record name strategy, SubjectOf fails without a name, and each event type has
// a subject of its own. The value is then the name of that type. The map is empty for invalid
// options, which the compiler reports.
func (p *part) subjects() map[string]string {
	if subject, err := p.SubjectOf(""); err == nil {
		return map[string]string{subject: ""}
	}
	subjects := map[string]string{}
	for _, record := range p.Records {
		if subject, err := p.SubjectOf(record); err == nil {
			subjects[subject] = record
		}
	}
	return subjects
}

// checkFiles returns an error if a key of files is not the name of a part that needs a registry.
func checkFiles(parts []part, files map[string][]string) error {
	var names []string
	for _, p := range parts {
		if p.registered() {
			names = append(names, p.name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if !slices.Contains(names, name) {
			return &FileError{name, "is not a source or a sink that reads its schema from a registry" + expected(names)}
		}
	}
	return nil
}

// expected ends a message with the names that would be right.
func expected(names []string) string {
	if len(names) == 0 {
		return "; the pipeline has none"
	}
	return ", expected " + strings.Join(names, " or ")
}
