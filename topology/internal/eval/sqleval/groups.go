package sqleval

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/topology/row"
)

// An aggregate such as LISTAGG(name ORDER BY age) runs in two steps. An operator collects a list
// with an item for each row of the group. Internal functions of this file then sort that list and
// join its values. Package bind writes the calls; see its file listagg.go.

var groups = map[string]builder{
	"SORTED_VALUES": typed(sortedValues), "JOINED_VALUES": plain(joinedValues), "ROW_COPIES": plain(rowCopies),
	"SORT_KEY": typed(sortKey), "REFUSE_NULL": plain(refuseNull), "SUMMED_VALUES": typed(summedValues),
}

// longList is a size in bytes. The operator that collects a list cuts it at 2 MiB
// (accumulate.ListBytes), and may cut it at function.MaxListed values. A list of up to longList
// bytes is safely below the first limit, so only the second one can have cut it.
const longList = 1 << 20

// sortedValues is SORTED_VALUES(items, count, directions). It sorts the collected items of a group,
// and keeps only their values. An item is a ROW with its value first and its sort terms last.
// directions has a letter for each term; see compareTerms. count is the number of items that the
// group should have, or 0 to skip the following check. The call fails if the list was cut at a
// limit, because the result would be incomplete.
func sortedValues(e *expr.Expr) body {
	members, directions := e.Args[0].Type.Element().Members(), e.Args[2].Name
	first := len(members) - len(directions)
	return func(v []row.Value) (row.Value, error) {
		items, err := readItems(v[0], members)
		if err != nil || items == nil {
			return null, err
		}
		mayBeCut := len(items) >= function.MaxListed || len(v[0].Text()) > longList
		if count := v[1].Int(); mayBeCut && count > int64(len(items)) {
			return null, fmt.Errorf("a group has %d values for a list such as LISTAGG, and only %d fit; "+
				"group by more columns, or keep the first rows with ROW_NUMBER (a list holds at most 2 MiB)",
				count, len(items))
		}

		slices.SortStableFunc(items, func(a, b []row.Value) int { return compareTerms(a[first:], b[first:], directions) })
		values := composer{text: make([]byte, 0, len(v[0].Text()))}
		for _, item := range items {
			values.add("", item[0])
		}
		return values.value()
	}
}

// readItems returns the fields of each ROW in list. All fields of a null ROW are null.
func readItems(list row.Value, members []types.Member) ([][]row.Value, error) {
	reader := newFieldReader(members)
	var values []row.Value
	err := entries(list, func(_, text []byte) error {
		return reader.visit(text, func(i int, text []byte) error {
			v, err := readMember(text, members[i].Type)
			values = append(values, v)
			return err
		})
	})
	if err != nil || values == nil {
		return nil, err
	}

	items := make([][]row.Value, 0, len(values)/len(members))
	return slices.AppendSeq(items, slices.Chunk(values, len(members))), nil
}

// readMember reads a part of a nested value as type t. A nested part already has the text of its
// type.
func readMember(text []byte, t types.Type) (row.Value, error) {
	if t.IsNested() {
		return row.FromJSON(text)
	}
	return parse(text, t)
}

// compareTerms compares the ORDER BY terms of two items. directions has a letter for each term: a
// for ascending and d for descending, in upper case if nulls come first.
func compareTerms(a, b []row.Value, directions string) int {
	for i, direction := range []byte(directions) {
		var result int
		switch nullsFirst := direction == 'A' || direction == 'D'; {
		case a[i].IsNull() && b[i].IsNull():
		case a[i].IsNull() || b[i].IsNull():
			result = 1
			if a[i].IsNull() == nullsFirst {
				result = -1
			}
		case direction == 'd' || direction == 'D':
			result = order(b[i], a[i])
		default:
			result = order(a[i], b[i])
		}
		if result != 0 {
			return result
		}
	}
	return 0
}

var errJoinedSize = errors.New("the result of LISTAGG is larger than 16MiB; use a shorter separator")

// joinedValues is JOINED_VALUES(strings, separator), the last step of LISTAGG.
func joinedValues(v []row.Value) (row.Value, error) {
	var separator []byte
	joined := make([]byte, 0, len(v[0].Text()))
	err := entries(v[0], func(_, text []byte) error {
		element, err := row.FromJSON(text)
		joined, separator = append(append(joined, separator...), element.Text()...), v[1].Text()
		if len(joined) > maxNested {
			return errJoinedSize
		}
		return err
	})
	return row.OfText(joined), err
}

// rowCopies returns the array of the numbers from 1 to its argument. An UNNEST of it repeats a row
// that often, as EXCEPT ALL and INTERSECT ALL need for equal rows.
func rowCopies(v []row.Value) (row.Value, error) {
	if v[0].Int() > function.MaxCopies {
		return null, fmt.Errorf("the result has %d equal rows, and the limit is %d; remove ALL, or count them with GROUP BY",
			v[0].Int(), function.MaxCopies)
	}
	var numbers composer
	for i := range v[0].Int() {
		numbers.add("", row.OfInt(i+1))
	}
	return numbers.value()
}
