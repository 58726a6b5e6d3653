package query

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/row"
)

// The job does not sort. For ORDER BY, it adds a last column to each row, with the list of the
// values to sort by. This file cuts that column off, and sorts the final rows by it.

// sortable is a row with the values of ORDER BY.
type sortable struct {
	object []byte
	values []row.Value
}

// cutValues splits a row into the values of ORDER BY and the object without them. by is the last
// column of the row, which has those values. The query's own sink has written that list, so errors
// of parsing it need no handling.
func cutValues(object []byte, by relation.Column) sortable {
	name := []byte(`,"` + by.Field + `":`)
	at := bytes.LastIndex(object, name)
	s := sortable{object: append(object[:at:at], '}')}
	_ = lazyjson.Elements(object[at+len(name):len(object)-1], func(text []byte) error {
		v, _ := row.FromJSON(text)
		switch kind := by.Value.Args[len(s.values)].Type.Kind; {
		case kind == types.Decimal:
			v, _ = v.As(row.Decimal)
		case kind == types.Double && v.Kind() == row.IsString:
			v, _ = row.ParseNamedFloat(v.Text())
		}
		s.values = append(s.values, v)
		return nil
	})
	return s
}

// sorted applies relation.Output.Order to the final rows.
func sorted(lines rows, by relation.Column, order *syntax.Order) rows {
	var all []sortable
	for _, object := range lines {
		all = append(all, cutValues(object, by))
	}
	sortRows(all, order)
	all = all[min(len(all), order.Offset):]
	return func(yield func(string, []byte) bool) {
		for _, s := range all[:min(len(all), order.Limit)] {
			if !yield("", s.object) {
				return
			}
		}
	}
}

func sortRows(all []sortable, order *syntax.Order) {
	slices.SortStableFunc(all, func(a, b sortable) (o int) {
		for i := 0; o == 0 && i < len(order.By); i++ {
			o = compareValues(a.values[i], b.values[i], order.By[i].Direction)
		}
		return o
	})
}

// compareValues compares two values of one ORDER BY expression. d.NullsFirst alone decides where
// nulls go, also in a descending order.
func compareValues(a, b row.Value, d syntax.Direction) int {
	switch {
	case a.IsNull() && b.IsNull():
		return 0
	case a.IsNull() || b.IsNull():
		if a.IsNull() == d.NullsFirst {
			return -1
		}
		return 1
	case d.Descending:
		a, b = b, a
	}
	if a.IsNumber() {
		return a.Order(b)
	}
	return cmp.Or(bytes.Compare(a.Text(), b.Text()), cmp.Compare(a.Int(), b.Int())) // strings or booleans
}
