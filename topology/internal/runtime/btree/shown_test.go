package btree

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/topology/verb"
)

// shownLeaves returns the shown leaves of each tree, by the key of its root.
func shownLeaves(t *testing.T, table *memstate.Table) map[string][][]Entry {
	stored := func(_ string, visit func(verb.Entry) error) error {
		for _, k := range slices.SortedFunc(maps.Keys(table.Entries), memstate.Key.Compare) {
			if err := visit(verb.Entry{Key: []byte(k.Key), Value: table.Entries[k]}); err != nil {
				return err
			}
		}
		return nil
	}
	leaves := map[string][][]Entry{}
	err := Shown("")(stored, func(e verb.Entry) error {
		entries, err := Leaf(e.Value)
		leaves[string(e.Key)] = append(leaves[string(e.Key)], entries)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return leaves
}

func TestShownLeavesDependOnlyOnTheEntries(t *testing.T) {
	var entries []Entry
	for i := range 1500 { // the numbers of the nodes need two bytes
		entries = append(entries, Entry{fmt.Appendf(nil, "%04d", i), bytes.Repeat([]byte{byte(i)}, 124)})
	}
	key, want := []byte("é"), slices.Collect(slices.Chunk(entries, shownBytes/128))

	for _, names := range [][]string{{""}, {"", "\x00"}, {"\x00", "\x01"}, {"\x01\x80", "\x01\xff"}} {
		table := memstate.NewTable()
		for _, name := range names {
			tree := New(table).SelectKey(0, key, []byte(name))
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(entries)) {
				if err := tree.Put(entries[i]); err != nil {
					t.Fatal(err)
				}
			}
		}

		shown := shownLeaves(t, table)
		for _, name := range names {
			got := shown[string(verb.AppendKey(nil, key, []byte(name+"\x00")))]
			if !reflect.DeepEqual(got, want) {
				t.Errorf("the tree %q of %q is shown as %d leaves, want %d sorted ones", name, names, len(got), len(want))
			}
		}
	}
}
