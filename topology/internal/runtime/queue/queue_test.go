package queue

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

func open(t *testing.T, table *memstate.Table, groups int) *Queue {
	t.Helper()
	q, err := Open(&verb.Context{
		Groups: groups, Owns: func(record.KeyGroup) bool { return true },
		Table: func(string) (verb.Table, error) { return table, nil },
	}, "queue")
	must(t, err)
	return q
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func regroup(t *testing.T, from *memstate.Table, groups int) *memstate.Table {
	t.Helper()
	to, r := memstate.NewTable(), Table("queue").Regroup(groups)
	emit := func(e verb.Entry) error { return to.Put(e.Group, e.Key, e.Value) }
	for k, v := range from.Entries {
		must(t, r.Add(verb.Entry{Group: k.Group, Key: []byte(k.Key), Value: v}, emit))
	}
	must(t, r.Finish(emit))
	return to
}

type modelItem struct {
	time       int64
	key, order string
}

func TestQueueKeepsTheOrderOfEachKeyAcrossRestoresAndRegrouping(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 2))
		table, groups, model := memstate.NewTable(), 4, map[modelItem]bool{}
		q := open(t, table, groups)
		pop := func() {
			for !q.Ready() {
				must(t, q.Absorb())
			}
			next := q.Next()
			it, err := q.Pop()
			must(t, err)
			key, order := it.Parts()
			got := modelItem{it.Time, string(key), string(order)}
			if !model[got] || next != it.Time || string(it.Value) != strings.Repeat(got.order, 60) ||
				it.Group != record.GroupOf(key, groups) {
				t.Fatalf("seed %d: unexpected item %v, announced for %d", seed, got, next)
			}
			delete(model, got)
			for m := range model {
				if m.time < got.time || m.time == got.time && m.key == got.key && m.order < got.order {
					t.Fatalf("seed %d: %v came before %v", seed, got, m)
				}
			}
		}
		for range 2000 {
			switch n := random.IntN(200); {
			case n < 130:
				m := modelItem{random.Int64N(40) - 20, fmt.Sprint(random.IntN(9)), fmt.Sprint(random.IntN(12))}
				must(t, q.Push(m.time, record.GroupOf([]byte(m.key), groups), []byte(m.key), []byte(m.order),
					[]byte(strings.Repeat(m.order, 60))))
				model[m] = true
			case n < 194 && len(model) > 0:
				pop()
			case n < 196 && q.memory.len() > 0: // as if the memory were full
				must(t, q.flush(q.memory.middle()))
				q.memory.compact()
				must(t, q.shrink())
			default:
				must(t, q.Flush())
				if n == 199 {
					groups = 1 + random.IntN(6)
					table = regroup(t, table, groups)
				}
				if n >= 197 {
					q = open(t, table, groups)
				}
			}
		}
		for len(model) > 0 {
			pop()
		}
		must(t, q.Flush())
		if q.Next() != record.EndOfTime || q.Bytes() != 0 || len(table.Entries) != 0 {
			t.Fatalf("seed %d: an empty queue has %d bytes and %d entries", seed, q.Bytes(), len(table.Entries))
		}
	}
}

func TestMemoryIsBoundedWhenManyItemsHaveOneTime(t *testing.T) {
	q, most := open(t, memstate.NewTable(), 8), int64(0)
	for i := range 100_000 {
		key := fmt.Append(nil, i)
		must(t, q.Push(7, record.GroupOf(key, 8), key, nil, make([]byte, 200)))
		most = max(most, q.memory.size())
	}
	must(t, q.Flush())
	for q.Next() == 7 {
		_, err := q.Pop()
		must(t, err)
		most = max(most, q.memory.size())
	}
	if most > memoryBytes+8*leafBytes {
		t.Fatalf("items of %d bytes were in memory", most)
	}
}

func TestItemsThatStayDoNotKeepTheMemoryOfOthers(t *testing.T) {
	q, value := open(t, memstate.NewTable(), 1), make([]byte, 1000)
	var popped []Item
	for i := range 20_000 {
		key := fmt.Append(nil, i)
		if i%30 == 0 { // one in each chunk
			must(t, q.Push(9, 0, key, nil, key))
		}
		must(t, q.Push(1, 0, key, nil, value))
		it, err := q.Pop()
		must(t, err)
		if i < 100 {
			popped = append(popped, *it)
		}
	}
	if held := q.memory.arena.held; held > 2<<20 {
		t.Errorf("%d bytes of items keep %d bytes alive", q.Bytes(), held)
	}
	for i, it := range popped {
		if key, _ := it.Parts(); string(key) != fmt.Sprint(i) {
			t.Fatalf("the key of item %d has become %q", i, key)
		}
	}
	for q.Next() == 9 {
		it, err := q.Pop()
		must(t, err)
		if key, _ := it.Parts(); string(key) != string(it.Value) {
			t.Fatalf("the key %q has the value %q", key, it.Value)
		}
	}
}

// Otherwise each further item would cause a flush of its own.
func TestAnEarlyItemBeyondTheLimitDoesNotStayInMemory(t *testing.T) {
	q := open(t, memstate.NewTable(), 1)
	q.limit = leastMemoryBytes
	must(t, q.Push(2, 0, nil, nil, nil))
	must(t, q.Push(1, 0, nil, nil, make([]byte, 2*q.limit)))

	if size := q.memory.size(); size > q.limit {
		t.Errorf("%d bytes are in memory, with a limit of %d", size, q.limit)
	}
}

// The next Push would write back what exceeds the limit.
func TestPrepareKeepsToASmallLimit(t *testing.T) {
	const items, itemBytes = 1000, 4000
	q := open(t, memstate.NewTable(), 1)
	q.limit = leastMemoryBytes
	for i := range int64(items) {
		must(t, q.Push(i, 0, nil, nil, make([]byte, itemBytes)))
	}

	_, err := q.Prepare(items)
	must(t, err)
	if size := q.memory.size(); size > q.limit+leafBytes {
		t.Errorf("%d bytes are in memory, with a limit of %d", size, q.limit)
	}
}
