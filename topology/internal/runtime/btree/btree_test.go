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

	"github.com/weirstream/weir/internal/tool/memstate"
)

func TestTreeAgreesWithASortedMap(t *testing.T) {
	for seed := range uint64(15) {
		random := rand.New(rand.NewPCG(seed, 1))
		table, model := memstate.NewTable(), map[string]string{}
		tree := New(table).SelectKey(3, []byte("k"), []byte{1})
		padding := strings.Repeat("x", []int{0, 300, 5000}[seed%3]) // long keys make the tree deep
		key := func() string { return fmt.Sprintf("%04d%s", random.IntN(1500), padding) }
		for step := range 300 {
			var err error
			switch random.IntN(10) {
			case 0:
				from, to := key(), key()
				to = min(to, from[:2]+"99")
				err = tree.DeleteRange([]byte(from), []byte(to))
				maps.DeleteFunc(model, func(k, _ string) bool { return from <= k && k < to })
			case 1:
				k := key()
				err = tree.Delete([]byte(k))
				delete(model, k)
			case 2:
				sorted := slices.Sorted(maps.Keys(model))
				var first []Entry
				first, err = tree.TakeFirst()
				if (len(first) == 0) != (len(model) == 0) {
					t.Fatalf("seed %d: TakeFirst gave %d of %d entries", seed, len(first), len(model))
				}
				for i, e := range first {
					if string(e.Key) != sorted[i] || string(e.Value) != model[sorted[i]] {
						t.Fatalf("seed %d: entry %d of the first leaf is %.8s", seed, i, e.Key)
					}
					delete(model, sorted[i])
				}
			default:
				added := map[string]string{}
				for range 1 << random.IntN(6) {
					added[key()] = strings.Repeat(fmt.Sprint(step), random.IntN(40))
				}
				var entries []Entry
				for _, k := range slices.Sorted(maps.Keys(added)) {
					entries = append(entries, Entry{[]byte(k), []byte(added[k])})
				}
				if seed >= 12 && step > 50 { // small pages replace those of Put
					for _, e := range entries {
						err = errors.Join(err, tree.PutSmall(e))
					}
				} else {
					err = tree.Put(entries...)
				}
				maps.Copy(model, added)
			}
			if err != nil {
				t.Fatal(err)
			}
			if step%20 == 0 {
				compare(t, tree, model, key())
			}
		}
		if err := tree.DeleteRange(nil, nil); err != nil || len(table.Entries) != 0 {
			t.Fatalf("seed %d: an empty tree leaves %d nodes, error %v", seed, len(table.Entries), err)
		}
	}
}

func compare(t *testing.T, tree *Tree, model map[string]string, from string) {
	t.Helper()
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < from })
	var got []string
	err := tree.Scan([]byte(from), func(e Entry) (bool, error) {
		if model[string(e.Key)] != string(e.Value) {
			t.Fatalf("key %.8s has the value %q", e.Key, e.Value)
		}
		got = append(got, string(e.Key))
		return true, nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("the scan gave %d keys, want %d, error %v", len(got), len(want), err)
	}
	value, found, err := tree.Get([]byte(from))
	if stored, ok := model[from]; err != nil || found != ok || string(value) != stored {
		t.Fatalf("Get gave %q, %v, %v", value, found, err)
	}
}

func FuzzLeaf(f *testing.F) {
	f.Add(AppendLeaf(nil, []Entry{{[]byte("a"), []byte("b")}, {[]byte("c"), nil}}))
	f.Fuzz(func(t *testing.T, stored []byte) {
		entries, err := Leaf(stored)
		if err != nil || entries == nil {
			return
		}
		again, err := Leaf(AppendLeaf(nil, entries))
		if err != nil || !slices.EqualFunc(entries, again, func(a, b Entry) bool {
			return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
		}) {
			t.Fatalf("the leaf reads back as %q, error %v", again, err)
		}
	})
}
