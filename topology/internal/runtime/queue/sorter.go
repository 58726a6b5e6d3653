package queue

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
)

// sorter is a priority queue of items in memory. The bytes of the items stay in an arena, and the
// sorter moves only slots: small values that each refer to one item and have the start of its key.
//
// An item waits unsorted in a timing wheel; see wheel.go. When its time is next, it moves to a
// sorted slice, the run, so only the items of one time are compared. An item for a time that the
// wheel has reached goes to the end of the run if it belongs there, and otherwise to a heap.
type sorter struct {
	arena arena
	wheel wheel
	// run is sorted. The slots before the index read have been popped.
	run  []slot
	read int
	// late is the heap of the items that came too late for the wheel, and do not belong at the end
	// of the run. The name has nothing to do with records that are behind the watermark.
	late heap
}

func (m *sorter) len() int { return m.wheel.count + m.sorted() }

// sorted returns the number of items in the run and the heap. They precede all items in the wheel.
func (m *sorter) sorted() int { return len(m.run) - m.read + len(m.late.slots) }

// size returns the memory of the items and their slots.
func (m *sorter) size() int64 { return m.arena.live + int64(m.len())*slotBytes }

// next returns the time of the first item, or record.EndOfTime if there is none.
func (m *sorter) next() int64 {
	next := record.EndOfTime
	if m.read < len(m.run) {
		next = m.run[m.read].time
	} else if m.wheel.count > 0 {
		next = m.wheel.first
	}
	if len(m.late.slots) > 0 {
		next = min(next, m.late.slots[0].time)
	}
	return next
}

// push adds a copy of an item.
func (m *sorter) push(it Item) {
	at, b := m.reserve(len(it.sort), len(it.Value))
	copy(b[copy(b, it.sort):], it.Value)
	key, _ := it.Parts()
	m.add(slot{it.Time, leadOf(key), it.Group, at})
}

// reserve returns the memory for an item. The caller fills it and then calls add.
func (m *sorter) reserve(sortSize, valueSize int) (place, []byte) {
	if m.arena.sparse() {
		m.compact()
	}
	return m.arena.reserve(sortSize, valueSize)
}

// add puts a slot into the wheel, the run or the heap, as the comment of sorter describes.
func (m *sorter) add(s slot) {
	switch {
	case !m.wheel.reached(s.time):
		m.wheel.add(s)
	case m.read == len(m.run) || m.arena.compare(m.run[len(m.run)-1], s) <= 0:
		m.trimRun()
		m.run = append(m.run, s)
	default:
		m.late.push(&m.arena, s)
	}
}

// trimRun reuses the front of the run once half of the run has left.
func (m *sorter) trimRun() {
	if 2*m.read >= len(m.run) {
		m.run, m.read = m.run[:copy(m.run, m.run[m.read:])], 0
	}
}

// extend moves items whose time is at most last from the wheel to the run, until count items are
// sorted. The items of one time move together.
func (m *sorter) extend(last int64, count int) {
	m.trimRun()
	from := len(m.run)
	for m.wheel.count > 0 && m.wheel.first <= last && m.sorted() < count {
		m.run = m.wheel.advance(m.run)
	}
	for _, s := range m.run[from:min(len(m.run), from+count)] {
		m.arena.prefetch(s.at)
	}
	m.arena.sortTies(m.run[from:])
}

// front returns the first slot of a sorter that is not empty, and whether that slot is in the heap.
func (m *sorter) front() (s slot, late bool) {
	if len(m.late.slots) == 0 {
		if m.read == len(m.run) {
			m.extend(record.EndOfTime, 1)
		}
	} else if m.read == len(m.run) || m.arena.compare(m.late.slots[0], m.run[m.read]) < 0 {
		return m.late.slots[0], true
	}
	return m.run[m.read], false
}

// first returns the first item of a sorter that is not empty.
func (m *sorter) first() Item {
	s, _ := m.front()
	return m.item(s)
}

func (m *sorter) item(s slot) (it Item) {
	m.view(&it, s)
	return it
}

// view sets *it to the item of s. That is much cheaper than a copy of a new Item.
func (m *sorter) view(it *Item, s slot) {
	it.Time, it.Group = s.time, s.group
	it.sort, it.Value = m.arena.get(s.at)
}

// pop removes the first item of a sorter that is not empty, and stores it in *it. repeated is true
// if the next item has the same time, key and order.
func (m *sorter) pop(it *Item) (repeated bool) {
	s, late := m.front()
	if late {
		m.late.pop(&m.arena)
	} else {
		m.read++
	}
	// An equal item cannot be in the wheel, which has only later times.
	if m.sorted() > 0 {
		next, _ := m.front()
		repeated = s.lead == next.lead && s.time == next.time && m.arena.compare(s, next) == 0
	}
	it.Time, it.Group = s.time, s.group
	it.sort, it.Value = m.arena.release(s.at)
	return repeated
}

// each passes all slots to f, in parts.
func (m *sorter) each(f func([]slot)) {
	f(m.run[m.read:])
	f(m.late.slots)
	m.wheel.each(f)
}

// compact moves the items to new chunks, so that a few old ones do not keep many chunks alive.
func (m *sorter) compact() {
	old := m.arena
	m.arena = arena{}
	m.each(func(slots []slot) {
		for i := range slots {
			s := &slots[i]
			s.at = m.arena.add(old.get(s.at))
		}
	})
}

// takeAhead is the number of items that take prefetches.
const takeAhead = 8

// take removes the items whose time is at least from. It passes them to f key group by key group,
// each in order, and stops at an error. The slice that f receives is reused.
func (m *sorter) take(from int64, f func([]Item) error) error {
	var items []Item
	for _, slots := range byGroup(m.cut(from)) {
		m.arena.sortTies(slots)
		items = slices.Grow(items[:0], len(slots))[:len(slots)]
		for i, s := range slots {
			if i+takeAhead < len(slots) {
				m.arena.prefetch(slots[i+takeAhead].at)
			}
			m.view(&items[i], s)
			m.arena.release(s.at)
		}
		if err := f(items); err != nil {
			return err
		}
	}
	return nil
}

// cut removes the slots whose time is at least from, and returns them in the order of their times.
// It empties the whole sorter for that, rewinds the wheel to the earliest time, and adds the other
// slots again.
func (m *sorter) cut(from int64) []slot {
	all := append(append(make([]slot, 0, m.len()), m.run[m.read:]...), m.late.slots...)
	slices.SortFunc(all, func(a, b slot) int { return cmp.Compare(a.time, b.time) })
	for m.wheel.count > 0 {
		all = m.wheel.advance(all)
	}
	m.run, m.read, m.late, m.wheel.position = nil, 0, heap{}, 0
	for ; len(all) > 0 && all[0].time < from; all = all[1:] {
		m.add(all[0])
	}
	return all
}

// middle estimates the median of the times in a sorter that is not empty.
func (m *sorter) middle() int64 {
	const samples = 31
	var times []int64
	at, stride := 0, m.len()/samples+1
	m.each(func(slots []slot) {
		for ; at < len(slots); at += stride {
			times = append(times, slots[at].time)
		}
		at -= len(slots)
	})
	slices.Sort(times)
	return times[len(times)/2]
}
