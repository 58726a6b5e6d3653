package btree

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
)

// putOne stores e as Put does, but always by decoding its leaf.
func (t *Tree) putOne(e Entry) error { return t.putDecoded([]Entry{e}, scattered(e.Key, e.Value)) }

// splicing is a table with the optional method Splice, whose calls it counts.
type splicing struct {
	*memstate.Table
	calls int
}

func (s *splicing) Splice(group record.KeyGroup, key []byte, from, to int, insert []byte) error {
	s.calls++
	return s.Put(group, key, slices.Replace(s.Entries[memstate.Key{Group: group, Key: string(key)}], from, to, insert...))
}

func TestChangesInPlaceStoreTheSameBytesAsDecodedOnes(t *testing.T) {
	for seed := range testrun.Seeds(t, 8) {
		random, model := rand.New(rand.NewPCG(seed, 4)), map[string]string{}
		want, got := memstate.NewTable(), &splicing{Table: memstate.NewTable()}
		decoded, tree := New(want), New(got)
		if seed%2 == 1 {
			tree = New(got.Table)
		}
		sizes := [][2]int{{0, 40}, {123, 200}, {900, 10}, {0, 5000}}[seed/2%4]
		key := func(n int) []byte { return fmt.Appendf(nil, "%04d%s", n, strings.Repeat("x", sizes[0]+n%3)) }
		for step := range 800 {
			n := random.IntN(600)
			var err error
			if from, to := key(n), key(n+random.IntN(8)-1); random.IntN(5) > 0 {
				e := Entry{from, bytes.Repeat([]byte{byte(step)}, random.IntN(sizes[1]))}
				err, model[string(from)] = errors.Join(decoded.putOne(e), tree.Put(e)), string(e.Value)
			} else {
				if step%97 == 0 {
					to = nil
				} else if step%89 == 0 {
					from = nil
				}
				_, err = decoded.remove(0, root, from, to)
				err = errors.Join(err, tree.DeleteRange(from, to))
				maps.DeleteFunc(model, func(k, _ string) bool { return k >= string(from) && (to == nil || k < string(to)) })
			}
			if err != nil || !maps.EqualFunc(want.Entries, got.Entries, bytes.Equal) {
				t.Fatalf("seed %d: the nodes differ after step %d, error %v", seed, step, err)
			}
			if step%25 == 0 {
				compare(t, tree, model, string(key(n)))
			}
		}
		if seed%2 == 0 && got.calls < 100 {
			t.Errorf("seed %d: only %d changes were made in place", seed, got.calls)
		}
	}
}

// FuzzRoot checks that a scan finds the corruption of a leaf exactly if decoding does, and that no
// call panics.
func FuzzRoot(f *testing.F) {
	leaf := AppendLeaf(nil, []Entry{{[]byte("a"), make([]byte, 200)}, {[]byte("c"), []byte("d")}})
	for _, stored := range [][]byte{leaf, leaf[:len(leaf)-1], leaf[:3], {}, {innerNode, 1, 0, 1, 0}} {
		f.Add(stored, []byte("c"))
	}
	f.Fuzz(func(t *testing.T, stored, key []byte) {
		table := memstate.NewTable()
		table.Entries[memstate.Key{Key: "\x00"}] = stored
		tree := New(table)
		entries, _ := Leaf(stored)
		scanErr := tree.Scan(nil, func(Entry) (bool, error) { return true, nil })
		if errors.Is(scanErr, ErrCorrupt) != (entries == nil) {
			t.Fatalf("the node has %d entries, and the scan has the error %v", len(entries), scanErr)
		}
		_, _, err := tree.Get(key)
		err = errors.Join(err, tree.Update([][]byte{key}, func(int, []byte) ([]byte, error) { return key, nil }))
		err = errors.Join(err, tree.Put(Entry{Key: key}), tree.Delete(key))
		if err != nil && scanErr == nil {
			t.Fatal(err)
		}
	})
}

// Most entries have the same lengths, as IDs do.
func TestPlacesAndMovesAgreeWithDecodedNodes(t *testing.T) {
	random, model := rand.New(rand.NewPCG(1, 5)), map[string]string{}
	want, got := memstate.NewTable(), memstate.NewTable()
	decoded, tree := New(want).SelectKey(0, nil, []byte("a")), New(got).SelectKey(0, nil, []byte("a"))
	key := func(n int) []byte { return fmt.Appendf(nil, "customer-%04d%s", n, strings.Repeat("x", n%30/29)) }
	for step := range 4000 {
		var at Place
		e := Entry{key(random.IntN(min(step/20*step/20+1, 2000))), make([]byte, random.IntN(30)/29)}
		err := tree.Locate(&at, e.Key)
		if value, found := model[string(e.Key)]; found != (at.Value != nil) || value != string(at.Value) {
			t.Fatalf("%s has %q, want %q, %v", e.Key, at.Value, value, found)
		}

		if step%4 > 0 {
			err, model[string(e.Key)] = errors.Join(err, decoded.putOne(e), tree.PutAt(&at, e.Value)), string(e.Value)
		} else {
			_, removeErr := decoded.remove(0, root, e.Key, append(e.Key, 0))
			err = errors.Join(err, removeErr, tree.DeleteAt(&at))
			delete(model, string(e.Key))
		}
		if err != nil || !maps.EqualFunc(want.Entries, got.Entries, bytes.Equal) {
			t.Fatalf("the nodes differ after step %d, error %v", step, err)
		}
	}

	if first, err := tree.First(); err != nil || string(first.Key) != slices.Sorted(maps.Keys(model))[0] {
		t.Errorf("the first key is %s; error %v", first.Key, err)
	}

	var moved []Entry
	before := len(model)
	for n := 0; n < 2100; n += 3 {
		moved = append(moved, Entry{key(n), []byte("moved")})
		if _, found := model[string(key(n))]; !found {
			model[string(key(n))] = "moved"
		}
	}
	putErr := tree.SelectKey(0, nil, []byte("b")).Put(moved...)
	added, err := tree.Move(0, nil, []byte("b"), []byte("a"))
	if err := errors.Join(putErr, err); err != nil || added != len(model)-before {
		t.Fatalf("%d entries are added, want %d; error %v", added, len(model)-before, err)
	}
	compare(t, tree.SelectKey(0, nil, []byte("a")), model, "")
}
