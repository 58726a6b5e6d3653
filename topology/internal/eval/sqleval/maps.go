package sqleval

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions of maps, and the internal functions that finish aggregates such
// as COLLECT and JSON_OBJECTAGG. map_keys.go describes how a MAP is held. A list called pairs has
// alternating keys and values.

var mapFunctions = map[string]builder{
	"MAP_KEYS":        perEntry(func(key, _ row.Value) (row.Value, error) { return key, nil }),
	"MAP_VALUES":      perEntry(func(_, value row.Value) (row.Value, error) { return value, nil }),
	"MAP_ENTRIES":     perEntry(entryRow),
	"MAP_UNION":       typed(uniteMaps),
	"MAP_FROM_ARRAYS": typed(mapFromArrays),
	"VALUE_COUNTS":    ofArray(valueCounts),
	"COUNTED_VALUES":  typed(countedValues),
	"JSON_MEMBERS":    ofArray(jsonMembers),
}

// appendPairs appends each key and value of a MAP of type t.
func appendPairs(pairs []row.Value, v row.Value, t types.Type) ([]row.Value, error) {
	err := entries(v, func(name, text []byte) error {
		key, err := keyOfName(bytes.Clone(name), t.Key())
		if err != nil {
			return err
		}
		value, err := readMember(text, t.Element())
		pairs = append(pairs, key, value)
		return err
	})
	return pairs, err
}

// perEntry builds a function that gives an array with one element for each entry of a map.
func perEntry(elementOf func(key, value row.Value) (row.Value, error)) builder {
	return typed(func(e *expr.Expr) body {
		return func(v []row.Value) (row.Value, error) {
			pairs, err := appendPairs(nil, v[0], e.Args[0].Type)
			list := composer{err: err}
			for pair := range slices.Chunk(pairs, 2) {
				element, err := elementOf(pair[0], pair[1])
				if err != nil {
					return null, err
				}
				list.add("", element)
			}
			return list.value()
		}
	})
}

// entryRow returns a ROW with the fields key and value.
func entryRow(key, value row.Value) (row.Value, error) {
	return namedRow([]row.Value{row.OfString("key"), key, row.OfString("value"), value})
}

// uniteMaps is MAP_UNION of any number of maps. For a key in several of them, the last one wins.
func uniteMaps(e *expr.Expr) body {
	return func(all []row.Value) (_ row.Value, err error) {
		var pairs []row.Value
		for _, v := range all {
			pairs, err = appendPairs(pairs, v, e.Type)
			if err != nil {
				return null, err
			}
		}
		return mapOf(pairs, e.Type.Key())
	}
}

// mapFromArrays is MAP_FROM_ARRAYS(keys, values). The two arrays must have the same length.
func mapFromArrays(e *expr.Expr) body {
	return arrayBody(func(keys, v []row.Value) (row.Value, error) {
		values, err := elementsOf(v[1], e.Args[1].Type)
		if err != nil {
			return null, err
		}
		if len(keys) != len(values) {
			return null, fmt.Errorf("MAP_FROM_ARRAYS has %d keys, but %d values", len(keys), len(values))
		}

		var pairs []row.Value
		for i, key := range keys {
			pairs = append(pairs, key, values[i])
		}
		return mapOf(pairs, e.Type.Key())
	}).of(e)
}

// valueCounts is VALUE_COUNTS(strings), a MAP from each string to the number of its occurrences. It
// ignores nulls.
func valueCounts(list, _ []row.Value) (row.Value, error) {
	counts := map[row.Value]int64{}
	for _, element := range without(list, null) {
		counts[element]++
	}

	var pairs []row.Value
	for element, count := range counts {
		pairs = append(pairs, element, row.OfInt(count))
	}
	return mapping(pairs)
}

// countedValues repeats each key of a MAP as often as its value says.
func countedValues(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		pairs, err := appendPairs(nil, v[0], e.Args[0].Type)
		list := composer{err: err}
		for pair := range slices.Chunk(pairs, 2) {
			for n := pair[1].Int(); n > 0 && list.err == nil; n-- {
				list.add("", pair[0])
			}
		}
		return list.value()
	}
}

// jsonMembers is JSON_MEMBERS(objects). It merges the texts of JSON objects into one, whose members
// are sorted by name. A name that occurs twice is an error.
func jsonMembers(objects, _ []row.Value) (row.Value, error) {
	members := map[string][]byte{}
	add := func(key, text []byte) error {
		if members[string(key)] != nil {
			return errors.New("a group has a key twice in JSON_OBJECTAGG; first group by that key in a subquery")
		}
		members[string(key)] = slices.Concat(lazyjson.AppendQuoted(nil, key), []byte(":"), text)
		return nil
	}
	for _, object := range objects {
		if err := lazyjson.Members(object.Text(), add); err != nil {
			return null, err
		}
	}

	var sorted [][]byte
	for _, key := range slices.Sorted(maps.Keys(members)) {
		sorted = append(sorted, members[key])
	}
	return limited(fmt.Appendf(nil, "{%s}", bytes.Join(sorted, []byte(","))))
}
