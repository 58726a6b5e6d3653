package pairing

import (
	"hash/maphash"
	"iter"
)

// Index finds the rows of one side and join key that can meet the join's condition. It holds the
// span of each row, which is the range of the values that the row compares. It is only in memory.
type Index struct {
	eval *Evaluator
	side uint8
	// roots has a tree for each term, which is one alternative of a condition such as a OR b.
	roots []*node
	bytes int
}

// NewIndex returns an empty index for rows of a side.
func (e *Evaluator) NewIndex(side uint8) *Index {
	return &Index{eval: e, side: side, roots: make([]*node, len(e.Terms))}
}

// Bytes estimates the memory of the rows.
func (x *Index) Bytes() int { return x.bytes }

// Add adds the row r under id, unless Plan.RowFilters drop it. id must not be in the index yet.
func (x *Index) Add(id string, r Row) {
	if !x.eval.admits(x.side, r) {
		return
	}
	for i, term := range x.eval.Terms {
		added := &node{span: x.eval.spanOf(term, x.side, r), id: id, priority: maphash.String(x.eval.seed, id)}
		before, _, after := x.roots[i].split(added.low, id)
		x.roots[i] = concat(concat(before, added.measured()), after)
		x.bytes += nodeBytes + len(id)
	}
}

// Remove undoes an Add with the same arguments, if there was one.
func (x *Index) Remove(id string, r Row) {
	for i, term := range x.eval.Terms {
		before, removed, after := x.roots[i].split(x.eval.spanOf(term, x.side, r).low, id)
		x.roots[i] = concat(before, after)
		if removed != nil {
			x.bytes -= nodeBytes + len(id)
		}
	}
}

// Candidates yields the IDs of the rows that may be affected by c, a change of a row of the other
// side. They have no order, and may repeat.
func (x *Index) Candidates(c *Change) iter.Seq[string] {
	return func(yield func(string) bool) {
		var probes [2]span
		for i, term := range x.eval.Terms {
			for _, probe := range x.eval.appendProbes(probes[:0], term, c) {
				if !x.roots[i].visit(probe, yield) {
					return
				}
			}
		}
	}
}
