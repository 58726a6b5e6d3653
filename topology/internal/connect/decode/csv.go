package decode

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// compileCSV returns nil unless the source has format: csv.
func compileCSV(r *schemas.Resolver, spec Spec) *csvtext.Decoder {
	// This comes first, because it also reports a csv section in a source with another format.
	dialect := csvtext.ParseDialect(r.Errorf, spec.Format, schemas.Get(spec.Args, csvtext.Name), csvtext.SourceProperty())
	if spec.Format != csvtext.Name {
		return nil
	}
	if len(spec.Columns) == 0 {
		r.Errorf(schemas.Get(spec.Args, "fields"),
			"is missing: format: csv needs the columns in order, as in {id: int, name: string}")
	}
	return csvtext.NewDecoder(dialect, spec.Columns)
}

// csvValue decodes the value of a record with format: csv. keep is false after an error, and for a
// header row that is skipped.
func (o *Operator) csvValue(b *record.Batch, r *record.Record) (value []byte, keep bool, err error) {
	// A decoder belongs to one goroutine, so each subtask copies that of the source.
	if o.csv == nil {
		o.csv = new(*o.source.csv)
	}
	value, err = o.csv.Decode(r.Value)
	return format.Copy(b, value), value != nil, err
}

// AppendDeclared appends a JSON value in the form that a source gives a field of the declared type
// t. A time is normalized, and a decimal with a precision is checked; see declared.go. Null and all
// other types are copied. Package filetable uses it for the rows of files.
func AppendDeclared(dst, value []byte, t *schema.Type) ([]byte, error) {
	if string(value) == "null" || !scalar.IsTime(t) && t.Precision == 0 {
		return append(dst, value...), nil
	}
	return appendDeclared(dst, value, t)
}
