package btree

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
)

// warmedTable counts the reads of keys that were not prefetched.
type warmedTable struct {
	*memstate.Table
	warmed map[string]bool
	single int
}

func (w *warmedTable) Warm(records []record.Record, _ func(*record.Record) record.KeyGroup) int {
	for i := range records {
		w.warmed[string(records[i].Key)] = true
	}
	return len(records)
}

func (w *warmedTable) Get(group record.KeyGroup, key []byte) ([]byte, bool, error) {
	if !w.warmed[string(key)] {
		w.single++
	}
	return w.Table.Get(group, key)
}

func TestWarmLeavesPrefetchesWhatARecordReads(t *testing.T) {
	table, owner := &warmedTable{Table: memstate.NewTable()}, []byte("owner")
	tree := New(table).SelectKey(0, owner, nil)
	putRandom(t, tree.PutSmall, rand.New(rand.NewPCG(1, 2)), 500, 500)
	records := []record.Record{{Key: owner, Value: []byte{1}}}
	group := func(*record.Record) record.KeyGroup { return 0 }

	for nodes, key := range map[int][]byte{3: []byte("00000250"), len(table.Entries): nil} {
		table.warmed, table.single = map[string]bool{}, 0
		tree.WarmRoots(records, group, nil)
		tree.WarmLeaves(records, group, func(*record.Record) []byte { return key })

		_, _, err := tree.SelectKey(0, owner, nil).Get(key)
		if err != nil || table.single > 0 || len(table.warmed) != nodes {
			t.Errorf("key %q: %d single reads and %d prefetched nodes, want 0 and %d; error %v",
				key, table.single, len(table.warmed), nodes, err)
		}
	}
}
