package check

import (
	"github.com/weirstream/weir/topology/internal/dag"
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

// HasUniqueIDs reports whether the records of a stream can have idempotency keys.
func HasUniqueIDs(g *dag.Graph, stream string) bool {
	return identify(g, []string{stream}, map[string]bool{}).unique
}

// identify returns the identity of the streams. topics collects the topics that lead to them.
func identify(g *dag.Graph, streams []string, topics map[string]bool) (id identity) {
	for _, name := range streams {
		// The number of indexes must be the same for all records.
		if id = identifyOne(g, name, topics); !id.unique || len(streams) > 1 && len(id.flatMaps) > 0 {
			return identity{}
		}
	}
	return id
}

func identifyOne(g *dag.Graph, stream string, topics map[string]bool) identity {
	if s := g.Source(stream); s != nil {
		unique := s.Rows == nil && !topics[s.Topic]
		topics[s.Topic] = true
		return identity{unique: unique}
	}
	o := g.Operator(stream)
	if o == nil || o.Rows != nil || o.Traits().Results != verb.OneAtMost && o.Traits().Results != verb.Elements {
		return identity{}
	}
	id := identify(g, o.From, topics)
	switch {
	case o.Traits().Results == verb.Elements && id.unique:
		id.flatMaps = append(id.flatMaps, o.Name)
	case o.Keyed && len(id.flatMaps) > 0: // it replaces the origins
		return identity{}
	}
	return id
}

// number makes the operators of an identity add their indexes.
func number(g *dag.Graph, id identity) {
	for _, name := range id.flatMaps {
		g.Operator(name).Numbered = true
	}
}
