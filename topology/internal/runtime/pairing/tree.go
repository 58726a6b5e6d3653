package pairing

import "cmp"

// span is the range of numbers that a row compares in the join's condition. It includes both
// bounds. low may exceed high, because separate expressions give the bounds: in x BETWEEN first AND
// last, a row may have first > last.
type span struct{ low, high float64 }

func (s span) isPoint() bool { return s.low == s.high }

func (s span) overlaps(other span) bool { return s.low <= other.high && other.low <= s.high }

// node is an interval tree in the form of a treap. It is sorted by low and id. nil is the empty tree.
type node struct {
	span
	// id identifies the row. priority is a hash of id, and no child has a greater one than its
	// parent.
	id       string
	priority uint64
	// highest is the greatest high in the tree.
	highest     float64
	left, right *node
}

// nodeBytes is the size of a node, with some allowance for the allocation of its id.
const nodeBytes = 72

func (n *node) compare(low float64, id string) int {
	return cmp.Or(cmp.Compare(n.low, low), cmp.Compare(n.id, id))
}

// measured sets highest, and returns n.
func (n *node) measured() *node {
	n.highest = n.high
	if n.left != nil {
		n.highest = max(n.highest, n.left.highest)
	}
	if n.right != nil {
		n.highest = max(n.highest, n.right.highest)
	}
	return n
}

// split divides the tree at the sort key (low, id). It returns the tree before that key, the node
// with that key or nil, and the tree after it.
func (n *node) split(low float64, id string) (before, at, after *node) {
	if n == nil {
		return nil, nil, nil
	}

	switch order := n.compare(low, id); {
	case order < 0:
		n.right, at, after = n.right.split(low, id)
		return n.measured(), at, after
	case order > 0:
		before, at, n.left = n.left.split(low, id)
		return before, at, n.measured()
	}
	return n.left, n, n.right
}

// concat joins two trees, of which a has the earlier nodes.
func concat(a, b *node) *node {
	switch {
	case a == nil || b == nil:
		return cmp.Or(a, b)
	case a.priority > b.priority:
		a.right = concat(a.right, b)
		return a.measured()
	}
	b.left = concat(a, b.left)
	return b.measured()
}

// visit calls f for the nodes that overlap s. It stops and returns false as soon as f returns
// false.
func (n *node) visit(s span, f func(id string) bool) bool {
	switch {
	case n == nil || n.highest < s.low:
		return true
	case !n.left.visit(s, f), n.overlaps(s) && !f(n.id):
		return false
	}
	return n.low > s.high || n.right.visit(s, f)
}
