package lower

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// An error in a record should name the column and the line of the script that computes the failing
// field. This file finds both for each field of an operator.

// fieldOrigin links a field of a record to the SQL column that it belongs to. at is the position of
// the field's definition in the script, or 0 if the script has no text for it.
type fieldOrigin struct {
	field, column string
	at            syntax.Pos
}

func lineStarts(text syntax.Source) (starts []syntax.Pos) {
	var next syntax.Pos
	for line := range strings.Lines(string(text)) {
		starts = append(starts, next)
		next += syntax.Pos(len(line))
	}
	return starts
}

// origins returns the column and the line for each field that an operator or a source computes.
// linesBefore is the number of lines that precede the script in its file.
func (p *Pipeline) origins(item string, linesBefore int) map[string]scriptnames.Origin {
	r := p.relations[item]
	if r == nil {
		return nil
	}

	origins := map[string]scriptnames.Origin{}
	for _, f := range slices.Concat(columnOrigins(r.Columns), p.innerOrigins(r)) {
		line := p.Lines[item]
		if f.at > 0 {
			// The number of lines that start at or before f.at is its line number, counted from 1.
			line, _ = slices.BinarySearch(p.lineStarts, f.at+1)
		}
		if strings.Contains(f.column, "$") { // a generated name, which the script does not have
			f.column = ""
		}
		origins[f.field] = scriptnames.Origin{Column: f.column, Line: linesBefore + line}
	}
	return origins
}

// columnOrigins returns the origins of the columns that are computed into a field of the record.
func columnOrigins(columns []relation.Column) (list []fieldOrigin) {
	for _, c := range columns {
		if c.Value != nil && c.Field != "" {
			list = append(list, fieldOrigin{c.Field, cmp.Or(c.Name, c.Value.Column), c.Value.Pos})
		}
	}
	return list
}

// innerOrigins returns the origins of the intermediate fields from which the columns of r are
// computed, such as the results of aggregates.
func (p *Pipeline) innerOrigins(r *relation.Relation) (list []fieldOrigin) {
	switch {
	case r.Table != nil:
		for _, c := range r.Table.Fields {
			list = append(list, fieldOrigin{c.Name.Text, c.Name.Text, c.Name.Pos})
		}
	case r.Query != nil && r.Query.Group != nil:
		list = columnOrigins(r.Query.Group.Inputs)
		for _, a := range r.Query.Group.Aggregates {
			list = append(list, fieldOrigin{a.Field, firstReader(r, a.Field), a.Pos})
		}
	case r.Over != nil:
		for _, call := range r.Over.Calls {
			list = append(list, fieldOrigin{call.Field, p.columnAfterOver(r, call.Field), call.Pos})
		}
	case r.Recognize != nil:
		for field, value := range r.Recognize.Measured {
			list = append(list, fieldOrigin{field, firstReader(r, field), value.Pos})
		}
	case r.Join != nil:
		list = columnOrigins(slices.Concat(r.Join.Left.Carried(), r.Join.Right.Carried()))
	case r.Unnest != nil:
		list = columnOrigins(r.Unnest.Parent.Carried())
	case r.WindowRows != nil:
		list = columnOrigins(r.WindowRows.Rows.Carried())
	case r.Rank != nil:
		list = columnOrigins(r.Rank.Fields)
	}
	return list
}

// columnAfterOver returns the column that reads a result of an OVER, or "". The SELECT list is a
// relation of its own, which follows the last OVER of its query.
func (p *Pipeline) columnAfterOver(over *relation.Relation, field string) string {
	for _, name := range slices.Sorted(maps.Keys(p.relations)) {
		switch r := p.relations[name]; {
		case r.Over != nil && r.Over.Input == over:
			return p.columnAfterOver(r, field)
		case r.Query != nil && r.Query.Input == over:
			return firstReader(r, field)
		}
	}
	return ""
}
