package sqleval

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/topology/row"
)

// An expression has one result, but a hopping window or an UNNEST gives several rows for one
// record. The SQL compiler therefore calls an internal function that returns a list, and a later
// step makes a row of each element. This file has those functions, and a few other internal ones
// that handle whole rows.

var rows = map[string]builder{
	"HOP_STARTS": typed(hopStarts), "UNNEST_ROWS": withNulls(unnestRows), "RANKED_ROWS": withNulls(rankedRows),
	"ROW_VERSION": withNulls(rowVersion), "VERSION_ROW": plain(versionRow), "ONLY_ROW": withNulls(onlyRow),
	"CUMULATE_ENDS": typed(cumulateEnds), keptMembersCall: typed(keptMembers),
}

// onlyRow is the result of a subquery that is used as a value. Its arguments are the value of one
// row, and the number of rows.
func onlyRow(v []row.Value) (row.Value, error) {
	if !v[1].IsNull() && v[1].Int() > 1 {
		return null, errors.New("a subquery that is used as a value has more than one row; use an aggregate, " +
			"or ORDER BY with LIMIT 1")
	}
	return v[0], nil
}

// hopStarts lists the start of each hopping window that contains a time, in ascending order. The
// arguments are the time, the slide, the offset and the size.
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
		// last is the start of the latest window that contains the time. n is the number of slides
		// by which a window starts before that, so the greatest n gives the earliest window.
		for n := (size - 1 - (millisOf(v[0], e.Args[0].Type) - last.Int())) / slide; n >= 0; n-- {
			starts.add("", row.OfInt(last.Int()-n*slide))
		}
		return starts.value()
	}
}

// cumulateEnds lists the end of each cumulating window that contains a time. The arguments are the
// time, the size of the longest window, the offset and the step. The windows of one period all
// start together, and each is one step longer than the one before.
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

// MaxUnnested limits the bytes of the rows that an UNNEST writes for one record.
const MaxUnnested = 64 << 20

var errUnnestedSize = errors.New("the rows of one UNNEST are larger than 64MiB, because each repeats the other " +
	"columns; compute what the query needs of a large column in a subquery before the UNNEST")

// numbered writes a JSON list with one object for each element of a collection. Each object has
// some members that are the same in all objects, then the position of the element, and then the
// element.
type numbered struct {
	// lead is the text of an object up to its position. list has a comma after each object.
	lead, list []byte
	count      int64
	err        error
}

// newNumbered starts a list. pairs has the alternating names and values of the common members.
func newNumbered(pairs []row.Value) *numbered {
	lead, err := appendAll(append(make([]byte, 0, 256), '{'), pairs, ":,")
	if len(pairs) > 0 {
		lead = append(lead, ',')
	}
	lead = append(lead, `"`+expr.PositionField+`":`...)
	return &numbered{lead: lead, list: append(make([]byte, 0, 4*len(lead)), '['), err: err}
}

func (n *numbered) add(position, element row.Value) (err error) {
	if len(n.list) > MaxUnnested {
		return errUnnestedSize
	}

	n.list, _ = position.AppendJSON(append(n.list, n.lead...)) // only a float can fail
	n.list, err = element.AppendJSON(append(n.list, `,"`+expr.ElementField+`":`...))
	n.list = append(n.list, "},"...)
	return cmp.Or(n.err, err)
}

// addAll adds an object for each element of collection, with positions from 1.
func (n *numbered) addAll(collection row.Value) error {
	return EachElement(collection, func(element row.Value) error {
		n.count++
		return n.add(row.OfInt(n.count), element)
	})
}

func (n *numbered) value() (row.Value, error) {
	return row.FromJSON(append(bytes.TrimSuffix(n.list, []byte(",")), ']'))
}

// EachElement visits the elements of an array, or the entries of an object as rows. Null has none.
func EachElement(collection row.Value, visit func(element row.Value) error) error {
	return entries(collection, func(key, text []byte) error {
		element, err := row.FromJSON(text)
		if err == nil && collection.Text()[0] == '{' {
			element, err = entryRow(row.OfText(key), element)
		}
		if err != nil {
			return err
		}
		return visit(element)
	})
}

// Elements visits the elements of one collection after another. It is faster than EachElement if
// the elements are rows that have the same fields in the same order. The zero value is ready for
// use. It belongs to one goroutine.
type Elements struct {
	// rows skips over the elements, and remembers their fields from one to the next.
	rows lazyjson.Finder
	// ends has the end of each element of a short array.
	ends [256]int
}

// Each visits the elements of an array, or the entries of an object as rows.
func (e *Elements) Each(collection row.Value, visit func(element row.Value) error) error {
	text, start := collection.Text(), len("[")
	ends := e.locate(text)
	if ends == nil {
		return EachElement(collection, visit)
	}

	for _, end := range ends {
		element, err := row.FromJSON(text[start:end])
		if err == nil {
			err = visit(element)
		}
		if err != nil {
			return err
		}
		start = end + len(",")
	}
	return nil
}

// locate returns the offset after each element of the array in text. It returns nil unless the
// array has from 1 to len(e.ends) elements, and no space between them.
func (e *Elements) locate(text []byte) (ends []int) {
	for n, at := 0, skipText(text, 0, "["); at >= 0 && n < len(e.ends); n++ {
		e.ends[n] = e.rows.Skip(text, at)
		if skipText(text, e.ends[n], "]") == len(text) {
			return e.ends[:n+1]
		}
		at = skipText(text, e.ends[n], ",")
	}
	return nil
}

// unnestRows lists an object for each element of a collection. The arguments are the collection,
// whether an empty one gives a row of nulls, and pairs of a name and a value that each object
// repeats.
func unnestRows(v []row.Value) (row.Value, error) {
	n := newNumbered(v[2:])
	err := n.addAll(v[0])
	if err == nil && n.count == 0 && v[1].Bool() {
		err = n.add(null, null)
	}
	if err != nil {
		return null, err
	}
	return n.value()
}

// rankedRows takes the JSON text of a list, and returns an object with the position and the element
// for each of its entries.
func rankedRows(v []row.Value) (row.Value, error) {
	n := newNumbered(nil)
	list, err := row.FromJSON(follow(v[0]))
	if list.Kind() == row.IsJSON {
		err = n.addAll(list)
	}
	if err != nil {
		return null, err
	}
	return n.value()
}

// versionSize is the length of the text before the row: "v" and two numbers of 16 hexadecimal
// digits.
const versionSize = 33

// rowVersion packs a row into a string that sorts by the first two arguments, which are integers: a
// time and an offset. The aggregate max over such strings thus picks the latest row. The other
// arguments are pairs of a name and a value. versionRow unpacks the row. Flipping the sign bit
// makes the digits of a negative integer sort before those of a positive one.
func rowVersion(v []row.Value) (row.Value, error) {
	object, err := namedRow(v[2:])
	return row.OfText(fmt.Appendf(nil, "v%016x%016x%s", uint64(v[0].Int())^1<<63, uint64(v[1].Int())^1<<63,
		object.Text())), err
}

func versionRow(v []row.Value) (row.Value, error) {
	text := v[0].Text()
	return row.FromJSON(follow(row.OfText(text[min(versionSize, len(text)):])))
}
