package btree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
)

// The sizes give trees of one to four levels. Each must then take further changes.
func TestBuiltTreesAgreeWithASortedMap(t *testing.T) {
	table, models := memstate.NewTable(), map[string]map[string]string{}
	b := NewBuilder(func(group record.KeyGroup, key, value []byte) error {
		if len(value) > 2*smallPages.inner {
			t.Errorf("a node has %d bytes", len(value))
		}
		return table.Put(group, key, value)
	})
	keyOf := func(i int) string { return fmt.Sprintf("%05d%s", i, strings.Repeat("x", 40)) }
	for _, size := range []int{1, 2, 3, 12, 13, 150, 700} {
		name := fmt.Sprint("tree", size)
		models[name] = map[string]string{}
		for i := range size {
			models[name][keyOf(2*i)] = fmt.Sprint(i)
			if err := b.Add(3, []byte(name), Entry{[]byte(keyOf(2 * i)), fmt.Append(nil, i)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := b.Finish(); err != nil {
		t.Fatal(err)
	}

	random := rand.New(rand.NewPCG(1, 0))
	for name, model := range models {
		tree := New(table).SelectKey(3, []byte(name), nil)
		compare(t, tree, model, keyOf(2))
		for range 100 {
			key, value := keyOf(random.IntN(1400)), bytes.Repeat([]byte("v"), random.IntN(60))
			model[key] = string(value)
			if err := tree.PutSmall(Entry{[]byte(key), value}); err != nil {
				t.Fatal(err)
			}
		}
		compare(t, tree, model, keyOf(2))
	}
}
