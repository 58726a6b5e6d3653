package check

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Table is a checked CREATE TABLE.
type Table struct {
	connector.Table
	Name string
	Pos  syntax.Pos
	// File is the table's entry in Catalog.Files, a topic that is read like a file, or empty. With a
	// Generator or InMemory it is the name of the table.
	File string
	// InMemory is true if the table has only the rows that the script inserts; see Catalog.InMemory.
	InMemory bool
	// Origin is the position of CREATE TABLE, also after ALTER TABLE.
	Origin syntax.Pos
	// Inferred is true if the columns come from Catalog.Columns.
	Inferred bool
	// Fields are the columns in the value of a record.
	Fields []syntax.ColumnDef
	// Time computes the event time, and is nil without a watermark. Disorder is in milliseconds.
	Time     *Expr
	Disorder int64
	// LineKey computes the primary key of a line in a file, and is otherwise nil.
	LineKey *Expr
	// KeyType is the ROW type to which the source converts the keys, or empty.
	KeyType string
	// StoredMetadata lists the attributes of a record that the source copies into its row. A row that
	// changes must have the same values when it is taken back.
	StoredMetadata []string

	definition *syntax.CreateTable
	columns    []syntax.ColumnDef
	// key has the indexes of the columns in the key of a record.
	key []int
}

// Tombstone is the metadata that tells whether a record has no value.
const Tombstone = "tombstone"

// Deleted is the field that marks a line of a file as the deletion of its row.
const Deleted = "__weir_deleted"

// Headers is the metadata with the headers of a record.
const Headers = "headers"

const metadataNames = "topic, partition, offset, headers or timestamp"

var metadata = map[string]types.Kind{
	"topic": types.String, "partition": types.Int, "offset": types.BigInt, "timestamp": types.TimestampLTZ,
	Headers: types.Map,
}

// metadataType returns the type in which a column of the declared type gets metadata of a kind.
func metadataType(kind types.Kind, declared types.Type) types.Type {
	if kind == types.Map && declared.Holds(types.Bytes) {
		return types.Nest(kind, types.Member{Type: types.Of(types.Bytes)})
	}
	if kind == types.Map {
		return types.Nest(kind, types.Member{Type: types.Of(types.String)})
	}
	return types.Of(kind)
}

// TimeColumn returns the name after WATERMARK FOR, or "".
func (t *Table) TimeColumn() string { return t.definition.TimeColumn.Text }

// KeyNames returns the names of the columns in the key of a record.
func (t *Table) KeyNames() (names []string) {
	for _, i := range t.key {
		names = append(names, t.columns[i].Name.Text)
	}
	return names
}

// IsFilled reports whether a job copies the rows of the table to a topic in order to read them.
func (t *Table) IsFilled() bool { return t.Destination != nil && t.File == "" }

// onLines reports whether the records are the lines of a file, which have no keys.
func (t *Table) onLines() bool { return t.File != "" || t.Format == "" }

func (d *discovery) table(def *syntax.CreateTable) *Relation {
	earlier := len(d.Errors)
	t := &Table{
		Table: connector.Parse(def, d.Report), Name: def.Name.Text, Pos: def.Name.Pos,
		File: d.inputOf(def), definition: def, columns: def.Columns, Origin: def.Name.Pos,
	}
	d.standIn(t)
	if len(d.Errors) == earlier {
		d.infer(t, def)
	}
	if !d.admit(t.Pos, len(t.columns)) || len(d.Errors) > earlier {
		return nil
	}
	r := &Relation{Name: t.Name, Pos: t.Pos, Table: t, Facts: Facts{Updating: def.PrimaryKey != nil}}
	r.Updating = r.Updating || t.Format == connector.Debezium && !t.onLines()
	for _, column := range t.columns {
		if slices.ContainsFunc(r.Columns, func(other Column) bool { return other.Name == column.Name.Text }) {
			d.Errorf(column.Name.Pos, "the table has a column %s already; remove one", column.Name.Text)
		}
		r.Columns = append(r.Columns, Column{Name: column.Name.Text})
	}
	d.keyColumns(r, def.PrimaryKey)
	d.readColumns(r)
	if t.Destination == nil {
		t.checkRaw(d.Report)
		t.checkKeyFormat(d.Report)
	} else if len(d.Errors) == earlier {
		d.destinationColumns(t)
	}
	if !t.onLines() {
		t.deriveAvroSchemas(d.Report)
	}
	if t.KeyEncoding() != "" && !t.onLines() {
		t.KeyType = t.keyType()
	}
	if r.Updating {
		d.uniqueKey(r)
	}
	if def.Watermark != nil {
		d.watermark(r, def)
	}
	d.all = append(d.all, t)
	return r
}

// keyColumns sets Table.key.
func (d *discovery) keyColumns(r *Relation, names []syntax.Name) {
	t := r.Table
	switch changes := t.Upsert || t.Format == connector.Debezium; {
	case t.Upsert && names == nil, changes && len(t.KeyFields) > 0:
		d.Errorf(t.Pos, "upsert-kafka and debezium-json take their key from a PRIMARY KEY; declare one, without 'key.fields'")
	case !changes && names != nil && t.Format != "" && !t.IsFiles():
		d.Errorf(names[0].Pos, "a PRIMARY KEY needs 'connector' = 'upsert-kafka'; for the key of a stream, set 'key.fields'")
	}
	for _, field := range t.KeyFields {
		names = append(names, syntax.Name{Pos: t.Pos, Text: strings.TrimSpace(field)})
	}
	columns := namesOf(r.Columns)
	for _, name := range names {
		switch i := d.find("column", name, columns); {
		case i < 0:
		case t.columns[i].Computed != nil || t.columns[i].Metadata != "" || slices.Contains(t.key, i):
			d.Errorf(name.Pos,
				"%s cannot be in the key, which takes each column once, and no computed or METADATA column", name.Text)
		default:
			t.key = append(t.key, i)
		}
	}
}

// keyPart reads the column with an index from the key of a Kafka record.
func (t *Table) keyPart(i int) *Expr {
	// Debezium's keys are decoded, which replaces an object with one member by that member.
	if t.hasTextKey() || t.Format == connector.Debezium && len(t.key) == 1 {
		return newExpr(Part, "KEY", t.columns[i].Type)
	}
	return newExpr(Part, "KEY", t.columns[i].Type, stringLiteral(t.nameInKey(i)))
}

func (t *Table) onlyInKey(i int) bool { return t.ExceptKey && slices.Contains(t.key, i) }

func (d *discovery) readColumns(r *Relation) {
	t := r.Table
	var plain []Column
	for i, def := range t.columns {
		switch column := &r.Columns[i]; {
		case def.Computed != nil:
			continue
		case def.Metadata != "":
			column.read = d.metadata(def, r)
		case t.onlyInKey(i) && !t.onLines():
			column.read = t.keyPart(i)
		case t.Format == connector.Raw && !t.onLines():
			column.read, t.Fields = readRaw(d.binder, def), append(t.Fields, def)
		default:
			column.read, t.Fields = newExpr(Field, def.Name.Text, def.Type), append(t.Fields, def)
		}
		if def.Type.IsTimestamp() && def.Type.Precision > 3 {
			d.Warnf(def.Name.Pos, "%s keeps only three digits of a second; declare it with the precision (3)", def.Name.Text)
		}
		if def.NotNull && !slices.Contains(t.key, i) {
			d.Warnf(def.Name.Pos, "NOT NULL is not enforced; use WHERE %s IS NOT NULL", def.Name.Text)
		}
		plain = append(plain, r.Columns[i])
	}
	d.computeColumns(r, plain)
}

// computeColumns checks the computed columns of a table, which may read the plain ones.
func (d *discovery) computeColumns(r *Relation, plain []Column) {
	t := r.Table
	names := newScope(t.Name, plain)
	names.updating = r.Updating
	for i, def := range t.columns {
		switch e := def.Computed; {
		case e == nil:
		case r.Updating && e.Kind == syntax.Call && e.Text == "PROCTIME" && e.Args == nil:
			r.Columns[i].read, r.Columns[i].isProcTime = t.store("timestamp", procTime().Type), true
		default:
			r.Columns[i].read = d.storable(d.perRow(d.bind(names, def.Computed), "a computed column"))
		}
	}
}

func (d *discovery) metadata(def syntax.ColumnDef, r *Relation) *Expr {
	attribute := def.Metadata
	kind, known := metadata[attribute]
	if attribute == "value.source.timestamp" && r.Table.Format == connector.Debezium {
		attribute, kind, known = "change_time", types.TimestampLTZ, true
		if r.Table.onLines() { // the lines are rows, and no change events
			attribute = "timestamp"
		}
	}

	switch t := metadataType(kind, def.Type); {
	case !known:
		return d.refuse(def.Name.Pos, "the metadata "+def.Metadata, "use "+metadataNames)
	case !types.Castable(t, def.Type):
		return d.fail(def.Name.Pos, "the metadata %s is of type %s; declare the column so", def.Metadata, t)
	case attribute == "topic" && d.RenamesTopics && r.Table.File == "":
		name, _ := envref.Expand(r.Table.Topic) // reading the topic reports an unset variable
		return d.zone.cast(stringLiteral(name), def.Type)
	case r.Updating && t.Holds(types.Bytes):
		return r.Table.store("headers_base64", t)
	case r.Updating:
		return d.zone.cast(r.Table.store(attribute, t), def.Type)
	default:
		return d.zone.cast(newExpr(Part, "METADATA", t, stringLiteral(attribute)), def.Type)
	}
}

// MetadataField returns the field of a row that holds an entry of Table.StoredMetadata.
func MetadataField(attribute string) string { return "__weir_" + attribute }

// store adds an attribute to t.StoredMetadata, and returns the expression that reads it.
func (t *Table) store(attribute string, as types.Type) *Expr {
	if !slices.Contains(t.StoredMetadata, attribute) {
		t.StoredMetadata = append(t.StoredMetadata, attribute)
	}
	return newExpr(Field, MetadataField(attribute), as)
}

func (d *discovery) uniqueKey(r *Relation) {
	t := r.Table
	var parts []*Expr
	for n, i := range t.key {
		column := &r.Columns[i]
		column.fromKey = t.keyPart(i)
		if t.onLines() {
			column.fromKey = stored(column.read, Part, "KEY", intLiteral(n+1))
		}
		r.Key, parts = append(r.Key, *column), append(parts, column.read)
	}
	if t.definition.PrimaryKey == nil { // Debezium has put the primary key into the Kafka key
		key := newExpr(Part, "KEY", types.Of(types.String))
		r.Key = []Column{{Name: "unknown without a PRIMARY KEY", read: key, fromKey: key}}
	}
	r.loadable = true
	switch {
	case t.onLines():
		t.LineKey = d.apply(t.Pos, "ROW", parts...)
	case t.hasTextKey() && len(parts) == 1:
		r.keyForm = textKey
	case t.Format == connector.Debezium:
		r.keyForm = foreignKey
	case t.KeyPrefix != "": // the members lack the names of their columns
		r.keyForm, t.KeyType = foreignKey, t.keyType()
	default:
		r.keyForm, t.KeyType = objectKey, t.keyType()
	}
}

func (d *discovery) watermark(r *Relation, def *syntax.CreateTable) {
	i := d.find("column", def.TimeColumn, namesOf(r.Columns))
	e := d.bind(newScope(r.Name, r.Columns), def.Watermark)
	if i < 0 || e.has(hasError) {
		return
	}
	column, disorder := &r.Columns[i], int64(0)
	if e.column == "" && e.calls("-", "+") && len(e.Args) == 2 {
		if millis, ok := millisOf(e.Args[1]); ok {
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

	switch {
	case !column.read.Type.IsTimestamp():
		d.Errorf(def.TimeColumn.Pos, "%s is not a timestamp; add a column such as ts AS TO_TIMESTAMP_LTZ(%[1]s, 3)",
			column.Name)
	case e.column != column.Name:
		d.Errorf(def.Watermark.Pos, "expected a watermark such as %s - INTERVAL '5' SECOND", column.Name)
	case r.Updating:
		r.Table.Time, r.Table.Disorder, r.Timed, r.versioned, r.loadable = e, disorder, true, true, false
	default:
		r.Table.Time, r.Table.Disorder, r.Timed, column.timing = e, disorder, true, exactly(0)
	}
}

// millisOf returns the value of an interval literal, and reports whether e is one without months.
func millisOf(e *Expr) (int64, bool) {
	n, err := strconv.ParseInt(e.Name, 10, 64)
	return n, err == nil && e.Op == Literal && e.Type.Kind == types.Millis
}
