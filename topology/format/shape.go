// Package format says what the bytes of a record's value mean, and turns one form into another at the sinks.
package format

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// Format is the form of a value in a topic, or between operators.
type Format uint8

// The formats. Raw is bytes of which nothing is known, String is UTF-8 text, Int64 is eight bytes,
// big endian, as Kafka's LongSerializer writes them. Row is only found between operators.
const (
	Raw Format = iota
	String
	Int64
	JSON
	Row
)

// String returns the name in a pipeline file.
func (f Format) String() string {
	if f == Row {
		return "row"
	}
	return f.Codec().Name()
}

// Names lists the formats that a topic may have.
func Names() (names []string) {
	for _, c := range codecs {
		if c != nil {
			names = append(names, c.Name())
		}
	}
	return names
}

// Parse returns the format of a topic called name.
func Parse(name string) (Format, bool) {
	for f, c := range codecs {
		if c != nil && c.Name() == name {
			return Format(f), true
		}
	}
	return Raw, false
}

// Shape is the static description of the records of a stream.
type Shape struct {
	Format Format
	// Fields are the columns of a row, or the members of JSON values whose type the source declares.
	Fields row.Schema
	// Objects describes the columns of a row that hold a JSON object or null, such as the sides of
	// a join: the members of each, by the name of the column or by a path below it. If a schema
	// here lists no members, they are unknown, and the object may have any.
	Objects map[string]row.Schema
	// Types has the static types, which tell more than Fields and Key: the precision of a decimal, or
	// that a string is a timestamp. It is for Weir's compiler, and checkpoints do not store it.
	Types scalar.Record
	// Key is the field name by which expressions can read the record's key, after a step has keyed
	// the stream by that field. Key.Name is empty if there is none. If the values are JSON, a
	// member of the value may have the same name, so an expression with that name could mean
	// either.
	Key row.Column
	// By lists the expressions that the records were last keyed by, one for each upstream path. It
	// is nil if all records have the key of their topic.
	By []string
	// Made is the lineage of the names that expressions can read, including "key" and "value". It
	// maps each name to the text of its formula in terms of source fields. A name that is absent
	// still has the value that it had in the source.
	Made map[string]string
	// Timed is true if the records have event times and watermarks.
	Timed bool
	// Table is true if the records are the changes of a table. Each value then holds the old and the
	// new row, and the other fields of the shape describe those rows.
	Table bool
	// Final is true if some records only declare that a row will not change again.
	Final bool
}

// KeyedBy names what the records are keyed by.
func (s *Shape) KeyedBy() string { return strings.Join(s.by(), " or ") }

func (s *Shape) by() []string {
	if s.By == nil {
		return []string{"key"}
	}
	return s.By
}

// EitherBy returns the value of By for a stream that has the records of both s and t.
func (s *Shape) EitherBy(t *Shape) []string {
	if slices.Equal(s.By, t.By) {
		return s.By
	}
	all := slices.Concat(s.by(), t.by())
	slices.Sort(all)
	return slices.Compact(all)
}

// String tells a person what the values are.
func (s *Shape) String() string {
	if s.Format != Row {
		return s.Format.String() + " values"
	}
	columns := make([]string, len(s.Fields.Columns))
	for i, c := range s.Fields.Columns {
		columns[i] = c.Name + " " + c.Type.String()
	}
	return "the fields " + strings.Join(columns, ", ")
}

// Same reports whether records of s can take the place of records of t. It compares all fields but
// Types and Final.
func (s *Shape) Same(t *Shape) bool {
	if !maps.EqualFunc(s.Objects, t.Objects, func(a, b row.Schema) bool { return slices.Equal(a.Columns, b.Columns) }) {
		return false
	}
	return s.Timed == t.Timed && s.Table == t.Table && s.Format == t.Format && s.Key == t.Key &&
		slices.Equal(s.By, t.By) && maps.Equal(s.Made, t.Made) && slices.Equal(s.Fields.Columns, t.Fields.Columns)
}
