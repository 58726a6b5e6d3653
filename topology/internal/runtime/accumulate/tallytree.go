package accumulate

import (
	"encoding/binary"
	"math"
	"sort"
)

// tallyTree is the tail of an exact percentile with more than maxTallies different values. It is a
// B+ tree inside one byte string, so that a value is added in place, and a rank is found, in a
// logarithmic number of steps.
//
// The tail consists of pages. Page 0 begins with four numbers of 4 bytes: the number of different
// values, the number of pages in use, the page of the root, and the number of levels above the
// leaves. Each other page in use is a node, and the pages after those are zeroed room to grow.
//
// A node has entries in ascending order, followed by zeros. An entry is a float (8 bytes), and 8
// bytes with a count above the pageBits lowest bits, which name a child. In a leaf, an entry counts
// one value, and its child is 0. In any other node, it counts all values of its child, and the float
// is the least of them. That float is not kept up to date in the first entry of a node.
type tallyTree []byte

const (
	nodeEntries = 64
	pageSize    = nodeEntries * tallySize
	pageBits    = 20
)

// These are the offsets of the numbers in page 0.
const differentAt, pagesAt, rootAt, heightAt = 0, 4, 8, 12

// newTallyTree returns a tree with one empty leaf.
func newTallyTree() tallyTree {
	t := make(tallyTree, 2*pageSize)
	t.set(pagesAt, 2)
	t.set(rootAt, 1)
	return t
}

func (t tallyTree) get(at int) int { return int(binary.BigEndian.Uint32(t[at:])) }

func (t tallyTree) set(at, n int) { binary.BigEndian.PutUint32(t[at:], uint32(n)) }

func (t tallyTree) valid() bool {
	return len(t) >= 2*pageSize && len(t)%pageSize == 0 && t.get(pagesAt) <= len(t)/pageSize &&
		t.get(rootAt) < t.get(pagesAt)
}

// different returns the number of different values.
func (t tallyTree) different() int { return t.get(differentAt) }

func (t tallyTree) node(page int) node { return node(t[page*pageSize:][:pageSize]) }

// newPage takes the next page of the room.
func (t tallyTree) newPage() int {
	page := t.get(pagesAt)
	t.set(pagesAt, page+1)
	return page
}

// withSpare returns t, or a longer copy if one more value could use up its room. The room is a
// share of the size, so the copies cost a constant amount for each value.
func (t tallyTree) withSpare() tallyTree {
	needed := t.get(pagesAt) + t.get(heightAt) + 2 // each level may split, and the root may get a parent
	if needed*pageSize <= len(t) {
		return t
	}
	grown := make(tallyTree, (needed+needed/8)*pageSize)
	copy(grown, t)
	return grown
}

// add counts x, which is a result of shortened, and returns the tree. It splits each full node on
// its way down, so that a parent always has room for the entry of a new child.
func (t tallyTree) add(x float64, count int64) tallyTree {
	t = t.withSpare()
	if root := t.get(rootAt); t.node(root).isFull() {
		t.set(rootAt, t.newPage())
		t.set(heightAt, t.get(heightAt)+1)
		t.node(t.get(rootAt)).insert(0, t.node(root).value(0), t.node(root).total(), root)
	}

	n := t.node(t.get(rootAt))
	for range t.get(heightAt) {
		i := n.branch(x)
		if t.node(n.child(i)).isFull() {
			t.split(n, i)
			i = n.branch(x)
		}
		n.addCount(i, count)
		n = t.node(n.child(i))
	}

	if i, found := n.find(x); found {
		n.addCount(i, count)
	} else {
		n.insert(i, x, count, 0)
		t.set(differentAt, t.different()+1)
	}
	return t
}

// addAll counts a list of tallies, and returns the tree.
func (t tallyTree) addAll(tallies []byte) tallyTree {
	for at := 0; at < len(tallies); at += tallySize {
		t = t.add(tallied(tallies[at:]), countAt(tallies, at))
	}
	return t
}

// split moves the upper half of the full child i into a new child after it.
func (t tallyTree) split(parent node, i int) {
	page := t.newPage()
	lower, upper := t.node(parent.child(i)), t.node(page)
	copy(upper, lower[pageSize/2:])
	clear(lower[pageSize/2:])

	moved := upper.total()
	parent.addCount(i, -moved)
	parent.insert(i+1, upper.value(0), moved, page)
}

// has reports whether the tree counts x, which is a result of shortened.
func (t tallyTree) has(x float64) bool {
	n := t.node(t.get(rootAt))
	for range t.get(heightAt) {
		n = t.node(n.child(n.branch(x)))
	}
	_, found := n.find(x)
	return found
}

// at returns the value with the given index in the sorted list of all values, and how often that
// list has it from there on. The count is 0 if the list is too short.
func (t tallyTree) at(rank int64) (x float64, count int64) {
	n := t.node(t.get(rootAt))
	for level := t.get(heightAt); ; level-- {
		i := 0
		for ; i < nodeEntries && rank >= n.count(i); i++ {
			rank -= n.count(i)
		}
		switch {
		case i == nodeEntries:
			return 0, 0
		case level == 0:
			return n.value(i), n.count(i) - rank
		}
		n = t.node(n.child(i))
	}
}

// tallies returns the tallies of all values in ascending order.
func (t tallyTree) tallies() []byte {
	return t.appendBelow(make([]byte, 0, t.different()*tallySize), t.node(t.get(rootAt)), t.get(heightAt))
}

func (t tallyTree) appendBelow(dst []byte, n node, level int) []byte {
	for i := 0; i < nodeEntries && n.count(i) > 0; i++ {
		if level == 0 {
			dst = appendTally(dst, n.value(i), n.count(i))
		} else {
			dst = t.appendBelow(dst, t.node(n.child(i)), level-1)
		}
	}
	return dst
}

// node is a page of a tallyTree.
type node []byte

func (n node) value(i int) float64 { return tallied(n[i*tallySize:]) }

func (n node) count(i int) int64 { return countAt(n, i*tallySize) >> pageBits }

func (n node) child(i int) int { return int(countAt(n, i*tallySize) & (1<<pageBits - 1)) }

func (n node) addCount(i int, count int64) { addInt(n[i*tallySize+floatSize:], count<<pageBits) }

func (n node) isFull() bool { return n.count(nodeEntries-1) > 0 }

func (n node) total() (count int64) {
	for i := range nodeEntries {
		count += n.count(i)
	}
	return count
}

// insert puts an entry at index i of a node that is not full.
func (n node) insert(i int, x float64, count int64, child int) {
	entry := n[i*tallySize:]
	copy(entry[tallySize:], entry)
	binary.BigEndian.PutUint64(entry, math.Float64bits(x))
	putInt(entry[floatSize:], count<<pageBits|int64(child))
}

// branch returns the entry to whose child x belongs.
func (n node) branch(x float64) int {
	return sort.Search(nodeEntries-1, func(i int) bool { return n.count(i+1) == 0 || precedes(x, n.value(i+1)) })
}

// find returns the index of x in a leaf, or the index at which it would be inserted.
func (n node) find(x float64) (i int, found bool) {
	i = sort.Search(nodeEntries, func(i int) bool { return n.count(i) == 0 || !precedes(n.value(i), x) })
	return i, i < nodeEntries && n.count(i) > 0 && isTallyOf(n[i*tallySize:], x)
}
