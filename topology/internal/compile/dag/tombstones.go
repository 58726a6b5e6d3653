package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
)

// FiltersTombstones reports whether o drops the tombstones of a stream on purpose. That holds for a
// filter on the value, such as price > 100, and for one that asks whether a record is a tombstone.
func (o *OperatorNode) FiltersTombstones() bool {
	asks := func(e VerbExpression) bool {
		return namesValue(e.Program, o.In) || e.Program.AsksForTombstones()
	}
	return o.Compiled.Traits.Filters && (o.Scope.ReadsValue() || slices.ContainsFunc(o.Expressions, asks))
}

// NeedsValue reports whether k reads something that a tombstone lacks. in is the shape of its input.
func (k *KeyChange) NeedsValue(in format.Shape) bool {
	return k.Scope.ReadsValue() || namesValue(k.Program, in)
}

// namesValue reports whether p reads the value or one of the fields of in. Unlike Scope.ReadsValue, it
// also covers values that are no JSON, such as the rows of a map.
func namesValue(p *expression.Program, in format.Shape) bool {
	return slices.ContainsFunc(p.Inputs(), func(input string) bool {
		field, isField := expression.FieldOf(input)
		return input == "value" || isField && in.Fields.Index(field) >= 0
	})
}

// KeylessPath is a way on which tombstones reach a key that is computed from fields, and that treats
// them as record errors; see KeyChange.Deletes.
type KeylessPath struct {
	// From names the source of the tombstones, or the operator that makes them from a table. To names
	// the operator or the sink with the key.
	From, To string
	// Makes is true if the job makes tombstones itself, from a table or from Debezium's deletes.
	Makes bool
	// Stops is true if each tombstone stops the job. Otherwise that depends on the record, or on_error
	// takes it.
	Stops bool
}

// KeylessPaths returns all such paths of g.
func (g *Graph) KeylessPaths() []KeylessPath {
	search := keylessSearch{graph: g, seen: map[KeylessPath]bool{}}
	add := func(to string, key *KeyChange, from string, fails bool) {
		if key != nil && key.Deletes {
			stops := fails && !slices.Contains(key.Program.Inputs(), RecordKey)
			search.follow(KeylessPath{From: from, To: to, Stops: stops})
		}
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, from := range o.From {
			add(o.Name, o.Key, from, g.FailsOnError(o))
		}
	}
	for i := range g.Sinks {
		k := &g.Sinks[i]
		for j, from := range k.From {
			add(k.Name, k.Inputs[j].Key, from, !g.Stream(from).Lineage.Tolerant)
		}
	}
	return search.found
}

type keylessSearch struct {
	graph *Graph
	seen  map[KeylessPath]bool
	found []KeylessPath
}

// follow goes from the stream p.From back to the origins of its tombstones.
func (s *keylessSearch) follow(p KeylessPath) {
	if s.seen[p] {
		return
	}
	s.seen[p] = true

	switch o := s.graph.Operator(p.From); {
	case o == nil:
		p.Makes = s.graph.Source(p.From).Decoding.FromDebezium()
		s.found = append(s.found, p)
	// An operator with such a key has paths of its own.
	case !o.PassesTombstones(), o.Key != nil && o.Key.Deletes:
	case o.In.Table:
		p.Makes = true
		s.found = append(s.found, p)
	case !o.FiltersTombstones():
		p.Stops = p.Stops && !o.Compiled.Traits.Filters && !o.Branch
		for _, from := range o.From {
			s.follow(KeylessPath{From: from, To: p.To, Stops: p.Stops})
		}
	}
}
