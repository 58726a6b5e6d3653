package top

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

func FuzzPackedList(f *testing.F) {
	values := keyed.Values{Format: "row", Columns: [][2]string{{"n", "int"}, {"price", "decimal"}, {"tags", "any"}}}
	state := &State{Input: values, Several: true}
	stored, err := state.NewPacker(false).pack([]byte(`{"n":7,"price":1.50,"tags":["a"]}`))
	if err != nil {
		f.Fatal(err)
	}
	rows := []candidate{{rank: []byte{1}, row: stored}, {rank: []byte{2}, origin: []byte("a"), row: stored}}
	f.Add((&packedList{rows: rows}).encode())
	f.Add((&packedList{rows: rows, slots: slotting{order: []int{2, 1}, changed: 5}}).encode())

	f.Fuzz(func(t *testing.T, entry []byte) {
		l, err := readPackedList(entry)
		if err != nil {
			return
		}
		again, err := readPackedList(l.encode())
		if err != nil || !reflect.DeepEqual(again.rows, l.rows) || again.slots.at(0) != l.slots.at(0) {
			t.Fatalf("%v reads back as %v: %v", l, again, err)
		}

		// A corrupt row must give an error, and no panic.
		_ = state.UnpackRows(2).Rows(verb.Entry{Key: []byte("[]"), Value: entry}, func(verb.Entry) error { return nil })
	})
}
