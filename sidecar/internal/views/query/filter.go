package query

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sidecar/internal/views/sortkey"
)

// maxConditions limits the parameters of a filter.
const maxConditions = 32

// Range is the set of byte strings, in lexicographic order, from From up to, but not including, To.
type Range struct{ From, To []byte }

// Prefixed returns the range of all byte strings that begin with prefix.
func Prefixed(prefix []byte) Range { return Range{prefix, sortkey.After(prefix)} }

func (r Range) has(key []byte) bool {
	return bytes.Compare(r.From, key) <= 0 && bytes.Compare(key, r.To) < 0
}

// intersect takes and returns disjoint ranges in ascending order.
func intersect(left, right []Range) (both []Range) {
	for _, a := range left {
		for _, b := range right {
			from := slices.MaxFunc([][]byte{a.From, b.From}, bytes.Compare)
			to := slices.MinFunc([][]byte{a.To, b.To}, bytes.Compare)
			if bytes.Compare(from, to) < 0 {
				both = append(both, Range{from, to})
			}
		}
	}
	return both
}

// condition has the encoded values that a column may have.
type condition struct {
	kind   viewdef.Kind
	ranges []Range
	// equality is true if each range has only the value From.
	equality bool
}

// Filter selects the rows that meet all of its conditions. One goroutine uses it at a time.
type Filter struct {
	schema *Schema
	// names, conditions and values have one element for each column. values and key are scratch memory.
	names      []string
	conditions []condition
	values     [][]byte
	key        []byte
}

// ParseFilter reads parameters such as customer=ann and total.gte=10. It uses only the first value
// of each parameter. A column that is not declared is an error, unless the view is open, which
// means that its rows may have further columns.
func (s *Schema) ParseFilter(parameters url.Values) (*Filter, error) {
	if len(parameters) > maxConditions {
		return nil, fmt.Errorf("the request has %d filters, and the limit is %d", len(parameters), maxConditions)
	}

	f := &Filter{schema: s}
	for _, parameter := range slices.Sorted(maps.Keys(parameters)) {
		name, operator := s.cutOperator(parameter)
		column, declared := s.column(name)
		if !declared && !s.View.Open {
			return nil, s.unknownColumn(name)
		}
		c, err := parseCondition(column, operator, parameters.Get(parameter))
		if err != nil {
			return nil, err
		}
		f.add(name, c)
	}
	f.values = make([][]byte, len(f.names))
	return f, nil
}

// cutOperator splits a parameter such as total.gte into a column and an operator, which is eq by
// default. A declared column whose own name ends in such a suffix is not split.
func (s *Schema) cutOperator(parameter string) (name, operator string) {
	if _, declared := s.column(parameter); declared {
		return parameter, "eq"
	}
	for _, operator := range []string{"eq", "gt", "gte", "lt", "lte", "prefix"} {
		if name, ok := strings.CutSuffix(parameter, "."+operator); ok {
			return name, operator
		}
	}
	return parameter, "eq"
}

// parseCondition returns the values of a column that pass an operator with the operand text. The
// result has a range for each meaning of text, in ascending order.
func parseCondition(column viewdef.Column, operator, text string) (condition, error) {
	c := condition{kind: sortkey.KindOf(column), equality: operator == "eq"}
	if operator == "prefix" {
		if column.Kind != viewdef.Text && column.Kind != viewdef.Any {
			return c, fmt.Errorf("column %s is no string, so it has no .prefix; use .gte and .lt", column.Name)
		}
		c.ranges = []Range{Prefixed(sortkey.TextPrefix(text))}
		return c, nil
	}

	meanings, err := parseText(column, text)
	slices.SortFunc(meanings, bytes.Compare)
	for _, key := range meanings {
		c.ranges = append(c.ranges, compared(operator, key))
	}
	return c, err
}

// compared returns the range of encoded values v for which "v operator key" is true. key is an
// encoded value too. The range stays within the type of key, so that total.lt=10 matches neither
// null nor a string.
func compared(operator string, key []byte) Range {
	equal, all := Prefixed(key), Prefixed(sortkey.TypePrefix(key))
	switch operator {
	case "gt":
		return Range{equal.To, all.To}
	case "gte":
		return Range{equal.From, all.To}
	case "lt":
		return Range{all.From, equal.From}
	case "lte":
		return Range{all.From, equal.To}
	}
	return equal
}

// add adds a condition on a column. It merges it with an earlier one on the same column.
func (f *Filter) add(name string, c condition) {
	if earlier := f.conditionOf(name); earlier != nil {
		earlier.ranges = intersect(earlier.ranges, c.ranges)
		earlier.equality = earlier.equality || c.equality
		return
	}
	f.names = append(f.names, name)
	f.conditions = append(f.conditions, c)
}

func (f *Filter) conditionOf(name string) *condition {
	if i := slices.Index(f.names, name); i >= 0 {
		return &f.conditions[i]
	}
	return nil
}

// Matches reports whether row is not nil and meets all conditions.
func (f *Filter) Matches(row []byte) bool {
	if row == nil || len(f.names) == 0 {
		return row != nil
	}

	_ = lazyjson.Fields(row, f.names, f.values) // rows come from a viewdef.Decoder, so they are valid JSON
	for i, c := range f.conditions {
		f.key = sortkey.Append(f.key[:0], c.kind, f.values[i])
		if !slices.ContainsFunc(c.ranges, func(r Range) bool { return r.has(f.key) }) {
			return false
		}
	}
	return true
}
