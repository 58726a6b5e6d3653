package top

import (
	"bytes"
	"cmp"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
)

// A list with ties can be larger than the state cache. Its copy in memory, the listing, therefore
// omits the text of the rows beyond listedBytes. The few rows that a change emits are read from the
// tree again.
const listedBytes = 256 << 10

// omittedRows has what is needed to read such rows.
type omittedRows struct {
	// counted is true if the tree is that of a table, whose entries also have a number of equal
	// rows. retracted is then the row that has left the tree last, which the previous list may
	// still have.
	counted   bool
	retracted btree.Entry
	// before and after are scratch memory.
	before, after []byte
}

func (o *omittedRows) noteRetracted(key, text []byte) {
	o.retracted.Key = append(o.retracted.Key[:0], key...)
	o.retracted.Value = append(o.retracted.Value[:0], text...)
}

// rowsOfSlot returns the whole text of row i in the old listing (was), and of row j in the new one
// (is). A row beyond the end is nil.
//
// Only the listing of a list that is bounded by bytes (byBytes) omits texts. There, two rows with
// the same key in the tree are the same row, so rowsOfSlot saves the reads and returns nil for
// both, which means no change. The exception is a row whose place has changed, if the results
// include the place.
func (k *ranking) rowsOfSlot(was *listing, i int, is *listing, j int) (before, after []byte, err error) {
	before, after = was.row(i), is.row(j)
	if !k.byBytes {
		return before, after, nil
	}
	if before != nil && after != nil && bytes.Equal(was.key(i), is.key(j)) {
		if k.placeField == nil || was.places[i] == is.places[j] {
			return nil, nil, nil
		}
	}

	if before, err = k.wholeRow(was, i, &k.omitted.before); err != nil {
		return nil, nil, err
	}
	after, err = k.wholeRow(is, j, &k.omitted.after)
	return before, after, err
}

// wholeRow returns the text of row i, and reads it from the tree if the listing omits it. The tree
// of the list must be selected.
func (k *ranking) wholeRow(l *listing, i int, scratch *[]byte) ([]byte, error) {
	// nil means that there is no such row. An omitted text is empty, but not nil.
	if text := l.row(i); text == nil || len(text) > 0 {
		return text, nil
	}
	text, err := k.storedRow(l.key(i))
	if err != nil {
		return nil, err
	}
	*scratch = k.appendWithPlace((*scratch)[:0], text, l.places[i])
	return *scratch, nil
}

// storedRow returns the text of the row with a key in the selected tree. It also finds the row that
// has just been retracted from that tree.
func (k *ranking) storedRow(key []byte) ([]byte, error) {
	if bytes.Equal(key, k.omitted.retracted.Key) {
		return k.omitted.retracted.Value, nil
	}
	text, found, err := k.tree.Get(key)
	if err != nil || !found {
		return nil, cmp.Or(err, errCorrupt)
	}
	if k.omitted.counted {
		_, text, err = latest.ReadCounted(btree.Entry{Key: key, Value: text})
	}
	return text, err
}
