package tabledef

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// A row for an HTTP API can give parts of its request: the URL, the method and the headers in METADATA
// columns, and the body in the one column of the format raw. Each travels through the table's topic in
// the field MetadataField(part), which the destination takes out of the body.

// RequestPart returns the part of its request that a column of t gives, or "".
func (t *Table) RequestPart(c syntax.ColumnDef) string {
	switch {
	case !t.IsAPISink(), c.Computed != nil, c.Virtual:
		return ""
	case c.Metadata == "" && t.Destination.RawBody:
		return "body"
	}
	return c.Metadata
}

// WrittenField returns the field in which an INSERT writes a column of t.
func (t *Table) WrittenField(c syntax.ColumnDef) string {
	if part := t.RequestPart(c); part != "" {
		return MetadataField(part)
	}
	return c.Name.Text
}

// CheckAPIColumns reports the columns that a table for an HTTP API cannot have.
func (t *Table) CheckAPIColumns(report *syntax.Report) {
	text := types.Of(types.String)
	partTypes := map[string]types.Type{
		"url": text, "method": text, "headers": types.Nest(types.Map, types.Member{Type: text}),
	}

	var seen []string
	for _, c := range t.Columns {
		want, isKnown := partTypes[c.Metadata]
		switch {
		case c.Metadata == "":
		case t.IsAPILookup():
			report.Unsupported(c.Name.Pos, "reading the metadata of a reply", "remove the column "+c.Name.Text+
				"; list the statuses that mean no row in 'http.source.lookup.ignored-response-codes', and use LEFT JOIN")
		case !isKnown, slices.Contains(seen, c.Metadata):
			report.Errorf(c.Name.Pos, "a request has the metadata url, method and headers, each once; remove the column %s",
				c.Name.Text)
		case c.Type.String() != want.String():
			report.Errorf(c.Name.Pos, "the metadata %s is of type %s; declare the column so", c.Metadata, want)
		}
		seen = append(seen, c.Metadata)
	}

	if t.Destination.RawBody && (len(t.Fields) != 1 || t.Fields[0].Type.Kind != types.String) {
		report.Errorf(t.Pos, "the format raw takes exactly one column of STRING for an API; use json for others")
	}
}
