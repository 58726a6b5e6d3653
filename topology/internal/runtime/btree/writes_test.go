package btree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/guard"
)

// putRandom stores n entries of 40 bytes under keys below the given number.
func putRandom(tb testing.TB, put func(Entry) error, random *rand.Rand, n, keys int) {
	e := Entry{Value: make([]byte, 32)}
	for range n {
		e.Key = fmt.Appendf(e.Key[:0], "%08d", random.IntN(keys))
		e.Value[0]++
		if err := put(e); err != nil {
			tb.Fatal(err)
		}
	}
}

func (t *Tree) putScattered(e Entry) error { return t.Put(e) }

func TestScatteredUpdatesChangeFewBytes(t *testing.T) {
	t.Run("Put", func(t *testing.T) { checkChangedBytes(t, (*Tree).putScattered, 1<<10) })
	t.Run("PutSmall", func(t *testing.T) { checkChangedBytes(t, (*Tree).PutSmall, 100) })
}

// checkChangedBytes fills a tree with Put, and bounds the cost of an update once update has been in use.
func checkChangedBytes(t *testing.T, update func(*Tree, Entry) error, limit int) {
	const keys, updates = 10_000, 50
	table, random := memstate.NewTable(), rand.New(rand.NewPCG(1, 6))
	putRandom(t, New(table).putScattered, random, 4*keys, keys)
	tree := New(table)
	put := func(e Entry) error { return update(tree, e) }
	putRandom(t, put, random, keys, keys)
	before := map[memstate.Key][]byte{}
	for key, node := range table.Entries {
		before[key] = bytes.Clone(node)
	}

	putRandom(t, put, random, updates, keys)
	changed := 0
	for key, node := range table.Entries {
		if !bytes.Equal(node, before[key]) {
			changed += len(node)
		}
	}
	t.Logf("%d updates have changed nodes of %d bytes", updates, changed)
	if changed == 0 || changed > updates*limit {
		t.Errorf("want at most %d bytes for each", limit)
	}
}

func BenchmarkScatteredUpdates(b *testing.B) {
	for _, keys := range []int{80, 2000, 200_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			options := statestore.Options{Backend: statestore.Memory, Groups: 1, Operator: "top", Run: "run"}
			store, err := statestore.Open(b.Context(), options, nil, nil, nil)
			if err != nil {
				b.Fatal(err)
			}
			defer store.Close()
			table, err := store.Table("rows")
			if err != nil {
				b.Fatal(err)
			}

			start := guard.Processor()
			putRandom(b, New(table).putScattered, rand.New(rand.NewPCG(1, 6)), b.N, keys)
			b.ReportMetric(float64(guard.Processor()-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
