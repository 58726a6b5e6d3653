package decode

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/verb"
)

// Debezium encodes a column according to its type in the database and the connector's settings. For
// example, a timestamp may be a number of microseconds, and a decimal may be base64. JSON without a
// schema does not tell which. So a source can state the types in column_types, and the settings in
// encoding. This file reads those two keys, and has package dbcolumn convert each row to the forms
// that SQL reads.

func columnsProperty() verb.Property {
	return verb.Property{
		Name: "column_types", Form: verb.Map,
		Doc: "Type of each column in the database, so that Debezium's values get the form that SQL reads: " +
			dbcolumn.TypeNames + ". SQL sets it.",
	}
}

// precise is the decimal.handling.mode in which Debezium writes a decimal as base64.
const precise = "precise"

func encodingProperty() verb.Property {
	return verb.Property{
		Name: "encoding", Form: verb.Section, Doc: "Settings of the Debezium connector, for column_types.",
		Keys: []verb.Property{
			{
				Name: "time", Enum: dbcolumn.TimeModes(),
				Doc: "Its time.precision.mode. schema says that every record has a schema.",
			},
			{
				Name: "decimal", Enum: []string{precise, "string", "double"},
				Doc: "Its decimal.handling.mode. With precise, a string is base64 with the scale of its column.",
			},
			{Name: "binary", Enum: dbcolumn.BinaryModes(), Doc: "Its binary.handling.mode."},
		},
	}
}

// compileColumns reads column_types and encoding. It must run after compileEnvelope, which replaces
// s.unwrapping.
func (s *Source) compileColumns(r *schemas.Resolver, columns, encoding verb.Arg) {
	for _, a := range []verb.Arg{columns, encoding} {
		if a.Given() && s.Envelope == "" {
			r.Errorf(a, "has no effect without an envelope; "+
				"in SQL, use 'format' = 'debezium-json' or 'weir.envelope' = 'flattened'")
			return
		}
	}

	mode := func(name string) string { return r.Enum(schemas.Get(encoding, name), encodingProperty().Keys) }
	s.columns = dbcolumn.Options{
		Types: map[string]dbcolumn.Type{}, Encoding: dbcolumn.Encoding{Time: mode("time"), Binary: mode("binary")},
	}
	s.decimalMode = mode("decimal")
	for _, column := range columns.Items {
		t, err := dbcolumn.ParseType(column.Text)
		if err != nil {
			r.Errorf(schemas.Get(columns, column.Name), "%v", err)
		}
		s.columns.Types[column.Name] = t
		if t.Kind == dbcolumn.Decimal {
			s.addDecimal(column.Name, t.Digits)
		}
	}
}

// addDecimal tells the envelope that the column at path is a decimal. In the mode precise, the
// envelope decodes it from base64 with the given scale, unless the option decimals has set another.
func (s *Source) addDecimal(path string, scale int) {
	u := &s.unwrapping
	if _, given := u.Decimals[path]; s.decimalMode == precise && !given {
		u.Decimals[path] = scale
	}
	// Declared makes the envelope read the field as a decimal. Lenient makes it copy an invalid
	// value unchanged, so that an invalid part of an ARRAY or a ROW fails only where it is read.
	if !slices.Contains(u.Declared, path) {
		u.Declared = append(u.Declared, path)
		u.Lenient = append(u.Lenient, path)
	}
}

func (s *Source) isUnused(column string) bool {
	return s.unwrapping.Unused != nil && s.unwrapping.Unused(column)
}

// Conversions returns, by column, how the values of each column in column_types are converted. A
// decimal has an entry only in the mode precise, where it is base64. Each column that is bound to
// a Protobuf schema has an entry too, and so has each member for a branch of an Avro union. s may be
// nil.
func (s *Source) Conversions() map[string]dbcolumn.Conversion {
	if s == nil {
		return nil
	}

	all := s.branchForms()
	if bound := s.value.options.View.Columns; bound != nil && s.value.format == serde.Protobuf {
		for _, column := range bound.Fields {
			addProtobufForms(all, column.Name, column.Type)
		}
	}
	for column, t := range s.columns.Types {
		if t.Kind != dbcolumn.Decimal {
			all[column] = s.columns.Encoding.Conversion(t)
		} else if s.decimalMode == precise {
			all[column] = dbcolumn.InBase64(s.unwrapping.Decimals[column])
		}
	}
	return all
}

// OpenTimeUnits returns the columns in use for which a number of milliseconds is a record error, because
// the source lacks encoding.time. s may be nil.
func (s *Source) OpenTimeUnits() (columns []string) {
	if s == nil {
		return nil
	}
	for _, path := range slices.Sorted(maps.Keys(s.columns.Types)) {
		column, _, _ := strings.Cut(path, ".")
		if s.columns.Encoding.LeavesUnitOpen(s.columns.Types[path]) && !s.isUnused(column) {
			columns = append(columns, path)
		}
	}
	return columns
}

// keyConversions returns, by column, the name of the conversion that a column of the primary key
// needs. Columns that need none are absent.
func (s *Source) keyConversions() map[string]string {
	conversions := map[string]string{}
	columns := slices.Clone(s.primaryKey)
	for _, m := range s.DeclaredKey().Members() {
		columns = append(columns, m.Name)
	}
	for _, column := range columns {
		if name := s.columns.Encoding.InKey(s.columns.Types[column]); name != "" {
			conversions[column] = name
		}
	}
	return conversions
}

// describeKeyConversions lists the key columns that are converted, as ", COLUMN as CONVERSION".
// Source.KeyMeans adds the text to the description of the keys that checkpoints store, because a
// conversion changes the bytes of the key.
func (s *Source) describeKeyConversions() string {
	var text strings.Builder
	conversions := s.keyConversions()
	for _, column := range slices.Sorted(maps.Keys(conversions)) {
		text.WriteString(", " + column + " as " + conversions[column])
	}
	return text.String()
}

// formatSchema is the dbcolumn.Schema of a format such as Avro.
type formatSchema struct{}

func (formatSchema) HasSchema() bool      { return true }
func (formatSchema) HasTimes(string) bool { return true }

// addEnvelope sets o.envelope, which unwraps the rows, and o.columns and o.keyColumns, which
// convert their columns.
func (o *Operator) addEnvelope() (err error) {
	s, unwrapping, options := o.source, o.source.unwrapping, o.source.columns
	// Without encoding.decimal, a string such as "1234" may be digits or base64.
	if s.decimalMode == "" {
		unwrapping.Ambiguous = o.noteAmbiguous
	}
	if o.envelope, err = envelope.New(s.Envelope, unwrapping); err != nil {
		return err
	}
	if s.Envelope == envelope.Flattened {
		o.keyColumns = dbcolumn.NewConverter(options, o.envelope.KeySchema())
	}

	var described dbcolumn.Schema = o.envelope.ValueSchema()
	if s.value.format == serde.Avro {
		described = formatSchema{}
	}
	options.Unused, options.Lenient = s.unwrapping.Unused, s.unwrapping.Lenient
	options.FromMySQL = o.envelope.Event().FromMySQL
	o.columns = dbcolumn.NewConverter(options, described)
	return nil
}

// noteAmbiguous is called for a decimal whose string is valid both as digits and as base64. It
// remembers the field for a notice. It does not if both the field and its top-level column are
// unused, which means that they affect no result.
func (o *Operator) noteAmbiguous(path string) {
	if column, _, _ := strings.Cut(path, "."); !o.source.isUnused(column) || !o.source.isUnused(path) {
		o.ambiguous = path
	}
}

// countDoubt counts a record whose encoding had to be guessed, in the notice EncodingInDoubt. It
// calls text only if the notice keeps this record as its example.
func (o *Operator) countDoubt(r *record.Record, text func() string) {
	if o.notices.Count(notice.EncodingInDoubt) {
		example := notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text()}
		o.notices.Keep(notice.EncodingInDoubt, example)
	}
}

// convertColumns returns value, which is the JSON of r, in the forms of column_types. listed has
// the members of value, or is nil.
func (o *Operator) convertColumns(
	b *record.Batch, r *record.Record, value []byte, listed *lazyjson.Listing,
) ([]byte, error) {
	if o.ambiguous != "" {
		o.countDoubt(r, func() string { return o.ambiguous + ": digits are read as a number, and may also be base64" })
	}
	if o.columns == nil {
		return value, nil
	}

	converted, err := o.columns.Row(value, listed)
	// Doubt names a time column whose unit seems wrong. A record counts only once.
	if o.columns.Doubt.Column != "" && o.ambiguous == "" {
		o.countDoubt(r, o.columns.Doubt.String)
	}
	if converted == nil {
		return value, err
	}
	return format.Copy(b, converted), nil
}

// flattenedKey returns the key of a flattened event in the forms of column_types.
func (o *Operator) flattenedKey(key []byte) (_ []byte, err error) {
	o.decodedKey, err = o.envelope.Key(o.decodedKey[:0], key)
	if err != nil || o.keyColumns == nil {
		return o.decodedKey, err
	}

	converted, err := o.keyColumns.Row(o.decodedKey, nil)
	if converted == nil {
		return o.decodedKey, err
	}
	return converted, nil
}

// markUnchanged attaches a header to r that lists the columns which the current change event has
// left out. Debezium omits a large (TOAST) value that an update has not changed. The table then
// copies that value from its stored row. Without such a table (KeepsRows is false), no header is
// needed.
func (o *Operator) markUnchanged(b *record.Batch, r *record.Record) {
	if o.envelope == nil || !o.source.KeepsRows || len(o.envelope.Unchanged()) == 0 {
		return
	}

	var columns []rowkey.Unchanged
	for _, name := range o.envelope.Unchanged() {
		columns = append(columns, rowkey.Unchanged{Column: name, Needed: !o.source.isUnused(name)})
	}
	rowkey.AttachUnchanged(b, r, columns)
}
