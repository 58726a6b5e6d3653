package scaffold

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/syntax"
)

// forms is a set of the ways in which the sampled values of a column are written. Converting a
// value to the column's SQL type loses its form. For example, a TIMESTAMP may come from a string with
// a T, from one with a space, or from a number. The generated job restores the form where it can
// (inSampledForm), and the script has a comment where it cannot (column.changes).
type forms uint8

const (
	timeWithT forms = 1 << iota
	timeWithSpace
	timeWithOffset
	timeAsNumber
	decimalAsText
	decimalAsNumber
	// readAsText is set if a STRING column has a value that is no JSON string.
	readAsText
	// unlistedMember is set if an object has a member that its ROW type lacks.
	unlistedMember
)

func (f forms) has(all forms) bool { return f&all == all }

func (s *seen) formsAs(t types.Type) (all forms) {
	for _, value := range s.values {
		all |= formsOf(value, t)
	}
	return all
}

// formsOf examines a valid JSON value that the type t can read.
func formsOf(value []byte, t types.Type) forms {
	switch isText := value[0] == '"'; {
	case value[0] == 'n':
	case t.IsNested():
		return formsOfParts(value, t)
	case t.IsTimestamp() && isText:
		return formsOfTime(value)
	case t.IsTimestamp():
		return timeAsNumber
	case t.Kind == types.Decimal && isText:
		return decimalAsText
	case t.Kind == types.Decimal:
		return decimalAsNumber
	case t.Kind == types.String && !isText:
		return readAsText
	}
	return 0
}

var endsWithOffset = regexp.MustCompile(`[+-]\d\d(:?\d\d)?"$`)

// formsOfTime returns the forms of a timestamp in a JSON string, which is given with its quotes.
func formsOfTime(text []byte) forms {
	found := timeWithT
	if bytes.IndexByte(text, ' ') == len(`"2026-01-31`) {
		found = timeWithSpace
	}
	if endsWithOffset.Match(text) {
		found |= timeWithOffset
	}
	return found
}

// formsOfParts returns the forms of the elements or members of a value whose type is an ARRAY, a
// MAP or a ROW.
func formsOfParts(value []byte, t types.Type) (all forms) {
	if t.Kind == types.Array {
		_ = lazyjson.Elements(value, func(element []byte) error { // the array is valid
			all |= formsOf(element, t.Element())
			return nil
		})
		return all
	}
	declared := t.Members()
	for name, part := range membersOf(value) {
		holds := func(m types.Member) bool { return t.Kind == types.Map || m.Name == name }
		if i := slices.IndexFunc(declared, holds); i >= 0 {
			all |= formsOf(part, declared[i].Type)
		} else {
			all |= unlistedMember
		}
	}
	return all
}

// changes describes the ways in which the type of c alters its values, and which no query can undo.
func (c column) changes() (list []string) {
	if c.forms.has(unlistedMember) {
		list = append(list, "lacks members whose names are rare or may be data")
	}
	if c.forms.has(readAsText) {
		list = append(list, "values that fit no other type become text")
	}
	if c.forms.has(decimalAsText) && !c.isOnlyDecimalText() {
		list = append(list, "amounts in quotes become numbers")
	}
	if c.forms.has(timeWithOffset) {
		list = append(list, "times are converted to UTC")
	}
	if c.forms.has(timeWithT | timeWithSpace) {
		list = append(list, "all times get one spelling")
	}
	return list
}

func (c column) isOnlyDecimalText() bool { return c.forms == decimalAsText && !c.Type.IsNested() }

// writesT reports whether the generated job, which copies the topic, writes a T between the date
// and the hour. One option decides that for all columns, so a column whose samples have a space
// must then be converted back.
func (t *Table) writesT() bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.forms.has(timeWithT) })
}

// inSampledForm returns the expression that writes c as the sample has it, or "" if c needs no
// conversion. The rows of a database are never converted, because their forms are only Debezium's
// encodings.
func (t *Table) inSampledForm(c column) string {
	switch name := syntax.QuoteName(c.Name); {
	case t.isOfDatabase():
	case c.forms.has(timeAsNumber):
		return "toMillis(" + name + ")"
	case c.isOnlyDecimalText():
		return "CAST(" + name + " AS STRING)"
	case c.forms.has(timeWithSpace) && !c.forms.has(timeWithT) && t.writesT():
		return "JSON_TIME(" + name + ", ' ')"
	}
	return ""
}
