package queue

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
)

// model runs a queue beside a sorted list.
type model struct {
	*testing.T
	queue  *Queue
	groups int
	items  []modelItem
}

func (m *model) group(it modelItem) record.KeyGroup { return record.GroupOf([]byte(it.key), m.groups) }

func (m *model) compare(a, b modelItem) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(m.group(a), m.group(b)), len(a.key)-len(b.key),
		cmp.Compare(a.key, b.key), cmp.Compare(a.order, b.order))
}

func (it modelItem) value() string {
	return strings.Repeat(fmt.Sprintf("%.11s%.11s", it.key, it.order), 20)
}

func modelOf(it Item) modelItem {
	key, order := it.Parts()
	return modelItem{it.Time, string(key), string(order)}
}

func (m *model) push(it modelItem) {
	must(m.T, m.queue.Push(it.time, m.group(it), []byte(it.key), []byte(it.order), []byte(it.value())))
	if i, found := slices.BinarySearchFunc(m.items, it, m.compare); !found {
		m.items = slices.Insert(m.items, i, it)
	}
}

func (m *model) pop() {
	want, next := m.items[0], m.queue.Next()
	it, err := m.queue.Pop()
	must(m.T, err)
	if modelOf(*it) != want || next != want.time || it.Group != m.group(want) || string(it.Value) != want.value() {
		m.Fatalf("got %v, announced for %d, want %v", modelOf(*it), next, want)
	}
	m.items = m.items[1:]
}

func (m *model) prepare(limit int64) {
	n, err := m.queue.Prepare(limit)
	must(m.T, err)
	rest := m.items
	for i := range n {
		at := slices.Index(rest, modelOf(*m.queue.Upcoming(i)))
		if at < 0 {
			m.Fatalf("upcoming item %d is out of order or not in the queue", i)
		}
		rest = rest[at:]
	}
}

func TestQueueAgreesWithASortedListAtEveryScaleOfTime(t *testing.T) {
	for seed := range testrun.Seeds(t, 12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random, table := rand.New(rand.NewPCG(seed, 3)), memstate.NewTable()
			m := &model{T: t, queue: open(t, table, 4), groups: 4}
			spread := []int64{2, 70, 5000, 1 << 20, 1 << 40, 1 << 56}[seed%6]
			now := -2 * spread
			texts := []string{
				"", "\x00", "a", "b", "long text 1", "long text 2", strings.Repeat("z", 128), strings.Repeat("a", 129),
			}
			text := func() string { return texts[random.IntN(len(texts))] }
			for range 4000 {
				switch n := random.IntN(500); {
				case n < 3:
					m.push(modelItem{[]int64{math.MinInt64, record.Beginning, math.MaxInt64}[n], text(), text()})
				case n < 300:
					m.push(modelItem{now + random.Int64N(spread) - spread/8, text(), text()})
				case n < 480:
					if len(m.items) > 0 {
						m.pop()
					}
				case n < 490:
					now += random.Int64N(spread/4 + 2)
					m.prepare(now)
				case n < 492:
					m.queue.memory.compact()
				case n < 496 && m.queue.memory.len() > 0: // a spill
					must(t, m.queue.flush(m.queue.memory.middle()))
				default: // a barrier, and sometimes a restore or a change of the key groups
					must(t, m.queue.Flush())
					if n == 499 {
						m.groups = 1 + random.IntN(6)
						table = regroup(t, table, m.groups)
						slices.SortFunc(m.items, m.compare)
					}
					if n >= 498 {
						m.queue = open(t, table, m.groups)
					}
					for !m.queue.Ready() {
						must(t, m.queue.Absorb())
					}
				}
			}
			for len(m.items) > 0 {
				m.pop()
			}
			must(t, m.queue.Flush())
			if m.queue.Bytes() != 0 || len(table.Entries) != 0 {
				t.Fatalf("an empty queue has %d bytes and %d entries", m.queue.Bytes(), len(table.Entries))
			}
		})
	}
}

func TestPrepareLoadsABoundedPartOfTheState(t *testing.T) {
	for _, size := range []int{100, 100 << 10} {
		q := open(t, memstate.NewTable(), 1)
		for i := range 3 * preparedBytes / size {
			must(t, q.Push(int64(i), 0, nil, nil, make([]byte, size)))
		}
		must(t, q.Flush())
		n, err := q.Prepare(record.EndOfTime)
		must(t, err)
		if want := min(preparedItems, preparedBytes/size); n < want || q.memory.len() > want+want/5 {
			t.Errorf("items of %d bytes: %d are prepared and %d loaded, want about %d", size, n, q.memory.len(), want)
		}
	}
}
