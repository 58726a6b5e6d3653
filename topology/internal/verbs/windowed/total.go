package windowed

import (
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/row"
)

// SUM(DISTINCT x) over a hopping window cannot add the sums of its panes, because a value may be in
// several. distinct.go keeps the union of their values, and this file keeps the sum or the variance
// of that union up to date as values enter and leave it.

// total is that running result. Its accumulator is stored in the union's tree under totalKey. The
// trees of the panes store each number as the payload of its entry. The methods of a nil total do
// nothing.
type total struct {
	accumulators *accumulate.Accumulators
	// current is the accumulator between load and store. inResult is the accumulator for the window
	// whose result is being computed; see distinct.beginResult.
	current, inResult []byte
}

func newTotal(c accumulate.Column) (*total, error) {
	a, err := accumulate.New(accumulate.Fields{c.Field()})
	return &total{accumulators: a}, err
}

// appendPayload appends v in the form that addPayload reads.
func appendPayload(dst []byte, v row.Value) []byte {
	var fixed [row.FixedSize]byte
	v.PutFixed(fixed[:])
	return append(append(dst, fixed[:]...), v.Text()...)
}

// addPayload decodes the value in payload, and adds it to one field with weight 1, or retracts it
// with -1.
func addPayload(a *accumulate.Accumulators, acc []byte, column int, payload []byte, weight int64) ([]byte, error) {
	if len(payload) < row.FixedSize || row.TextSize(payload) != uint64(len(payload)-row.FixedSize) {
		return nil, errCorrupt
	}
	return a.AddOne(acc, column, row.Fixed(payload, payload[row.FixedSize:]), weight)
}

func (t *total) read(dst []byte, union *btree.Tree) ([]byte, error) {
	stored, found, err := union.Get([]byte{totalKey})
	if !found {
		stored = t.accumulators.Empty()
	}
	return append(dst, stored...), err
}

func (t *total) load(union *btree.Tree) (err error) {
	if t != nil {
		t.current, err = t.read(t.current[:0], union)
	}
	return err
}

func (t *total) beginResult(union *btree.Tree) (err error) {
	if t != nil {
		t.inResult, err = t.read(t.inResult[:0], union)
	}
	return err
}

func (t *total) add(payload []byte, weight int64) error {
	if t == nil {
		return nil
	}
	acc, err := addPayload(t.accumulators, t.current, 0, payload, weight)
	t.current = append(t.current[:0], acc...)
	return err
}

// store writes t.current into the union's tree. size is the number of values in the union. If it is
// 0, the accumulator is deleted instead.
func (t *total) store(union *btree.Tree, size int64) error {
	switch {
	case t == nil:
		return nil
	case size == 0:
		return union.Delete([]byte{totalKey})
	}
	return union.Put(btree.Entry{Key: []byte{totalKey}, Value: t.current})
}
