package star

import (
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// This file recognizes a star that wastes work. In orders JOIN customers JOIN products, each order
// is a fact, and home is the step that combines it with its matches and stores the result; see
// doc.go. Suppose that most orders have no customer. In a chain of separate joins, such an order
// ends at the first inner join. In a star it is looked up in the products too, so home stores it
// with their columns, and rewrites it whenever one of those changes. Stopping it earlier would need
// a way back from home to the joins, to ask them once its customer arrives. So a star that drops
// most facts is turned into a chain instead (unfold.go).

// The sample has between leastFacts and mostFacts. The entries come in the order of their key
// groups, which are hashes, so the first ones stand for all.
const leastFacts, mostFacts = 1000, 20_000

// Census counts the stored facts of a star.
type Census struct {
	joins []Join
	entry entry
	tally
}

// tally counts facts. dropped counts those that a chain would not pass to its last join.
type tally struct{ facts, dropped int }

func (t *tally) add(more tally) {
	t.facts += more.facts
	t.dropped += more.dropped
}

// count counts the fact of e, if it has one. early are all joins but the last.
func (e *entry) count(early []Join) tally {
	switch {
	case e.wide == nil:
		return tally{}
	case e.passes(early):
		return tally{facts: 1}
	}
	return tally{facts: 1, dropped: 1}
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

	c.add(c.entry.count(c.joins))
	return c.facts < mostFacts, nil
}

// IsWasteful reports whether three quarters of the facts are dropped before the last join. It is
// false if all are, because a dimension has then probably not been loaded yet.
func (t *tally) IsWasteful() bool {
	return t.facts >= leastFacts && 4*t.dropped >= 3*t.facts && t.dropped < t.facts
}
