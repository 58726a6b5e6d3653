package catalog

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Declare checks CREATE TABLE, and returns the relation through which queries read the table. It
// may return nil after an error.
func (d *Tables) Declare(def *syntax.CreateTable) *relation.Relation {
	earlier := len(d.Errors)
	t := &tabledef.Table{
		Table: connector.Parse(def, d.Report), Name: def.Name.Text, Pos: def.Name.Pos,
		File: d.inputOf(def), Definition: def, Columns: def.Columns, Origin: def.Name.Pos,
	}
	d.standIn(t)
	if len(d.Errors) == earlier {
		d.infer(t, def)
	}
	// Admit reports a script with too many tables or columns.
	if !d.Admit(t.Pos, len(t.Columns)) || len(d.Errors) > earlier {
		return nil
	}
	r := &relation.Relation{Name: t.Name, Pos: t.Pos, Table: t, Facts: relation.Facts{Updating: def.PrimaryKey != nil}}
	// Change events update rows even without a PRIMARY KEY. The lines of a file are plain rows.
	r.Updating = r.Updating || t.Format == connector.Debezium && !t.OnLines()
	for _, column := range t.Columns {
		if slices.ContainsFunc(r.Columns, func(other relation.Column) bool { return other.Name == column.Name.Text }) {
			d.Errorf(column.Name.Pos, "the table has a column %s already; remove one", column.Name.Text)
		}
		r.Columns = append(r.Columns, relation.Column{Name: column.Name.Text})
	}
	d.keyColumns(r, def.PrimaryKey)
	d.readColumns(r)
	if t.Destination == nil {
		t.CheckRaw(d.Report)
		t.CheckKeyFormat(d.Report)
	} else if len(d.Errors) == earlier {
		d.destinationColumns(t)
	}
	if t.IsAPI() {
		t.CheckAPIColumns(d.Report)
	}
	t.CheckVariants(d.Report)
	if !t.OnLines() {
		t.DeriveAvroSchemas(d.Report)
		t.CheckProtobufSchemas(t.Pos, d.Report)
	}
	if t.KeyEncoding() != "" && !t.OnLines() {
		t.KeyType = t.TypeOfKey()
	}
	if r.Updating {
		d.uniqueKey(r)
	}
	// This must follow uniqueKey, because a WATERMARK takes back the Loadable that uniqueKey has set.
	if def.Watermark != nil {
		d.watermark(r, def)
	}
	d.All = append(d.All, t)
	return r
}

// keyColumns finds the columns in the key of a record, and sets Table.KeyIndexes. They come from
// the PRIMARY KEY, which is in names, or from the option key.fields. It reports a key that does not
// fit the connector.
func (d *Tables) keyColumns(r *relation.Relation, names []syntax.Name) {
	t := r.Table
	switch changes := t.Upsert || t.Format == connector.Debezium; {
	case t.Upsert && names == nil, changes && len(t.KeyFields) > 0:
		d.Errorf(t.Pos, "upsert-kafka and debezium-json take their key from a PRIMARY KEY; declare one, without 'key.fields'")
	// Of the Kafka tables, only one with upserts or change events may have a PRIMARY KEY. That rule
	// does not apply to a table with an empty Format, as one without options has, to files or to an API.
	case !changes && names != nil && t.Format != "" && !t.IsFiles() && !t.IsAPI():
		d.Errorf(names[0].Pos, "a PRIMARY KEY needs 'connector' = 'upsert-kafka'; for the key of a stream, set 'key.fields'")
	}
	for _, field := range t.KeyFields {
		names = append(names, syntax.Name{Pos: t.Pos, Text: strings.TrimSpace(field)})
	}
	columns := relation.NamesOf(r.Columns)
	for _, name := range names {
		switch i := d.Find("column", name, columns); {
		case i < 0:
		case t.Columns[i].Computed != nil || t.Columns[i].Metadata != "" || slices.Contains(t.KeyIndexes, i):
			d.Errorf(name.Pos,
				"%s cannot be in the key, which takes each column once, and no computed or METADATA column", name.Text)
		default:
			t.KeyIndexes = append(t.KeyIndexes, i)
		}
	}
}

// readColumns gives each column of r the expression that reads it from the value, the key or the
// metadata of a record. It lists the columns of the value in Table.Fields.
func (d *Tables) readColumns(r *relation.Relation) {
	t := r.Table
	hasSink := d.isInserted(t) && t.Stream == ""
	var plain []relation.Column
	for i, def := range t.Columns {
		switch column := &r.Columns[i]; {
		case def.Computed != nil:
			continue
		case def.Metadata != "":
			column.Read = d.metadata(def, r)
		case t.OnlyInKey(i) && !t.OnLines():
			column.Read = t.KeyPart(i)
		case t.Format == connector.Raw && !t.OnLines():
			column.Read, t.Fields = tabledef.ReadRaw(d.Binder, def), append(t.Fields, def)
		default:
			column.Read, t.Fields = t.ReadField(def), append(t.Fields, def)
		}
		// A sink enforces NOT NULL, unless the script has chosen otherwise with OnNull. A schema that is
		// derived from the columns enforces it too, and would have another encoding without it.
		enforced := hasSink || d.Session.OnNull != "" || t.NeedsSchema() && !t.OnLines() && def.Metadata == ""
		if def.NotNull && !enforced && !slices.Contains(t.KeyIndexes, i) {
			d.Warnf(def.Name.Pos, "NOT NULL is not enforced; use WHERE %s IS NOT NULL", def.Name.Text)
		}
		plain = append(plain, r.Columns[i])
	}
	d.computeColumns(r, plain)
}

// computeColumns checks the computed columns of a table, which may read the plain ones.
func (d *Tables) computeColumns(r *relation.Relation, plain []relation.Column) {
	t := r.Table
	names := clause.NewScope(t.Name, plain)
	names.Updating = r.Updating
	for i, def := range t.Columns {
		switch e := def.Computed; {
		case e == nil:
		// When a row changes, its old version is retracted, and must then have the same values as
		// before. The current time would differ. So PROCTIME() of such a row is the timestamp of its
		// record, which the source copies into the row.
		case r.Updating && e.Kind == syntax.Call && e.Text == "PROCTIME" && e.Args == nil:
			r.Columns[i].Read, r.Columns[i].IsProcTime = t.Store("timestamp", expr.ProcTime().Type), true
		default:
			r.Columns[i].Read = d.Storable(d.PerRow(d.Bind(names, def.Computed), "a computed column"))
		}
	}
}

// metadata returns the expression that reads a METADATA column. If the rows of the table change,
// the source copies the attribute into the row (Store), because an old row must have the same
// values when it is retracted.
func (d *Tables) metadata(def syntax.ColumnDef, r *relation.Relation) *expr.Expr {
	attribute, kind, known := attributeOf(def.Metadata, r.Table)
	switch t := expr.MetadataType(kind, def.Type); {
	case r.Table.IsAPI(): // no query reads it, and CheckAPIColumns checks it
		return d.Zone.Cast(expr.Null(), def.Type)
	case !known:
		return d.Refuse(def.Name.Pos, "the metadata "+def.Metadata, "use "+metadataNames(r.Table))
	case !types.Castable(t, def.Type), t.IsNested() != def.Type.IsNested():
		return d.Fail(def.Name.Pos, "the metadata %s is of type %s; declare the column so", def.Metadata, t)
	case attribute == "":
		return d.Zone.Cast(expr.Null(), def.Type)
	// The record lacks the name of its topic, so the declared name stands in.
	case attribute == "topic" && d.RenamesTopics && r.Table.File == "":
		name, _ := envref.Expand(r.Table.Topic) // reading the topic reports an unset variable
		return d.Zone.Cast(expr.StringLiteral(name), def.Type)
	case r.Updating && attribute == expr.Headers && t.Holds(types.Bytes):
		return r.Table.Store("headers_base64", t)
	case r.Updating:
		return d.Zone.Cast(r.Table.Store(attribute, t), def.Type.Holding(t))
	// WATERMARK overwrites a record's timestamp with its event time, so the attribute "timestamp"
	// would give the event time. The column must have the original Kafka timestamp.
	case attribute == "timestamp" && d.hasOtherEventTime(r.Table):
		return d.Zone.Cast(expr.KafkaTimestamp(t), def.Type.Holding(t))
	default:
		return d.Zone.Cast(expr.New(expr.Part, "METADATA", t, expr.StringLiteral(attribute)), def.Type.Holding(t))
	}
}

// hasOtherEventTime reports whether the WATERMARK of a topic can replace the timestamps of its records
// by other times. The lines of a file and the results of an operator have no Kafka timestamps.
func (d *Tables) hasOtherEventTime(t *tabledef.Table) bool {
	def := t.Definition
	isTopic := !t.OnLines() && t.Destination == nil && t.Stream == "" || d.isBareTopic(def)
	if def.Watermark == nil || !isTopic {
		return false
	}

	// The times stay the same if WATERMARK names the Kafka timestamp itself. A column that is no
	// TIMESTAMP_LTZ has that timestamp shifted into the session's zone, if one is set.
	return !slices.ContainsFunc(t.Columns, func(c syntax.ColumnDef) bool {
		isShifted := d.Zone != "" && c.Type.Kind != types.TimestampLTZ
		return c.Metadata == "timestamp" && !isShifted && strings.EqualFold(c.Name.Text, def.TimeColumn.Text)
	})
}

// uniqueKey describes the key of a table whose rows change. It sets the parts of r.Key, the
// expression that reads each of them from a record's key (FromKey), and the form of that key. The
// lines of a file have no keys, so Table.LineKey computes one from the columns.
func (d *Tables) uniqueKey(r *relation.Relation) {
	t := r.Table
	var parts []*expr.Expr
	for n, i := range t.KeyIndexes {
		column := &r.Columns[i]
		column.FromKey = t.KeyPart(i)
		if t.OnLines() {
			column.FromKey = expr.Stored(column.Read, expr.Part, "KEY", expr.IntLiteral(n+1))
		}
		r.Key, parts = append(r.Key, *column), append(parts, column.Read)
	}
	if t.Definition.PrimaryKey == nil { // Debezium has put the primary key into the Kafka key
		key := expr.New(expr.Part, "KEY", types.Of(types.String))
		r.Key = []relation.Column{{Name: "unknown without a PRIMARY KEY", Read: key, FromKey: key}}
	}
	// A job can read this table to its end before the first lookup in it.
	r.Loadable = true
	// ForeignKey is no SQL foreign key. It marks a key whose fields may differ from the columns.
	switch {
	case t.OnLines():
		t.LineKey = d.Apply(t.Pos, "ROW", parts...)
	case t.HasTextKey() && len(parts) == 1:
		r.KeyForm = relation.TextKey
	case t.Format == connector.Debezium:
		r.KeyForm = relation.ForeignKey
	case t.KeyPrefix != "": // the key's fields are named without the prefix that the columns have
		r.KeyForm, t.KeyType = relation.ForeignKey, t.TypeOfKey()
	default:
		r.KeyForm, t.KeyType = relation.ObjectKey, t.TypeOfKey()
	}
}

// watermark checks a clause such as WATERMARK FOR ts AS ts - INTERVAL '5' SECOND, which makes ts
// the event time, with a disorder of 5 seconds. In a stream, Column.Timing then records that ts
// equals the event time. A table whose rows change becomes Versioned instead, so that a join can
// read it as of a time. It is then not Loadable: its rows wait for the watermark, so a job cannot
// load them all before the first lookup.
func (d *Tables) watermark(r *relation.Relation, def *syntax.CreateTable) {
	i := d.Find("column", def.TimeColumn, relation.NamesOf(r.Columns))
	e := d.Bind(clause.NewScope(r.Name, r.Columns), def.Watermark)
	if i < 0 || e.Has(expr.HasError) {
		return
	}
	column, disorder := &r.Columns[i], int64(0)
	if e.Column == "" && e.Calls("-", "+") && len(e.Args) == 2 {
		if millis, ok := expr.MillisOf(e.Args[1]); ok {
			if e.Name == "+" {
				millis = -millis
			}
			e, disorder = e.Args[0], millis
		}
	}
	if disorder < 0 {
		d.Warnf(def.Watermark.Pos, "this watermark would be ahead of its rows, so Weir uses %s itself; "+
			"to wait for rows that are out of order, subtract a positive INTERVAL", column.Name)
		disorder = 0
	}

	if column.Read.Type.Fine {
		d.Warnf(def.TimeColumn.Pos, "%s keeps its digits, but event time counts milliseconds, so the times of one "+
			"millisecond tie in a RANGE, in RANK without a limit, and in FOR SYSTEM_TIME AS OF", column.Name)
	}

	switch {
	case !column.Read.Type.IsTimestamp():
		d.Errorf(def.TimeColumn.Pos, "%s is not a timestamp; add a column such as ts AS TO_TIMESTAMP_LTZ(%[1]s, 3)",
			column.Name)
	case e.Column != column.Name:
		d.Errorf(def.Watermark.Pos, "expected a watermark such as %s - INTERVAL '5' SECOND", column.Name)
	case r.Updating:
		r.Table.Time, r.Table.Disorder, r.Timed, r.Versioned, r.Loadable = e, disorder, true, true, false
	default:
		r.Table.Time, r.Table.Disorder, r.Timed, column.Timing = e, disorder, true, eventtime.Exactly(0)
	}
}

// destinationColumns replaces each column name in t.Destination by the declared spelling of that
// column, and reports unknown names. readColumns must have filled t.Fields.
func (d *Tables) destinationColumns(t *tabledef.Table) {
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name.Text)
	}
	for _, list := range [][]syntax.Name{t.Destination.Columns, t.Destination.Partitions} {
		for n, name := range list {
			if i := d.Find("column", name, names); i >= 0 {
				list[n].Text = names[i]
			}
		}
	}
}
