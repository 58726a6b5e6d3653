package query

import (
	"bytes"
	"regexp"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/row"
)

// The limits of the sample of a file.
const sampleRows, sampleBytes = 20_000, 8 << 20

// maxFound limits the inferred columns. It is above the most columns that a table may have, so that
// too many columns cause an error from the SQL checker, instead of being left out silently.
const maxFound = 2000

// columnName matches the names of the members that become columns.
var columnName = regexp.MustCompile(`^[^\pC\pZ]+( +[^\pC\pZ]+)*$`)

// sample infers columns from JSON objects, in the order in which their members first occur.
// columns, shapes and cells have an element for each column, and index has its position by name. A
// shape finds the type that holds all values of its column.
type sample struct {
	rows, size int
	columns    []syntax.ColumnDef
	shapes     []shape
	index      map[string]int
	// cells is used for CSV only, to find the numeric columns that have more than plain numbers. The
	// method result derives notation from it, which tells how the file writes its numbers.
	cells    []cells
	notation notation
}

func (s *sample) full() bool { return s.rows >= sampleRows || s.size >= sampleBytes }

// add notes the members of an object. With untyped, the object is a CSV row. Its members are all
// strings or null, so the text of a string decides its type.
func (s *sample) add(text []byte, untyped bool) {
	s.rows, s.size = s.rows+1, s.size+len(text)
	if object, err := lazyjson.Value(text); err == nil && object[0] == '{' {
		_ = lazyjson.Members(object, func(name, value []byte) error { // the object is valid
			if untyped {
				s.noteCell(name, value)
			} else {
				s.note(name, value)
			}
			return nil
		})
	}
}

func (s *sample) noteCell(name, value []byte) {
	s.note(name, typedCell(value))
	if i, known := s.index[string(name)]; known {
		s.cells[i].note(value)
	}
}

// typedCell returns a CSV cell without its quotes if it is a plain number or a boolean.
func typedCell(value []byte) []byte {
	switch text := cellText(value); {
	case isPlainNumber(text):
		return text
	case bytes.EqualFold(text, []byte("true")), bytes.EqualFold(text, []byte("false")):
		return bytes.ToLower(text)
	}
	return value
}

// note adds a JSON value to the column of that name, which it creates if needed. It ignores a name
// that cannot be a column, and new names beyond maxFound.
func (s *sample) note(name, value []byte) {
	i, known := s.index[string(name)]
	switch {
	case known:
	case len(s.columns) < maxFound && columnName.Match(name):
		i = len(s.columns)
		if i == 0 {
			s.index = map[string]int{}
		}
		s.index[string(name)], s.shapes = i, append(s.shapes, shape{})
		s.cells = append(s.cells, cells{})
		s.columns = append(s.columns, syntax.ColumnDef{Name: syntax.Name{Text: string(name)}})
	default:
		return
	}
	s.shapes[i].note(value, 0)
}

// result returns the columns with their types, and sets s.notation.
func (s *sample) result() []syntax.ColumnDef {
	s.notation = newNotation(s.cells)
	for i, c := range s.columns {
		s.columns[i].Type = s.notation.decide(c.Name.Text, &s.cells[i], s.shapes[i].result())
	}
	return s.columns
}

// kindOf returns the SQL kind of one JSON value. A string that holds a date or a time gets that
// kind.
func kindOf(value []byte) types.Kind {
	switch value[0] {
	case '{':
		return types.Struct
	case '[':
		return types.Array
	case '"':
		return kindOfText(value)
	}

	switch v, _ := row.FromJSON(value); v.Kind() { // an error shows when the query reads the value
	case row.Null:
		return types.Null
	case row.IsBool:
		return types.Boolean
	case row.IsInt:
		return types.BigInt
	case row.IsFloat:
		return types.Double
	}
	return types.String
}
