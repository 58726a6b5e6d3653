package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Result is the name of the output of a SELECT statement.
const Result = "result"

// Output is an INSERT, or the result of a SELECT statement.
type Output struct {
	// Relation has a Query, and its columns are the fields of the records to write.
	Relation *Relation
	// Target is nil for a SELECT.
	Target *Table
	// Key is nil if the target has no key columns, or if the records have their key already. For a table
	// it reads the key alone, because a tombstone has no more. For a stream it has the same input as the
	// columns.
	Key *Expr
	// Order is set if the caller must sort and limit the final rows. The last column then has a list
	// of the values to sort by, and is not part of the result.
	Order *syntax.Order
	// First is set instead of Order if the caller must apply LIMIT and OFFSET to a stream as it arrives.
	First *syntax.Order
	// Metadata has the columns of Relation that set the timestamp or the headers of a record.
	Metadata []syntax.ColumnDef
}

// output checks an *Insert or a *Select. It returns nil after an error.
func (c *checker) output(s syntax.Statement) *Output {
	if insert, ok := s.(*syntax.Insert); ok {
		return c.insert(insert)
	}
	return c.result(s.(*syntax.Select), false)
}

// result checks a SELECT statement. With runs, it may leave ORDER BY and LIMIT to the caller.
func (c *checker) result(s *syntax.Select, runs bool) *Output {
	r, out := c.block(Result, s), &Output{}
	switch {
	case r == nil || r.numbering == nil || s.Order == nil || !runs:
	case c.final, c.tables.SkipsSelects:
		r, out.Order = sorted(c.builder, r), s.Order
	case s.Order.By == nil && !r.numbering.candidates.Updating:
		r, out.First = r.numbering.candidates, s.Order
	}
	if r = complete(c.builder, r); r == nil {
		return nil
	}
	taken := fieldSet{}
	for i, column := range r.Columns {
		r.Columns[i].Field, r.Columns[i].Value = taken.claim(column.Name), written(c.builder, column.Value, false)
	}
	out.Relation = r
	return out
}

// written returns e in the form that JSON has for its type.
func written(b *builder, e *Expr, iso bool) *Expr {
	switch {
	case e.Type.Written() == e.Type:
		return e
	case iso:
		return b.apply(e.Pos, "JSON_TIME", e, stringLiteral("T"))
	}
	return b.apply(e.Pos, "JSON_TIME", e, stringLiteral(" "))
}

// derivedSchemaTakes reports whether a derived Avro schema takes values of type t as they are held.
// It takes days and milliseconds, but needs bytes in base64.
func derivedSchemaTakes(t types.Type) bool { return !t.Holds(types.Bytes) }

func (c *checker) insert(s *syntax.Insert) *Output {
	earlier := len(c.Errors)
	target := c.lookup(s.Table)
	if target == nil {
		return nil
	}
	r, t := c.query(target.Name, s.Query), target.Table
	switch {
	case r == nil, c.exhausted():
		return nil
	case t == nil:
		c.Errorf(s.Table.Pos, "%s is a view; INSERT needs a table", target.Name)
	case t.Generator != nil:
		c.Errorf(s.Table.Pos, "%s makes up its rows; insert into a table with another connector", t.Name)
	case t.Trial != "":
		return insertTrial(c.builder, s, t, r)
	case t.Format == connector.Debezium:
		c.Unsupported(s.Table.Pos, "writing "+t.Format, "use json, or a sink in a pipeline file")
	case t.IsFiles() && t.Destination.Unquoted:
		c.Unsupported(s.Table.Pos, "writing CSV without quotes", "remove 'csv.disable-quote-character'")
	case r.Updating && !t.Upsert:
		c.Errorf(s.Table.Pos, "the rows of the query change, so %s needs %s", t.Name, updatesNeed(t))
	}
	if len(c.Errors) > earlier {
		return nil
	}
	return insertRows(c.builder, s, t, r)
}

// insertRows writes r to t, which must take such rows. It returns nil after an error.
func insertRows(b *builder, s *syntax.Insert, t *Table, r *Relation) *Output {
	earlier := len(b.Errors)
	if !r.Updating && t.key != nil {
		// An operator sets its new key first, and the columns of the query may read the old one.
		r = b.selectAll(r, "-keyed")
		b.project(r, r.Query.Input.Columns)
	}
	assigned := assign(b, s, t, r)
	if len(b.Errors) > earlier || assigned == nil {
		return nil
	}
	if r.Updating {
		return insertChanges(b, s, t, r)
	}
	return write(b, s.Table.Pos, t, r, assigned, sinkKey(b, t, assigned, func(c Column) *Expr { return c.Value }))
}

// write replaces the columns of r by the fields of t.
func write(b *builder, at syntax.Pos, t *Table, r *Relation, assigned []Column, key *Expr) *Output {
	r.Columns = nil
	var attributes []syntax.ColumnDef
	for i, def := range t.columns {
		if assigned[i].Value != nil && !t.onlyInKey(i) {
			value := b.zone.cast(assigned[i].Value, def.Type)
			switch {
			case def.Metadata != "":
				value = b.zone.cast(value, metadataType(metadata[def.Metadata], def.Type))
				attributes = append(attributes, def)
			case t.Format == connector.Raw && RawType(def).Kind == types.Bytes && !t.InMemory:
				value = writeRaw(b.binder, def, value)
			case t.Format != connector.Avro || t.NamesSchema() || !derivedSchemaTakes(def.Type):
				value = written(b, t.forSchemaText("schema", value), t.ISOValue)
			}
			r.Columns = append(r.Columns, Column{Name: def.Name.Text, Field: def.Name.Text, Value: value})
		}
	}
	if len(r.Columns) == len(attributes) {
		b.Errorf(at, "%s has no column for the value of a record; add one, or remove 'value.fields-include'", t.Name)
	}
	if t.Upsert && !r.Updating {
		checkRepeatedHour(b.binder, at, t, assigned)
	}
	return &Output{Relation: r, Target: t, Key: key, Metadata: attributes}
}

// assign returns the column of r for each column of t. Those that are not written have no Value.
func assign(b *builder, s *syntax.Insert, t *Table, r *Relation) []Column {
	assigned := make([]Column, len(t.columns))
	var writable []int
	var names []string
	for i, def := range t.columns {
		if def.Metadata != "" && !def.Virtual &&
			(t.Topic == "" || t.Destination != nil || def.Metadata != "timestamp" && def.Metadata != Headers) {
			b.Errorf(def.Name.Pos, "INSERT can write only the metadata timestamp and headers of a topic; add VIRTUAL")
		} else if def.Computed == nil && !def.Virtual {
			writable, names = append(writable, i), append(names, def.Name.Text)
			assigned[i] = Column{Value: b.place(s.Table.Pos, null()), fromKey: null()}
		}
	}
	targets := writable
	if s.Columns != nil {
		targets = nil
	}
	for _, name := range s.Columns {
		i := b.find("column", name, names)
		if i < 0 {
			return nil
		}
		if slices.Contains(targets, writable[i]) {
			b.Errorf(name.Pos, "%s is in the list twice; remove one", name.Text)
			return nil
		}
		targets = append(targets, writable[i])
	}
	if len(targets) != len(r.Columns) {
		b.Errorf(s.Table.Pos, "INSERT INTO %s takes %d columns, and the query has %d", t.Name, len(targets), len(r.Columns))
		return nil
	}
	for n, i := range targets {
		assigned[i] = r.Columns[n]
		if value, def := assigned[i].Value, t.columns[i]; !types.Assignable(value.Type, def.Type) && !value.has(hasError) {
			b.Errorf(value.Pos, "this is of type %s, and goes into the column %s of type %s; reorder the columns, or use CAST",
				value.Type, def.Name.Text, def.Type)
		}
	}
	return assigned
}
