package latest

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// keyHistory describes a key that gets a final row, then rows that go again, and then open rows.
type keyHistory struct{ finalBytes, gone, open int }

func TestAnEditReadsAnIndexOfSeveralLeaves(t *testing.T) {
	histories := map[string]keyHistory{
		"one leaf, alone":             {finalBytes: 2000},
		"one leaf, one row":           {finalBytes: 2000, open: 1},
		"wide, alone":                 {finalBytes: 5000},
		"wide, one row":               {finalBytes: 5000, open: 1},
		"once had many rows, alone":   {finalBytes: 10, gone: 200},
		"once had many rows, one row": {finalBytes: 10, gone: 200, open: 1},
		"many rows":                   {finalBytes: 10, open: 200},
		"too many to merge":           {finalBytes: 10, open: 2500},
	}
	table := memstate.NewTable()
	for key, h := range histories {
		if err := h.store(&rows{tree: btree.New(table), key: []byte(key)}); err != nil {
			t.Fatal(err)
		}
	}

	finals, places := readAsEdit(t, table)
	for key, h := range histories {
		if f := finals[key]; len(f.Stored) != h.finalBytes || f.Alone != (h.open == 0) {
			t.Errorf("%s: got a final row of %d bytes with Alone = %t", key, len(f.Stored), f.Alone)
		}
		if places[key] != h.open {
			t.Errorf("%s: got %d places, want %d", key, places[key], h.open)
		}
	}
}

func (h keyHistory) store(s *rows) error {
	errs := []error{s.keepFinal(make([]byte, h.finalBytes), Version{}), s.waitUntil(1)}
	add := func(count int) {
		for i := range count {
			id := []byte(strconv.Itoa(i))
			errs = append(errs, s.add(placed{id: id, origin: id}, []byte("row")))
		}
	}

	add(h.gone)
	for i := range h.gone {
		id := []byte(strconv.Itoa(i))
		_, err := s.remove(id, id)
		errs = append(errs, err)
	}
	add(h.open)
	return errors.Join(errs...)
}

// readAsEdit returns the final row and the number of places of each key.
func readAsEdit(t *testing.T, table *memstate.Table) (map[string]Final, map[string]int) {
	t.Helper()
	walk := func(_ string, visit func(verb.Entry) error) error {
		for _, k := range slices.SortedFunc(maps.Keys(table.Entries), memstate.Key.Compare) {
			if err := visit(verb.Entry{Table: Table, Key: []byte(k.Key), Value: table.Entries[k]}); err != nil {
				return err
			}
		}
		return nil
	}

	finals, places := map[string]Final{}, map[string]int{}
	count := func(name, _ []byte) error {
		key, _, _ := verb.SplitKey(name)
		places[string(key)]++
		return nil
	}
	read := func(e verb.Entry) error {
		f, found, err := FinalIn(e)
		if found {
			finals[string(f.Key)] = f
		}
		return errors.Join(err, PlacesIn(e, count))
	}
	if err := WalkMerged(walk, "step", read); err != nil {
		t.Fatal(err)
	}
	return finals, places
}
