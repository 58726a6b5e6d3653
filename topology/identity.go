package topology

import (
	"github.com/weirstream/weir/topology/verb"
)

// identity tells whether the records of some streams can have idempotency keys.
type identity struct {
	// unique is true if each record has a topic, partition, offset and indexes that no other has, and
	// that a replay repeats.
	unique bool
	// flatMaps names the operators that must each add an index to the origin of their results.
	flatMaps []string
}

// identify returns the identity of the streams. topics collects the topics that lead to them.
func (g *Graph) identify(streams []string, topics map[string]bool) (id identity) {
	for _, name := range streams {
		// The number of indexes must be the same for all records.
		if id = g.identifyOne(name, topics); !id.unique || len(streams) > 1 && len(id.flatMaps) > 0 {
			return identity{}
		}
	}
	return id
}

func (g *Graph) identifyOne(stream string, topics map[string]bool) identity {
	if s := g.source(stream); s != nil {
		unique := s.rows == nil && !topics[s.Topic]
		topics[s.Topic] = true
		return identity{unique: unique}
	}
	o := g.operator(stream)
	if o == nil || o.rows != nil || o.Traits().Results != verb.OneAtMost && o.Traits().Results != verb.Elements {
		return identity{}
	}
	id := g.identify(o.From, topics)
	switch {
	case o.Traits().Results == verb.Elements && id.unique:
		id.flatMaps = append(id.flatMaps, o.Name)
	case o.Keyed && len(id.flatMaps) > 0: // it replaces the origins
		return identity{}
	}
	return id
}

// number makes the operators of an identity add their indexes.
func (g *Graph) number(id identity) {
	for _, name := range id.flatMaps {
		g.operator(name).numbered = true
	}
}
