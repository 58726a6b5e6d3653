package keylist

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

func open(table *memstate.Table, groups int) (*List, error) {
	return Open(&verb.Context{
		Groups: groups, Owns: func(record.KeyGroup) bool { return true },
		Table: func(string) (verb.Table, error) { return table, nil },
	}, "keys")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func regroup(t *testing.T, from *memstate.Table, groups int) *memstate.Table {
	t.Helper()
	to, r := memstate.NewTable(), Table("keys").Regroup(groups)
	emit := func(e verb.Entry) error { return to.Put(e.Group, e.Key, e.Value) }
	for k, value := range from.Snapshot() {
		must(t, r.Add(verb.Entry{Group: k.Group, Key: []byte(k.Key), Value: value}, emit))
	}
	must(t, r.Finish(emit))
	return to
}

func TestEachKeyIsTakenOnceAcrossRestores(t *testing.T) {
	random, table := rand.New(rand.NewPCG(1, 2)), memstate.NewTable()
	pushed, taken := map[string]int{}, map[string]int{}
	for round := 20; round >= 0; round-- {
		groups := 1 + random.IntN(5)
		table = regroup(t, table, groups)
		l, err := open(table, groups)
		must(t, err)
		for range 50 {
			key := bytes.Repeat([]byte{byte(random.IntN(256))}, random.IntN(1<<random.IntN(12)))
			pushed[string(key)]++
			must(t, l.Push(record.GroupOf(key, groups), key))
		}
		must(t, l.Take(func(group record.KeyGroup, key []byte) (bool, error) {
			taken[string(key)]++
			if group != record.GroupOf(key, groups) {
				t.Errorf("key %q is in key group %d of %d", key, group, groups)
			}
			return round == 0 || random.IntN(30) > 0, nil
		}))
	}
	if !maps.Equal(pushed, taken) || len(table.Snapshot()) > 0 {
		t.Errorf("pushed %d keys and took %d, and %d entries are left", len(pushed), len(taken), len(table.Snapshot()))
	}
}

func FuzzStoredList(f *testing.F) {
	f.Add([]byte{1, 2}, []byte{1, 'a', 0})
	f.Add([]byte{1, 3}, []byte{1, 'a'})
	f.Fuzz(func(t *testing.T, size, page []byte) {
		table := memstate.NewTable()
		must(t, table.Put(0, []byte{sizeKey}, size))
		must(t, table.Put(0, pageKey(0), page))
		l, err := open(table, 1)
		if err == nil && l.Take(func(record.KeyGroup, []byte) (bool, error) { return true, nil }) == nil && l.Len() != 0 {
			t.Errorf("the list has ended with the length %d", l.Len())
		}
	})
}

// prefetched has the key group of each key that Warm has seen.
type prefetched map[string]record.KeyGroup

func (p prefetched) Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int {
	p[string(records[0].Key)] = group(&records[0])
	return 1
}

func TestKeysArePrefetchedBeforeTheirVisit(t *testing.T) {
	l, err := open(memstate.NewTable(), 2)
	must(t, err)
	seen := prefetched{}
	l.PrefetchFrom(seen)
	for n := range 100 {
		must(t, l.Push(record.KeyGroup(n%2), bytes.Repeat([]byte{'k'}, n)))
	}

	must(t, l.Take(func(group record.KeyGroup, key []byte) (bool, error) {
		if in, found := seen[string(key)]; !found || in != group {
			t.Errorf("key %q was not prefetched in key group %d", key, group)
		}
		return true, nil
	}))
}
