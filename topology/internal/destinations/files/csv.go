package files

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

// csvFiles compiles files.csv. The columns must be listed, because readers know them only by position.
func csvFiles(c *kind.Compiler, section verb.Arg, t *files.Target, sink *kind.Sink) {
	// ParseDialect runs for every format, because it reports a section csv that has no effect.
	dialect := csvtext.ParseDialect(c.Errorf, t.Format, section, csvtext.FilesProperty())
	if t.Format != files.CSV {
		return
	}

	at := schemas.Get(section, "columns")
	if dialect.Columns == nil {
		c.Errorf(at, "is missing; list the fields to write, in their order")
	}
	var known []string
	for _, f := range t.Known {
		known = append(known, f.Name)
	}
	// Only a row has a fixed set of fields. Any other value may have fields that are not known.
	open := slices.ContainsFunc(sink.Inputs, func(in kind.Input) bool { return in.Shape.Format != format.Row })
	csvtext.CheckColumns(c.Errorf, at, dialect.Columns, known, !open && known != nil)

	for _, name := range dialect.Columns {
		t.Fields = append(t.Fields, schema.Field{Name: name, Type: &schema.Type{}})
	}
	// A file may have fewer columns than are listed: checkLevels later removes those whose values
	// are in the directory names. The encoder therefore takes its columns from the caller.
	t.NewRowEncoder = func(columns []schema.Field) files.RowEncoder {
		d := dialect
		d.Columns = nil
		for _, f := range columns {
			d.Columns = append(d.Columns, f.Name)
		}
		return csvtext.NewEncoder(d).Encode
	}
}
