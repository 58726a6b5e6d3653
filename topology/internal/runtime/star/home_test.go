package star

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
)

// newTestHome returns the home of two left joins. The fact has one column, which is both keys.
func newTestHome() *Home {
	fact := []Column{{}}
	j := Join{Width: 1, Left: fact, Results: fact, Key: []int{0}}
	return NewHome(&Layout{Version: Version, Joins: []Join{j, j}}, nil)
}

// deliver gives h a record for a fact that has no entry, and counts the rows that it releases.
func deliver(h *Home, value []byte) (rows int, err error) {
	r := record.Record{Key: []byte("k"), Value: value, Source: -1}
	if err := h.Take(&r, nil, nil); err != nil {
		return 0, err
	}
	for b := new(record.Batch); ; rows++ {
		if _, ok, err := h.Next(b, &r); err != nil || !ok {
			h.Parts()
			return rows, err
		}
	}
}

var nullRow = make([]byte, rowlayout.FixedSize(1))

func TestHomeRefusesAnUpdateOfAFactThatItLacks(t *testing.T) {
	update := version{row: nullRow}
	if rows, err := deliver(newTestHome(), update.append(nil)); !errors.Is(err, errUnknownFact) {
		t.Errorf("home emits %d rows, and returns %v", rows, err)
	}
}

func TestHomeReusesOnlySmallWaits(t *testing.T) {
	for size, spare := range map[int]int{10: 1, 1 << 20: 0} {
		h := newTestHome()
		insert := version{asked: 0b11, row: append(nullRow[:len(nullRow):len(nullRow)], make([]byte, size)...)}
		records := [][]byte{insert.append(nil)}
		for join := range 2 {
			records = append(records, (&answer{join: join, question: nullRow}).append(nil))
		}
		for _, value := range records {
			if _, err := deliver(h, value); err != nil {
				t.Fatal(err)
			}
		}
		if len(h.waiting) > 0 || len(h.spare) != spare {
			t.Errorf("after a fact of %d bytes, %d wait and %d are spare", size, len(h.waiting), len(h.spare))
		}
	}
}
