package dag

import (
	"github.com/weirstream/weir/topology/internal/connect/filetable"
	"github.com/weirstream/weir/topology/verb"
)

// A source can be a file in place of a topic, as in countries: {file: countries.csv, key: code}.
// Such a source sends no records and has no steps. A join looks rows up in it.

// FileProperties describes the options of a file source. SourceSpec.File holds their values.
func FileProperties() []verb.Property {
	return []verb.Property{
		{
			Name: "file", Doc: "CSV or JSON file with a table for lookups, instead of a topic. " +
				"A relative path starts at the pipeline file.",
		},
		{Name: "key", Form: verb.Strings, Doc: "With file: the column that identifies a row, or a list of columns."},
		{
			Name: "settle", Doc: "With file: how long a changed file must stay the same before the job reads it; " +
				"2s by default, at most 1m.",
		},
	}
}

// File returns the file of the source called name, and nil for any other stream.
func (g *Graph) File(name string) *filetable.Source {
	if s := g.Source(name); s != nil {
		return s.File
	}
	return nil
}
