package top

import (
	"bytes"
	"sort"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// This file turns the list of a key, its best rows, into results. top.output chooses the form: the
// whole list as JSON, the positions that have changed, or one result for each row.

// The values of top.output.
const listOutput, changesOutput, rowsOutput = "list", "changes", "rows"

// The columns of the results. The last two are those of changesOutput.
const (
	ListColumn     = name
	PositionColumn = "position"
	ElementColumn  = "element"
)

// listing is a JSON list of rows, without its closing bracket.
type listing struct {
	text []byte
	// ends has the offset after each row.
	ends []int
	// keys has the keys of the rows in their tree, and keyEnds has the offset after each. They are
	// filled only if they are needed: to assign slots, to mark moves, or to read omitted rows.
	keys    []byte
	keyEnds []int
	slots   slotting
	// places has the place of each row, if the text of a row may be omitted; see omitted.go.
	places []int
}

func (l *listing) reset() {
	l.text, l.ends = l.text[:0], l.ends[:0]
	l.keys, l.keyEnds = l.keys[:0], l.keyEnds[:0]
	l.places = l.places[:0]
	l.slots.reset()
}

// cut keeps at most the first n rows.
func (l *listing) cut(n int) {
	l.ends, l.keyEnds = l.ends[:min(n, len(l.ends))], l.keyEnds[:min(n, len(l.keyEnds))]
}

func (l *listing) key(i int) []byte {
	if i == 0 {
		return l.keys[:l.keyEnds[0]]
	}
	return l.keys[l.keyEnds[i-1]:l.keyEnds[i]]
}

// has reports whether the row with a key in the tree is in the list.
func (l *listing) has(key []byte) bool {
	_, found := sort.Find(len(l.keyEnds), func(i int) int { return bytes.Compare(key, l.key(i)) })
	return found
}

// row returns the text of row i, or nil beyond the end.
func (l *listing) row(i int) []byte {
	switch {
	case i >= len(l.ends):
		return nil
	case i == 0:
		return l.text[1:l.ends[0]]
	}
	return l.text[l.ends[i-1]+1 : l.ends[i]]
}

// beginList starts the next result. The list so far becomes the previous one.
func (k *ranking) beginList() {
	k.list, k.previous = k.previous, k.list
	k.list.reset()
	k.restart()
}

// addToList appends a row to the next result, and reports whether the row belongs there. Ties can
// make a list exceed its bound on rows or bytes. The first row beyond that bound counts as
// belonging there, so that the overflow is noticed, but it is not appended. A list that is bounded
// by bytes (byBytes) may be too large for memory, so it omits the texts beyond listedBytes; see
// omitted.go.
func (k *ranking) addToList(key, text []byte) bool {
	if admitted := k.admits(key, text); !admitted || k.overflows() {
		return admitted
	}
	separator := byte(',')
	if len(k.list.ends) == 0 {
		separator = '['
	}
	k.list.text = append(k.list.text, separator)
	if !k.byBytes || len(k.list.text) < listedBytes {
		k.list.text = k.appendWithPlace(k.list.text, text, k.place)
	}
	if k.byBytes {
		k.list.places = append(k.list.places, k.place)
	}
	k.list.ends = append(k.list.ends, len(k.list.text))
	if k.keepsSlots || k.ctx.MarksMoves || k.byBytes {
		k.list.keys = append(k.list.keys, key...)
		k.list.keyEnds = append(k.list.keyEnds, len(k.list.keys))
	}
	return true
}

// appendWithPlace appends a row. With top.place_as, an object gets its place as the last field.
func (k *ranking) appendWithPlace(dst, text []byte, place int) []byte {
	if k.placeField == nil {
		return append(dst, text...)
	}
	members, isObject := bytes.CutSuffix(bytes.TrimSpace(text), []byte{'}'})
	dst = append(dst, members...)
	if !isObject {
		return dst
	}
	// members is just "{" for an empty object, which needs no comma.
	if len(bytes.TrimSpace(members)) > 1 {
		dst = append(dst, ',')
	}
	dst = append(append(dst, k.placeField...), ':')
	return append(strconv.AppendInt(dst, int64(place), 10), '}')
}

// result returns an output row whose last column is the list, which must not be empty. leading has
// the columns before it, such as the bounds of a window.
func (k *ranking) result(c *keyed.Call, leading ...row.Value) ([]byte, error) {
	k.list.text = append(k.list.text, ']')
	return k.encode(c, k.list.text, leading...)
}

// encode returns an output row with the columns in leading, followed by the JSON value text. That
// last column is null if text is nil.
func (k *ranking) encode(c *keyed.Call, text []byte, leading ...row.Value) (_ []byte, err error) {
	var last row.Value
	if text != nil {
		if last, err = row.FromJSON(text); err != nil {
			return nil, err
		}
	}
	k.columns = append(append(k.columns[:0], leading...), last)
	return k.ctx.Output.Append(c.Batch.Alloc(k.ctx.Output.FixedSize() + len(text))[:0], k.columns)
}

// publish emits the list that r has changed, a tombstone for an empty list, or the positions that
// differ from the previous list. If the list had to be cut, r also goes to on_error.
func (k *ranking) publish(c *keyed.Call, r *record.Record, emit func(value []byte)) error {
	if cause := k.overflow(); cause != nil {
		if err := k.ctx.Reject(r, cause); err != nil {
			return step.Fatal(err)
		}
	}
	switch {
	case k.asRows:
		return step.Fatal(k.publishRows(c, emit))
	case k.changes:
		return k.publishChanges(c, emit)
	case k.rows == 0:
		emit(nil)
		return nil
	}
	value, err := k.result(c)
	if err == nil {
		emit(value)
	}
	return err
}

// publishChanges emits a result for each position whose row differs from the previous list. The
// element is null if the position is no longer filled.
func (k *ranking) publishChanges(c *keyed.Call, emit func(value []byte)) error {
	for i := range max(len(k.list.ends), len(k.previous.ends)) {
		if text := k.list.row(i); !bytes.Equal(text, k.previous.row(i)) {
			value, err := k.encode(c, text, row.OfInt(int64(i+1)))
			if err != nil {
				return err
			}
			emit(value)
		}
	}
	return nil
}
