package query

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sql/syntax"
)

// A nested value with more levels or more parts stays JSON text.
const maxShapeDepth, maxShapeParts = 8, 200

// shape finds the type that holds all sampled values of a column, or of a part of one.
type shape struct {
	name string
	// kind is Invalid until a value other than null is noted.
	kind    types.Kind
	numbers digits
	// parts has the fields of a ROW, or the element of an ARRAY.
	parts []*shape
	// size counts the parts at all levels.
	size int
}

// note widens the shape so that it also holds a valid JSON value. Integers mixed with fractions
// become Double, and any other mix becomes String, which holds every value. depth is 0 for a
// column, and grows by one for each level of nesting.
func (s *shape) note(value []byte, depth int) {
	if s.kind == types.String {
		return
	}

	switch kind := kindOf(value); {
	case kind == types.Null:
		return
	case s.kind == types.Invalid, s.kind == kind:
		s.kind = kind
	case types.Of(kind).IsNumber() && types.Of(s.kind).IsNumber():
		s.kind = types.Double
	default:
		s.kind = types.String
	}

	switch s.kind {
	case types.Array:
		_ = lazyjson.Elements(value, func(element []byte) error { // the value is valid
			s.notePart([]byte("element"), element, depth)
			return nil
		})
	case types.Struct:
		_ = lazyjson.Members(value, func(name, member []byte) error { // the value is valid
			s.notePart(name, member, depth)
			return nil
		})
	default:
		s.numbers.note(value)
	}
}

// notePart adds a member of a sampled value to the shape. The whole shape falls back to STRING if
// it gets too deep or too large, or if the member's name cannot be a column.
func (s *shape) notePart(name, value []byte, depth int) {
	i := slices.IndexFunc(s.parts, func(part *shape) bool { return part.name == string(name) })
	if i < 0 && (depth == maxShapeDepth || !columnName.Match(name)) || s.size > maxShapeParts {
		*s = shape{name: s.name, kind: types.String}
	}
	if s.kind == types.String {
		return
	}

	if i < 0 {
		i = len(s.parts)
		s.parts = append(s.parts, &shape{name: string(name)})
		s.size++
	}
	before := s.parts[i].size
	s.parts[i].note(value, depth+1)
	s.size += s.parts[i].size - before
}

// result returns the inferred type. It uses STRING where the sample has shown no type: for only
// nulls, for only empty objects, and for the elements of arrays that were all empty.
func (s *shape) result() types.Type {
	var members []types.Member
	for _, part := range s.parts {
		members = append(members, types.Member{Name: part.name, Type: part.result()})
	}

	switch {
	case s.kind == types.Invalid, s.kind == types.Struct && members == nil:
		return types.Of(types.String)
	case s.kind == types.Double:
		return s.numbers.mixedType()
	case s.kind == types.Array && members == nil:
		return types.ArrayOf(types.Of(types.String))
	case s.kind == types.Array:
		return types.ArrayOf(members[0].Type)
	case s.kind == types.Struct:
		return types.Nest(types.Struct, members...)
	}
	return types.Of(s.kind)
}

var startsWithDate = regexp.MustCompile(`^"\d{4}-\d\d-\d\d`)

// kindOfText returns the kind of a JSON string. A time that would lose digits stays a string.
func kindOfText(value []byte) types.Kind {
	if !startsWithDate.Match(value) {
		return types.String
	}

	text := string(cellText(value))
	switch at, hasOffset, ok := timetext.Parse(text); {
	case !ok, at.Nanosecond()%int(time.Millisecond) != 0:
		return types.String
	case hasOffset:
		return types.TimestampLTZ
	case len(text) == len(time.DateOnly):
		return types.Date
	}
	return types.Timestamp
}

// sampled returns the columns of a sample for a table. A time or a nested value becomes STRING if
// in.asText selects it. So does timeColumn, the table's event time, to which the checker gives its
// type. The other times and nested values are also added to in.parsed.
func (in *inputs) sampled(columns []syntax.ColumnDef, timeColumn string) []syntax.ColumnDef {
	columns = slices.Clone(columns)
	for i, c := range columns {
		if !c.Type.IsNested() && !c.Type.IsTime() {
			continue
		}

		isEventTime := strings.EqualFold(c.Name.Text, timeColumn)
		if !isEventTime {
			in.parsed = append(in.parsed, c)
		}
		if isEventTime || in.asText(c) {
			columns[i].Type = types.Of(types.String)
		}
	}
	return columns
}
