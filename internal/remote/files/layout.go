package files

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// An edit may change the columns or the directories of a file sink while its topic still has
// records from before. Those records may not fit the new definition. So the job stores each layout
// that it has used, and this file derives from it the ways in which an older record may be written.

// Layout is the part of a Target that depends on the fields of the records. Its fields mean the same
// as those of Target. It is a stored format.
type Layout struct {
	Path   string `json:"path"`
	Format string `json:"format"`
	// Known has the fields that the records are known to have, and Columns has the columns of the
	// files.
	Known       []StoredField `json:"known,omitempty"`
	Columns     []StoredField `json:"columns,omitempty"`
	Declared    bool          `json:"declared,omitempty"`
	PartitionBy []string      `json:"partition_by,omitempty"`
	Expressions []string      `json:"expressions,omitempty"`
	InPath      []string      `json:"in_path,omitempty"`
}

// StoredField is a schema.Field in a Layout.
type StoredField struct {
	Name      string        `json:"name,omitempty"`
	Kind      string        `json:"kind"`
	Precision int           `json:"precision,omitempty"`
	Scale     int           `json:"scale,omitempty"`
	Quotient  bool          `json:"quotient,omitempty"`
	Element   *StoredField  `json:"element,omitempty"`
	Fields    []StoredField `json:"fields,omitempty"`
}

var kindNames = []string{
	schema.Any: "any", schema.Bool: "bool", schema.Int: "int", schema.Float: "float", schema.Decimal: "decimal",
	schema.String: "string", schema.Bytes: "bytes", schema.UUID: "uuid", schema.Timestamp: "timestamp",
	schema.LocalTimestamp: "local_timestamp", schema.Date: "date", schema.Time: "time",
	schema.List: "list", schema.Map: "map", schema.Record: "record",
}

// KindName returns the name of a kind in messages and in a Layout.
func KindName(k schema.Kind) string { return kindNames[k] }

// Layout returns the layout of t.
func (t *Target) Layout() Layout {
	return Layout{
		Path: t.Path, Format: t.Format, Known: storeFields(t.Known), Columns: storeFields(t.Columns),
		Declared: t.Declared, PartitionBy: t.PartitionBy, Expressions: t.Expressions, InPath: t.InPath,
	}
}

// SetColumns sets Columns, and sets Fields to the columns that are not in the path. t.InPath must be
// set before.
func (t *Target) SetColumns(columns []schema.Field) {
	inPath := func(f schema.Field) bool { return slices.Contains(t.InPath, f.Name) }
	t.Columns = columns
	t.Fields = slices.DeleteFunc(slices.Clone(columns), inPath)
}

// Choices returns the targets for records that were produced under an earlier layout. The first
// target that fits a record writes it. t itself is always among them, so that a change of the sink
// can still unblock a refused record.
func (t *Target) Choices(earlier Layout) []*Target {
	choices := []*Target{t}
	oldColumns := *t
	oldColumns.Declared = earlier.Declared
	oldColumns.SetColumns(loadFields(earlier.Columns))
	// A Parquet column has a fixed type, which an old record may not fit. So the earlier columns, in
	// the current directories, are a second choice.
	if t.Format == Parquet && earlier.Format != CSV && len(oldColumns.Fields) > 0 {
		choices = append(choices, &oldColumns)
	}

	// The earlier layout is preferred only if its records go to the same place in the same format,
	// and the current layout lacks or has changed one of its fields. Otherwise t comes first.
	if earlier.Path != t.Path || earlier.Format != t.Format || t.Layout().covers(earlier) {
		return choices
	}

	// Write the records as the earlier sink would have: with its columns and its directories.
	old := oldColumns
	old.PartitionBy, old.InPath, old.NewPartitioner = earlier.PartitionBy, earlier.InPath, nil
	old.SetColumns(old.Columns)
	if len(old.PartitionBy) > 0 {
		var err error
		old.NewPartitioner, err = t.CompileLevels(old.PartitionBy, earlier.Expressions, loadFields(earlier.Known))
		// The earlier expressions no longer compile, as when they use a secret that has been
		// removed. Use the current directories then, and prefer oldColumns if it is a choice,
		// because the earlier columns hold all values of these records.
		if err != nil {
			slices.Reverse(choices)
			return choices
		}
	}
	return slices.Insert(choices, 0, &old)
}

// covers reports whether l has each known field of earlier with its type, and each of its columns.
func (l Layout) covers(earlier Layout) bool {
	for _, was := range earlier.Known {
		if !slices.ContainsFunc(l.Known, func(is StoredField) bool { return reflect.DeepEqual(is, was) }) {
			return false
		}
	}
	return hasColumns(l.Columns, earlier.Columns)
}

// hasColumns reports whether columns has a column for each name in earlier, also inside records. It
// does not compare types.
func hasColumns(columns, earlier []StoredField) bool {
	for _, was := range earlier {
		i := slices.IndexFunc(columns, func(is StoredField) bool { return is.Name == was.Name })
		if i < 0 || !hasColumns(columns[i].members(), was.members()) {
			return false
		}
	}
	return true
}

// members returns the fields of a record, or of the records in a list or a map.
func (f *StoredField) members() []StoredField {
	if f.Element != nil {
		return f.Element.members()
	}
	return f.Fields
}

func storeFields(fields []schema.Field) (stored []StoredField) {
	for _, f := range fields {
		stored = append(stored, storeField(f.Name, f.Type))
	}
	return stored
}

func storeField(name string, t *schema.Type) StoredField {
	if t == nil {
		t = &schema.Type{}
	}
	f := StoredField{
		Name: name, Kind: KindName(t.Kind), Precision: t.Precision, Scale: t.Scale, Quotient: t.Quotient,
		Fields: storeFields(t.Fields),
	}
	if t.Element != nil {
		f.Element = new(storeField("", t.Element))
	}
	return f
}

func loadFields(stored []StoredField) (fields []schema.Field) {
	for _, f := range stored {
		fields = append(fields, schema.Field{Name: f.Name, Type: f.load()})
	}
	return fields
}

func (f *StoredField) load() *schema.Type {
	t := &schema.Type{
		Kind:      schema.Kind(max(0, slices.Index(kindNames, f.Kind))), //nolint:gosec // there are few kinds
		Precision: f.Precision, Scale: f.Scale, Quotient: f.Quotient, Nullable: true, Fields: loadFields(f.Fields),
	}
	if f.Element != nil {
		t.Element = f.Element.load()
	}
	return t
}
