package latest

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

func TestAnEditFindsThePlaceOfARowBesideAWideFinalRow(t *testing.T) {
	table := memstate.NewTable()
	s := rows{tree: btree.New(table), key: []byte("k")}
	row := placed{id: []byte("id"), origin: []byte("origin")}
	err := errors.Join(s.keepFinal(make([]byte, 2000), Version{}), s.add(row, []byte("row")))

	places := 0
	count := func(_, _ []byte) error {
		places++
		return nil
	}
	for key, value := range table.Entries {
		err = errors.Join(err, PlacesIn(verb.Entry{Table: Table, Key: []byte(key.Key), Value: value}, count))
	}
	if err != nil || places != 1 {
		t.Errorf("got %d places, %v; want one", places, err)
	}
}
