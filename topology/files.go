package topology

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/filetable"
	"github.com/weirstream/weir/topology/verb"
)

// A source with the setting "file" reads a table from a file instead of a topic. The types and
// functions below give the runtime access to those tables.

// FileSource tells how the file of a source becomes a table.
type FileSource = filetable.Source

// FileTable is the table that one version of such a file yields. It is immutable.
type FileTable = filetable.Table

// FileError is a mistake in the content of such a file.
type FileError = filetable.Error

// FileProperties describes the keys of a source whose values are in SourceSpec.File.
func FileProperties() []verb.Property { return dag.FileProperties() }

// Files returns the files of the sources that have one.
func (g *Graph) Files() (files []*FileSource) {
	for i := range g.Sources {
		if f := g.Sources[i].File; f != nil {
			files = append(files, f)
		}
	}
	return files
}

// ReadFiles reads the files of the graph as they are now, and returns their tables by name.
func (g *Graph) ReadFiles() (tables map[string]*FileTable, err error) {
	tables = map[string]*FileTable{}
	for _, f := range g.Files() {
		if tables[f.Name], err = f.Read(); err != nil {
			return nil, fmt.Errorf("source %s: %w", f.Name, err)
		}
	}
	return tables, nil
}
