package lower

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/tabledef"
)

// Debezium encodes some values in a way that only their type explains, such as a date as a number
// of days. This file lists the declared types of a table in the source's option column_types, so
// that the source can convert them.

// columnTypes lets a source convert Debezium's values to the declared types of t. A table with a
// File needs no conversion, because its input is plain JSON without Debezium's encodings.
func (l *lowering) columnTypes(s section, t *tabledef.Table) {
	if !t.FromDebezium() || t.File != "" {
		return
	}
	// A local run gets the Avro values as JSON, so the source cannot see their schema. The setting
	// encoding.time: schema tells it that a schema has already turned all times into text.
	if t.AvroEvents && l.Local != nil {
		s.sub("encoding").setDefault("time", "schema")
	}

	for _, c := range slices.Concat(t.Fields, t.KeyColumns()) {
		w := columnTypeWriter{s.at(c.Name.Pos), c.TimeDigits}
		w.write(c.Name.Text, c.Type)
	}
	for _, c := range t.KeyColumns() {
		// Debezium writes an interval as microseconds. In the key of a change event, they are
		// converted only if the option encoding.time is set. A flattened event, which has only the
		// row, needs no warning, because the source always converts its key by column_types.
		if c.Type.IsInterval() && !t.Flattened && t.SourceKey("encoding.time") == "" {
			l.report.Warnf(c.Name.Pos, "in the key, the microseconds of %s are read as they are; "+
				"to convert them, set 'weir.encoding.time'", c.Name.Text)
		}
	}
}

// columnTypeWriter writes the entries of column_types for one column.
type columnTypeWriter struct {
	source section
	// timeDigits has the declared precision of each TIME within the column's type, in order, or -1
	// for a TIME without a precision. A ROW can have several. nextTime removes the first entry.
	timeDigits []int
}

var plainColumnTypes = map[types.Kind]string{
	types.Bytes: "bytes", types.Date: "date", types.Millis: "interval", types.Months: "months",
}

// write adds the entry for the value at path, or one for each field of a ROW. The elements of an
// ARRAY have the path of the array. It leaves out a MAP, because Debezium's maps have only strings.
func (w *columnTypeWriter) write(path string, t types.Type) {
	name := plainColumnTypes[t.Kind]
	switch {
	case t.Kind == types.Array:
		w.write(path, t.Element())
	case t.Kind == types.Struct:
		for _, m := range t.Members() {
			w.write(path+"."+m.Name, m.Type)
		}
	case t.Kind == types.Decimal:
		name = strings.ToLower(t.String())
	case t.IsNumber():
		name = "number"
	case t.IsTimestamp():
		name = fmt.Sprintf("timestamp(%d)", t.Precision)
	case t.Kind == types.Time:
		name = w.nextTime()
	}

	if name != "" {
		w.source.sub("column_types").setDefault(path, name)
	}
}

// nextTime returns the type of the column's next TIME, with the precision that the script declares
// for it, if any.
func (w *columnTypeWriter) nextTime() string {
	digits := -1
	if len(w.timeDigits) > 0 {
		digits, w.timeDigits = w.timeDigits[0], w.timeDigits[1:]
	}
	if digits < 0 {
		return "time"
	}
	return fmt.Sprintf("time(%d)", digits)
}
