package sqleval

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/row"
)

var rows = map[string]builder{
	"HOP_STARTS": typed(hopStarts), "UNNEST_ROWS": withNulls(unnestRows), "RANKED_ROWS": withNulls(rankedRows),
	"ROW_VERSION": withNulls(rowVersion), "VERSION_ROW": plain(versionRow), "ONLY_ROW": withNulls(onlyRow),
	"CUMULATE_ENDS": typed(cumulateEnds),
}

func onlyRow(v []row.Value) (row.Value, error) {
	if !v[1].IsNull() && v[1].Int() > 1 {
		return null, errors.New("a subquery that is used as a value has more than one row; use an aggregate, " +
			"or ORDER BY with LIMIT 1")
	}
	return v[0], nil
}

func hopStarts(e *expr.Expr) body {
	lastStart := windowStart(&expr.Expr{Type: types.Of(types.Timestamp), Args: e.Args})
	return func(v []row.Value) (row.Value, error) {
		last, err := lastStart(v[:3])
		if err != nil {
			return null, err
		}
		slide, size := v[1].Int(), v[3].Int()
		if size < slide || size/slide > function.MaxHops {
			return null, fmt.Errorf("the size must be 1 to %d times the slide", function.MaxHops)
		}
		var starts composer
		for n := (size - 1 - (millisOf(v[0], e.Args[0].Type) - last.Int())) / slide; n >= 0; n-- {
			starts.add("", row.OfInt(last.Int()-n*slide))
		}
		return starts.value()
	}
}

func cumulateEnds(e *expr.Expr) body {
	periodStart := windowStart(&expr.Expr{Type: types.Of(types.Timestamp), Args: e.Args})
	return func(v []row.Value) (row.Value, error) {
		start, err := periodStart(v[:3])
		if err != nil {
			return null, err
		}
		size, step := v[1].Int(), v[3].Int()
		if step <= 0 || size%step != 0 || size/step > function.MaxHops {
			return null, fmt.Errorf("the size must be 1 to %d whole steps", function.MaxHops)
		}
		var ends composer
		for n := (millisOf(v[0], e.Args[0].Type)-start.Int())/step + 1; n <= size/step; n++ {
			ends.add("", row.OfInt(start.Int()+n*step))
		}
		return ends.value()
	}
}

// numbered writes a list of objects that have common members, a position and an element.
type numbered struct {
	common, list composer
	count        int64
}

func newNumbered(pairs []row.Value) *numbered {
	n := &numbered{common: composer{isObject: true}}
	for pair := range slices.Chunk(pairs, 2) {
		n.common.add(string(pair[0].Text()), pair[1])
	}
	return n
}

func (n *numbered) add(position, element row.Value) error {
	object := n.common
	object.text = slices.Clip(object.text)
	object.add(expr.PositionField, position)
	object.add(expr.ElementField, element)
	v, err := object.value()
	n.list.add("", v)
	return errors.Join(err, n.list.err)
}

func (n *numbered) next(element row.Value) error {
	n.count++
	return n.add(row.OfInt(n.count), element)
}

// addAll adds the elements of an array, or the entries of an object as rows.
func (n *numbered) addAll(collection row.Value) error {
	return entries(collection, func(key, text []byte) error {
		element, err := row.FromJSON(text)
		if err == nil && collection.Text()[0] == '{' {
			element, err = namedRow([]row.Value{row.OfString("key"), row.OfText(key), row.OfString("value"), element})
		}
		if err != nil {
			return err
		}
		return n.next(element)
	})
}

func unnestRows(v []row.Value) (row.Value, error) {
	n := newNumbered(v[2:])
	err := n.addAll(v[0])
	if err == nil && n.count == 0 && v[1].Bool() {
		err = n.add(null, null)
	}
	if err != nil {
		return null, err
	}
	return n.list.value()
}

func rankedRows(v []row.Value) (row.Value, error) {
	n := newNumbered(nil)
	list, err := row.FromJSON(follow(v[0]))
	if list.Kind() == row.IsJSON {
		err = n.addAll(list)
	}
	if err != nil {
		return null, err
	}
	return n.list.value()
}

// versionSize is the length of the text before the row.
const versionSize = 33

func rowVersion(v []row.Value) (row.Value, error) {
	object, err := namedRow(v[2:])
	return row.OfText(fmt.Appendf(nil, "v%016x%016x%s", uint64(v[0].Int())^1<<63, uint64(v[1].Int())^1<<63,
		object.Text())), err
}

func versionRow(v []row.Value) (row.Value, error) {
	text := v[0].Text()
	return row.FromJSON(follow(row.OfText(text[min(versionSize, len(text)):])))
}
