package sqleval

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions of arrays. An array is held as JSON text, so most of them decode
// its elements, work on that list, and encode the result.

var arrayFunctions = map[string]builder{
	"ARRAY_APPEND":    withElement(func(list []row.Value, x row.Value) []row.Value { return append(list, x) }),
	"ARRAY_PREPEND":   withElement(func(list []row.Value, x row.Value) []row.Value { return slices.Insert(list, 0, x) }),
	"ARRAY_REMOVE":    withElement(without),
	"ARRAY_POSITION":  ofArray(elementPosition),
	"ARRAY_REVERSE":   ofArray(reverseArray),
	"ARRAY_SLICE":     ofArray(sliceArray),
	"ARRAY_SORT":      ofArray(sortArray),
	"ARRAY_MIN":       extreme(slices.MinFunc),
	"ARRAY_MAX":       extreme(slices.MaxFunc),
	"ARRAY_JOIN":      ofArray(joinArray),
	"ELEMENT":         ofArray(onlyElement),
	"ARRAY_CONCAT":    typed(concatArrays),
	"ARRAY_DISTINCT":  ofArray(func(list, _ []row.Value) (row.Value, error) { return array(distinct(list)) }),
	"ARRAY_UNION":     ofSets(func(a, b []row.Value) []row.Value { return append(a, b...) }),
	"ARRAY_INTERSECT": ofSets(func(a, b []row.Value) []row.Value { return byMembership(a, b, true) }),
	"ARRAY_EXCEPT":    ofSets(func(a, b []row.Value) []row.Value { return byMembership(a, b, false) }),
}

// elementsOf returns the values in an ARRAY or a MAP of type t. Equal values of one type have one
// representation, so == compares them.
func elementsOf(v row.Value, t types.Type) ([]row.Value, error) {
	var list []row.Value
	err := entries(v, func(_, text []byte) error {
		element, err := readMember(text, t.Element())
		list = append(list, element)
		return err
	})
	return list, err
}

// arrayBody computes a function from the elements of its first argument, and from all arguments.
type arrayBody func(list, args []row.Value) (row.Value, error)

// of turns b into an ordinary body for the call e: one that decodes the first argument and passes
// its elements to b. That body gives null if the array is null.
func (b arrayBody) of(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		list, err := elementsOf(v[0], e.Args[0].Type)
		if err != nil || v[0].IsNull() {
			return null, err
		}
		return b(list, v)
	}
}

func ofArray(b arrayBody) builder { return typed(b.of) }

// withElement builds a function that edits an array with a value, which may be null. It cannot use
// ofArray, whose functions give null as soon as any argument is null.
func withElement(edit func(list []row.Value, x row.Value) []row.Value) builder {
	b := arrayBody(func(list, v []row.Value) (row.Value, error) { return array(edit(list, v[1])) })
	return func(e *expr.Expr, args []Eval) (Eval, error) { return call(args, false, b.of(e)), nil }
}

// ofSets builds a function that combines two arrays, and removes duplicates.
func ofSets(combine func(a, b []row.Value) []row.Value) builder {
	return typed(func(e *expr.Expr) body {
		return arrayBody(func(first, v []row.Value) (row.Value, error) {
			second, err := elementsOf(v[1], e.Type)
			if err != nil {
				return null, err
			}
			return array(distinct(combine(first, second)))
		}).of(e)
	})
}

func distinct(list []row.Value) []row.Value {
	var kept []row.Value
	seen := map[row.Value]bool{}
	for _, element := range list {
		if !seen[element] {
			kept = append(kept, element)
		}
		seen[element] = true
	}
	return kept
}

// byMembership keeps the elements of list that are in others, or those that are not.
func byMembership(list, others []row.Value, wanted bool) []row.Value {
	isMember := map[row.Value]bool{}
	for _, element := range others {
		isMember[element] = true
	}
	return slices.DeleteFunc(list, func(element row.Value) bool { return isMember[element] != wanted })
}

func without(list []row.Value, x row.Value) []row.Value {
	return slices.DeleteFunc(list, func(element row.Value) bool { return element == x })
}

// concatArrays is ARRAY_CONCAT, which takes any number of arrays.
func concatArrays(e *expr.Expr) body {
	return func(arrays []row.Value) (row.Value, error) {
		var all composer
		for _, v := range arrays {
			list, err := elementsOf(v, e.Type)
			if err != nil {
				return null, err
			}
			for _, element := range list {
				all.add("", element)
			}
		}
		return all.value()
	}
}

// elementPosition is ARRAY_POSITION(array, value). It counts from 1, and gives 0 for an absent
// value.
func elementPosition(list, v []row.Value) (row.Value, error) {
	return row.OfInt(int64(slices.Index(list, v[1]) + 1)), nil
}

func reverseArray(list, _ []row.Value) (row.Value, error) {
	slices.Reverse(list)
	return array(list)
}

// sliceArray is ARRAY_SLICE(array, first [, last]). Positions count from 1, or from the end if they
// are negative. Both ends are included.
func sliceArray(list, v []row.Value) (row.Value, error) {
	size := int64(len(list))
	fromStart := func(position int64) int64 {
		if position < 0 {
			position += size + 1
		}
		return cmp.Or(position, 1) // Flink reads 0 as 1
	}

	first := max(fromStart(v[1].Int()), 1)
	last := min(fromStart(intOr(v, 2, size)), size)
	if first > last {
		return array(nil)
	}
	return array(list[first-1 : last])
}

// sortArray is ARRAY_SORT(array [, ascending [, nulls_first]]). By default, the order is ascending,
// and null counts as the smallest value.
func sortArray(list, v []row.Value) (row.Value, error) {
	ascending := len(v) < 2 || v[1].Bool()
	nullsFirst := ascending
	if len(v) > 2 {
		nullsFirst = v[2].Bool()
	}

	// Sort only the values that are not null. list keeps its length, so the difference between the
	// two lengths is the number of nulls.
	values := without(list, null)
	slices.SortFunc(values, order)
	if !ascending {
		slices.Reverse(values)
	}

	nulls := make([]row.Value, len(list)-len(values))
	if nullsFirst {
		return array(slices.Concat(nulls, values))
	}
	return array(slices.Concat(values, nulls))
}

// extreme builds ARRAY_MIN or ARRAY_MAX. Both ignore null elements, and give null if there is no
// other.
func extreme(pick func([]row.Value, func(a, b row.Value) int) row.Value) builder {
	return ofArray(func(list, _ []row.Value) (row.Value, error) {
		if values := without(list, null); len(values) > 0 {
			return pick(values, order), nil
		}
		return null, nil
	})
}

// joinArray is ARRAY_JOIN(array, separator [, text_for_null]). Without the third argument, null
// elements are left out.
func joinArray(list, v []row.Value) (row.Value, error) {
	for i := range list {
		if list[i].IsNull() && len(v) > 2 {
			list[i] = v[2]
		}
	}
	return join(v[1], list)
}

// onlyElement is ELEMENT(array). It gives null for an empty array.
func onlyElement(list, _ []row.Value) (row.Value, error) {
	switch len(list) {
	case 0:
		return null, nil
	case 1:
		return list[0], nil
	}
	return null, fmt.Errorf("the array of ELEMENT has %d elements; write a[1] for the first one", len(list))
}
