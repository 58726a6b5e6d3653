package inserts

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Check checks the INSERT s, and returns the output that writes the rows of r to t. The caller has
// made sure that t takes changing rows if r has them. It returns nil after an error.
func Check(b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation) *relation.Output {
	earlier := len(b.Errors)
	checkTopicChoice(b, s.Table.Pos, t)
	r = enforceNotNull(b, s, t, r)
	if !r.Updating && t.KeyIndexes != nil {
		// An operator sets its new key before it computes its columns, but the columns of the query
		// may read the old key. So a separate operator after the query sets the key of t.
		r = b.SelectAll(r, "-keyed")
		b.Project(r, r.Query.Input.Columns)
	}
	assigned := assign(b, s, t, r)
	if len(b.Errors) > earlier || assigned == nil || !checkOnConflict(b, s.OnConflict, t, r, assigned) {
		return nil
	}

	var out *relation.Output
	if r.Updating && t.Upsert {
		out = insertChanges(b, s, t, r)
	} else {
		key := sinkKey(b, t, assigned, func(c relation.Column) *expr.Expr { return c.Value })
		out = write(b, s.Table.Pos, t, r, assigned, key)
	}
	if out != nil {
		out.KeepsRows, out.Update = KeepsRows(s, t, r), checkUpdate(b, s, t)
		requireValues(b, s, out, assigned)
	}
	return out
}

// write replaces the columns of r by the fields of t. Each value gets the type of its column, and
// the form that the table's format needs. key computes the key of the record.
func write(
	b *clause.Builder, at syntax.Pos, t *tabledef.Table, r *relation.Relation, assigned []relation.Column, key *expr.Expr,
) *relation.Output {
	r.Columns = nil
	var attributes []syntax.ColumnDef
	for i, def := range t.Columns {
		if assigned[i].Value != nil && !t.OnlyInKey(i) {
			value := toColumn(b, assigned[i].Value, def.Type, t.Format)
			switch {
			case t.RequestPart(def) != "":
			case def.Metadata == expr.Topic && assigned[i].Value.Type.Kind == types.Null:
				b.Errorf(at, "each row of %s needs a topic; give the column %s a value", t.Name, def.Name.Text)
			case def.Metadata != "":
				value = b.Zone.Cast(value, expr.MetadataType(expr.MetadataKinds[def.Metadata], def.Type))
				attributes = append(attributes, def)
			// The format raw writes this column as bytes. A table that stays in memory is never
			// encoded.
			case t.Format == connector.Raw && tabledef.RawType(def).Kind == types.Bytes && !t.InMemory:
				value = tabledef.WriteRaw(b.Binder, def, value)
			case def.Type.Holds(types.Variant) && formatWithoutVariant(t) != "":
				tabledef.RefuseVariant(b.Report, at, def, formatWithoutVariant(t))
			// All values get their JSON form, except those that an Avro schema derived from the
			// columns takes as they are.
			case t.Format != connector.Avro || t.NamesSchema() || !derivedSchemaTakes(def.Type):
				value = Written(b, t.ForSchemaText("schema", value), t.ISOValue)
			}
			r.Columns = append(r.Columns, relation.Column{Name: def.Name.Text, Field: t.WrittenField(def), Value: value})
		}
	}
	if len(r.Columns) == len(attributes) {
		b.Errorf(at, "%s has no column for the value of a record; add one, or remove 'value.fields-include'", t.Name)
	}
	if t.Upsert && !r.Updating {
		checkRepeatedHour(b.Binder, at, t, assigned)
	}
	return &relation.Output{Relation: r, Target: t, Key: key, Metadata: attributes}
}

// formatWithoutVariant names the format of t if that cannot hold a VARIANT, and otherwise returns "".
func formatWithoutVariant(t *tabledef.Table) string {
	switch {
	case t.Format == connector.Avro, t.AvroEvents:
		return "Avro"
	case t.Format == connector.Protobuf && !t.NamesSchema():
		return "a derived Protobuf schema"
	}
	return ""
}

// toColumn casts a value to the type of its column. A timestamp is held as a number of
// milliseconds, or as text if it has more digits (types.Type.Fine). A number normally stays a
// number, even if the column has more digits. For Avro it must become text then, because Avro would
// take the number to be in the unit of its schema, such as microseconds.
func toColumn(b *clause.Builder, value *expr.Expr, to types.Type, format string) *expr.Expr {
	if format != connector.Avro {
		to = to.Holding(value.Type)
	}
	return b.Zone.Cast(value, to)
}

// assign returns the column of r for each column of t, by position or by the list of columns in s.
// A column that this list leaves out gets NULL. A computed or VIRTUAL column is not written, and
// has no Value. The result is nil if the list or the number of columns is wrong.
func assign(b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation) []relation.Column {
	assigned := make([]relation.Column, len(t.Columns))
	var writable []int
	var names []string
	for i, def := range t.Columns {
		if def.Computed == nil && !def.Virtual && (def.Metadata == "" || checkWritable(b, t, def)) {
			writable, names = append(writable, i), append(names, def.Name.Text)
			assigned[i] = relation.Column{Value: b.Place(s.Table.Pos, expr.Null()), FromKey: expr.Null()}
		}
	}
	targets := writable
	if s.Columns != nil {
		targets = nil
	}
	for _, name := range s.Columns {
		i := b.Find("column", name, names)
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
		bind.WarnOfLostFraction(b.Binder, assigned[i].Value, t.Columns[i].Type)
		if value, def := assigned[i].Value, t.Columns[i]; !value.Fits(def.Type) && !value.Has(expr.HasError) {
			b.Errorf(value.Pos, "this is of type %s, and goes into the column %s of type %s; reorder the columns, or use CAST",
				value.Type, def.Name.Text, def.Type)
		}
	}
	return assigned
}

// Written returns e in the form that JSON has for its type. With iso, a timestamp has a T between
// its date and its time, and otherwise a space.
func Written(b *clause.Builder, e *expr.Expr, iso bool) *expr.Expr {
	switch {
	case e.Type.Written() == e.Type:
		return e
	case iso:
		return b.Apply(e.Pos, "JSON_TIME", e, expr.StringLiteral("T"))
	}
	return b.Apply(e.Pos, "JSON_TIME", e, expr.StringLiteral(" "))
}

// derivedSchemaTakes reports whether an Avro schema that Weir derives from the columns accepts values
// of type t without conversion to their JSON form. It accepts dates and times as Weir holds them:
// as days, as milliseconds or as RFC 3339 text. Only bytes must be converted, to base64.
func derivedSchemaTakes(t types.Type) bool { return !t.Holds(types.Bytes) }

// CheckTrial checks an INSERT of r into blackhole or print, which take changing rows with any key.
func CheckTrial(b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation) *relation.Output {
	r = enforceNotNull(b, s, t, r)
	assigned := assign(b, s, t, r)
	if action := s.OnConflict; action.Text != "" && action.Text != syntax.Deduplicate {
		b.Unsupported(action.Pos, "ON CONFLICT DO "+action.Text+" for the connector "+t.Trial, "remove the clause")
	}
	r.Columns = nil
	for i, column := range assigned {
		if def := t.Columns[i]; column.Value != nil {
			value := Written(b, b.Zone.Cast(column.Value, def.Type), false)
			r.Columns = append(r.Columns, relation.Column{Name: def.Name.Text, Field: def.Name.Text, Value: value})
		}
	}
	out := &relation.Output{Relation: r, Target: t}
	requireValues(b, s, out, assigned)
	return out
}
