package star

import (
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// This file recognizes a stored star that wastes work. A new star has an inner join only as its last
// one, but a stored star may have more. In orders JOIN customers JOIN products, suppose that most
// orders have no customer. In a chain of separate joins, such an order ends at the first inner join. In
// a star it is looked up in the products too, so home stores it with their columns, and rewrites it
// whenever one of those changes. A restore turns such a star into a chain (unfold.go).

// The sample has between leastFacts and mostFacts. The entries come in the order of their key
// groups, which are hashes, so the first ones stand for all.
const leastFacts, mostFacts = 1000, 20_000

// Census counts the stored facts of a star.
type Census struct {
	joins []Join
	entry entry
	// dropped counts the facts that a chain would not pass to its last join.
	facts, dropped int
}

// NewCensus returns an empty Census.
func NewCensus(l *Layout) *Census {
	return &Census{joins: l.early(), entry: entry{links: make([]link, len(l.Joins))}}
}

// Suspects names the joins that can drop a fact before the last join.
func (c *Census) Suspects() (names []string) {
	for _, j := range c.joins {
		if j.Inner {
			names = append(names, j.Name)
		}
	}
	return names
}

// Add counts an entry of home, and reports whether the sample needs more.
func (c *Census) Add(stored verb.Entry) (more bool, err error) {
	result, parts, err := stage.ReadParts(stored)
	if err == nil {
		_, err = c.entry.read(result, parts)
	}
	if err != nil {
		return false, err
	}

	if c.entry.wide != nil {
		c.facts++
		if !c.entry.passes(c.joins) {
			c.dropped++
		}
	}
	return c.facts < mostFacts, nil
}

// IsWasteful reports whether three quarters of the facts are dropped before the last join. It is
// false if all are, because a dimension has then probably not been loaded yet.
func (c *Census) IsWasteful() bool {
	return c.facts >= leastFacts && 4*c.dropped >= 3*c.facts && c.dropped < c.facts
}
