package check

import (
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// A CSV record has no field names, so the order of its columns must be fixed at compile time. It
// comes from csv.columns, or else from the input: after map: {id: id, total: price}, the columns
// are id and total. A JSON stream without declared fields needs the list.

// sinkCSV compiles format: csv of a sink whose inputs are compiled.
func (c *compilation) sinkCSV(path string, s written.SinkSpec, node *dag.SinkNode) {
	section := schemas.Get(verb.Arg{Path: path, Items: s.Encoding}, csvtext.Name)
	// d has the options of the section csv, such as the columns.
	d := csvtext.ParseDialect(c.errorf, s.Format, section, csvtext.SinkProperty())
	if s.Format != csvtext.Name {
		return
	}
	at, listed := schemas.Get(section, "columns"), d.Columns != nil
	for i := range node.Inputs {
		in := &node.Inputs[i]
		// The topic gets lines of text. node.CSV makes them, so no other conversion is needed.
		in.Format, in.Encode = format.String, false
		// fields are the known fields of the input, without those that the option omit removes.
		var fields []string
		for _, column := range in.Omission.Written(in.Shape).Fields.Columns {
			fields = append(fields, column.Name)
		}
		switch {
		case in.Shape.Format != format.Row && in.Shape.Format != format.JSON:
			c.errorf(at, "%s has no fields to write as columns; make them with a map", node.From[i])
		// Rows (format.Row) have only their known fields. JSON may have others.
		case listed:
			csvtext.CheckColumns(c.errorf, at, d.Columns, fields, in.Shape.Format == format.Row)
		// Without csv.columns, JSON needs declared fields, and they must not come from a schema,
		// whose next version could move the columns.
		case in.Shape.Format == format.JSON && (fields == nil || c.hasSchemaFields(node.From[i])):
			c.errorf(at, "is missing, and the pipeline does not fix the fields of %s; list the columns, or use a map",
				node.From[i])
		// An earlier input has set the columns, and this one must have the same.
		case i > 0 && !slices.Equal(d.Columns, fields):
			c.errorf(at, "is missing, and %s and %s have different fields; list the columns", node.From[0], node.From[i])
		default:
			d.Columns = fields
		}
	}
	node.CSV = &d
}

// hasSchemaFields reports whether a source of the stream has a format with a schema. A new version
// of that schema could move the columns.
func (c *compilation) hasSchemaFields(stream string) bool {
	sources := c.graph.Stream(stream).Lineage.Sources
	return slices.ContainsFunc(c.spec.Sources, func(s written.SourceSpec) bool {
		return slices.Contains(sources, s.Name) && schemas.IsFormat(s.Format)
	})
}
