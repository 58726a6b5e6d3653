package lower

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// Messages about a running job or an edit must speak of views, clauses and columns, and not of
// generated operators and fields. This file derives those words for each item of the pipeline file;
// see package scriptnames.

// Item describes a source, an operator or a sink in the words of the script. An item that comes
// from a pipeline file has its own name as its view. linesBefore is the number of lines that
// precede the script in its file.
func (p *Pipeline) Item(name string, linesBefore int) scriptnames.Item {
	item := p.itemWithoutLines(name)
	if line, inScript := p.Lines[name]; inScript {
		item.Line = linesBefore + line
		item.Summary = p.summaries[name]
		item.Fields = p.origins(name, linesBefore)
	}
	return item
}

// itemWithoutLines returns the view, the clause, the key columns and the column names of an item. A
// ranking with several rows per partition gets no RowKey, because its key includes the row's slot
// in the list.
func (p *Pipeline) itemWithoutLines(name string) scriptnames.Item {
	r, view := p.relations[name], cmp.Or(p.views[name], name)
	if r == nil {
		return scriptnames.Item{View: view}
	}

	item := scriptnames.Item{View: view, Clause: clauseOf(r), RowKey: rowKey(r), Columns: generatedColumns(r)}
	if r.Query != nil && r.Query.Input.Join != nil {
		item.InputColumns = generatedColumns(r.Query.Input)
	}
	item.Carried = carriedColumns(r)
	item.Broadcast = r.Join != nil && r.Join.Broadcast
	if key := p.expressions["operators."+name+".key"]; key != nil {
		item.Key = keyColumns(key, r)
		item.OneKey = key.Calls("ROW") && len(key.Args) == 0
	}
	if r.Call != nil && r.Call.Process != nil { // the operator keeps the key that its input has set
		item.Key = keyColumns(r.Call.Keys()[0], r)
		item.OneKey = item.Key == nil
	}
	// A ranking that keeps one row for each partition has its PARTITION BY as the key of a row. One
	// of the kind Rekey has the key of its sink there.
	if k := r.Rank; k != nil && k.Several() {
		item.RowKey = nil // a slot is no column
	} else if k != nil && (k.Key.Calls("ROW") || k.Kind == relation.Rekey) && item.RowKey != nil {
		item.RowKey = keyColumns(k.Key, r)
	}
	return item
}

// clauseOf returns the words by which a message names the clause that r computes, or "".
func clauseOf(r *relation.Relation) string {
	switch {
	case r.Query != nil && r.Query.Group != nil:
		return "GROUP BY"
	case r.Join != nil:
		return "JOIN " + r.Join.Alias
	case r.Rank != nil && (r.Rank.LatestWins || r.Rank.Kind == relation.Regroup):
		return "upsert step"
	case r.Rank != nil:
		return "ranking"
	case r.Over != nil:
		return "OVER"
	case r.Call != nil && r.Call.Process != nil:
		return "function " + r.Call.Function
	case r.Call != nil:
		return r.Call.Function
	case r.Recognize != nil:
		return "MATCH_RECOGNIZE"
	case r.WindowRows != nil:
		return "window"
	case r.Union != nil:
		return "UNION"
	}
	return ""
}

// rowKey returns the columns in the key of the table r. It returns nil for a stream, and for a key
// from which the columns cannot be read, such as that of a regular join.
func rowKey(r *relation.Relation) (columns []scriptnames.KeyColumn) {
	if !r.Updating || r.KeyForm == relation.PairKey {
		return nil
	}

	for _, part := range r.Key {
		if part.FromKey == nil {
			return nil
		}

		column := scriptnames.KeyColumn{Name: part.Name, Member: part.Name, Type: part.FromKey.Type}
		// The argument selects the part within the key, by its position or its name.
		if len(part.FromKey.Args) == 1 {
			column.Member = part.FromKey.Args[0].Name
		}
		columns = append(columns, column)
	}
	return columns
}

// keyColumns returns the parts of the key expression of an operator of r.
func keyColumns(key *expr.Expr, r *relation.Relation) (columns []scriptnames.KeyColumn) {
	// A join's key can be IF(condition, key for a null part, normal key). Only the last has the
	// columns.
	if key.Calls("IF") && r.Join != nil {
		key = key.Args[2]
	}

	switch {
	// The arguments are pairs of a name and a value.
	case key.Calls("NAMED_ROW", "KEY_OBJECT"):
		for pair := range slices.Chunk(key.Args, 2) {
			columns = append(columns, scriptnames.KeyColumn{Name: pair[0].Name, Member: pair[0].Name, Type: pair[1].Type})
		}
	case key.Calls("ROW"):
		for i, part := range key.Args {
			name := cmp.Or(selectedAs(r, i), rankedAs(r, part), columnIn(part))
			columns = append(columns, scriptnames.KeyColumn{Name: name, Member: strconv.Itoa(i + 1), Type: part.Type})
		}
	default:
		columns = append(columns, scriptnames.KeyColumn{Name: columnIn(key), Member: "1", Type: key.Type})
	}
	return columns
}

// selectedAs returns the name under which the SELECT list of the group r shows the part of its key
// with the index part, counted from 0. It returns "" if there is none.
func selectedAs(r *relation.Relation, part int) string {
	if r.Query == nil || r.Query.Group == nil {
		return ""
	}

	for _, c := range r.Columns {
		if c.Value != nil && expr.SameText(c.Value, expr.New(expr.Part, "KEY", c.Value.Type, expr.IntLiteral(part+1))) {
			return c.Name
		}
	}
	return ""
}

// rankedAs returns a name for a part of the key of a ranking, or "". If PARTITION BY has an
// expression such as LOWER(shop), the checker makes a column for it, with $ in its name. That name
// would mean nothing to the user, so if part reads such a column, rankedAs returns the first column
// that the expression reads, here shop.
func rankedAs(r *relation.Relation, part *expr.Expr) string {
	if r.Rank == nil {
		return ""
	}

	for _, c := range r.Rank.Fields {
		if c.Value != nil && expr.SameText(c.Read, part) && strings.Contains(c.Name, "$") {
			return columnIn(c.Value)
		}
	}
	return ""
}

// columnIn returns the name of the first column that e reads, or else that of the first field.
func columnIn(e *expr.Expr) (name string) {
	var field string
	e.Walk(func(part *expr.Expr) {
		name = cmp.Or(name, part.Column)
		if part.Op == expr.Field {
			field = cmp.Or(field, part.Name)
		}
	})
	return cmp.Or(name, field)
}

// generatedColumns maps the generated field names of r, such as those of aggregates and of join
// inputs, to the columns that the script has for them.
func generatedColumns(r *relation.Relation) map[string]string {
	columns := map[string]string{}
	if r.Join != nil {
		addCarried(columns, "left.", r.Join.Left)
		addCarried(columns, "right.", r.Join.Right)
	}

	if r.Query != nil && r.Query.Group != nil {
		for _, a := range r.Query.Group.Aggregates {
			named := func(c relation.Column) bool { return c.Name == a.Field }
			// An aggregate whose field is also the name of a column needs no translation.
			if reader := firstReader(r, a.Field); reader != "" && !slices.ContainsFunc(r.Columns, named) {
				columns[a.Field] = reader
			}
		}
	}
	return columns
}

// firstReader returns the first column of r that reads a field, or "".
func firstReader(r *relation.Relation, field string) string {
	isRead := func(e *expr.Expr) bool { return e.Op == expr.Field && e.Name == field }
	for _, c := range r.Columns {
		if c.Value != nil && c.Value.Contains(isRead) {
			return c.Name
		}
	}
	return ""
}

// addCarried adds the fields of one side of a join, with and without the prefix of that side.
func addCarried(columns map[string]string, prefix string, side *relation.Side) {
	for _, c := range side.Carried() {
		name := cmp.Or(c.Name, c.Value.Column, c.Field)
		columns[c.Field] = name
		columns[prefix+c.Field] = name
	}
}

// carriedColumns returns scriptnames.Item.Carried for the items of r.
func carriedColumns(r *relation.Relation) map[string]string {
	var sides []*relation.Side
	switch {
	case r.Join != nil:
		sides = append(sides, r.Join.Left, r.Join.Right)
	case r.Unnest != nil:
		sides = append(sides, r.Unnest.Parent)
	case r.WindowRows != nil:
		sides = append(sides, r.WindowRows.Rows)
	default:
		return nil
	}

	columns := map[string]string{}
	for _, side := range sides {
		for _, c := range side.Columns {
			if _, used := side.Used[c.CarriedAs]; used && c.Name != "" {
				columns[c.CarriedAs] = qualified(c.Table, c.Name)
			}
		}
	}
	if r.Unnest != nil && r.Unnest.Lookup != nil {
		for _, c := range r.Unnest.Lookup.Columns() {
			columns[relation.LookupPrefix+c.Name.Text] = qualified(r.Unnest.Alias, c.Name.Text)
		}
	}
	return columns
}

// qualified returns table.column, or only the column if the script has no name for the table.
func qualified(table, column string) string {
	if table == "" || strings.HasPrefix(table, bind.DerivedMark) {
		return column
	}
	return table + "." + column
}
