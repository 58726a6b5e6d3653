package queue

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/weirstream/weir/record"
)

// To sort the items in memory quickly, the queue moves small slots instead of the items. A slot has
// enough of the sort key to decide most comparisons.

// slot stands for an item in an arena. It has no pointers, so moving it needs no write barrier and
// the garbage collector does not scan it.
type slot struct {
	time int64
	// lead encodes the length and the first bytes of the key, which decide most ties between
	// different keys.
	lead  uint64
	group record.KeyGroup
	at    place
}

const slotBytes = 32

// leadOf returns a number that sorts like the stored form of a record key, which is its length as a
// uvarint and then its bytes. The number holds the length and the first seven bytes. From 128 bytes
// on, the length takes several bytes, so all those keys get the greatest number, and compare must
// look at the items.
func leadOf(key []byte) uint64 {
	if len(key) >= 0x80 {
		return math.MaxUint64
	}
	var lead uint64
	for _, b := range key[:min(len(key), 7)] {
		lead = lead<<8 | uint64(b)
	}
	return uint64(len(key))<<56 | lead
}

// compare orders slots as Item.before orders their items.
func (a *arena) compare(x, y slot) int {
	switch {
	case x.time != y.time:
		return cmp.Compare(x.time, y.time)
	case x.group != y.group:
		return cmp.Compare(x.group, y.group)
	case x.lead != y.lead:
		return cmp.Compare(x.lead, y.lead)
	}
	first, _ := a.get(x.at)
	second, _ := a.get(y.at)
	return bytes.Compare(first, second)
}

// fewTies is the number of slots up to which an insertion sort is fastest.
const fewTies = 24

// sortTies sorts slots that are already in the order of their times.
func (a *arena) sortTies(slots []slot) {
	for len(slots) > 1 {
		n := 1
		for n < len(slots) && slots[n].time == slots[0].time {
			n++
		}
		if n > fewTies {
			slices.SortFunc(slots[:n], a.compare)
		} else {
			a.sortFew(slots[:n])
		}
		slots = slots[n:]
	}
}

// sortFew is an insertion sort for slots of one time. It compares the key groups itself, which
// saves most calls of compare.
func (a *arena) sortFew(slots []slot) {
	for i := 1; i < len(slots); i++ {
		s, j := slots[i], i
		for ; j > 0 && (s.group < slots[j-1].group || s.group == slots[j-1].group && a.compare(s, slots[j-1]) < 0); j-- {
			slots[j] = slots[j-1]
		}
		slots[j] = s
	}
}

// byGroup returns the slots of each key group that has any, in their order.
func byGroup(slots []slot) [][]slot {
	var sizes []int
	for _, s := range slots {
		if missing := int(s.group) + 1 - len(sizes); missing > 0 {
			sizes = append(sizes, make([]int, missing)...)
		}
		sizes[s.group]++
	}
	groups := make([][]slot, len(sizes))
	for _, s := range slots {
		if groups[s.group] == nil {
			groups[s.group] = make([]slot, 0, sizes[s.group])
		}
		groups[s.group] = append(groups[s.group], s)
	}
	return slices.DeleteFunc(groups, func(g []slot) bool { return g == nil })
}
