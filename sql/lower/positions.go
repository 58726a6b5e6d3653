package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
)

// A step with another key lets the records of one partition overtake each other. The compiler then
// makes upserts, last rows, FIRST_VALUE and LAST_VALUE compare the positions of their records; see
// package reorder in topology/internal/compile. This file tells it what only the script knows.

// positionsWithoutTTL is how long an upsert remembers positions in a script without a TTL.
const positionsWithoutTTL = "1d"

// keepPositions declares a sink as an upsert, if a step with state may reorder its records.
func (l *lowering) keepPositions(sink section, out *relation.Output) {
	r, session := out.Relation, l.Script.Session
	if out.Key == nil || r.Updating || !out.Replaces() || session.InTimeOrder ||
		r.Query.Group != nil || !slices.ContainsFunc(upstream(nil, r), distributesByKey) {
		return
	}

	switch {
	case session.AcceptsArrival && out.Target.Destination != nil: // its sink would compare by default
		sink.set("keep_positions", "0s")
	case session.AcceptsArrival:
	case sink.index("partitioner") >= 0, sink.index("omit_key") >= 0: // the compiler tells whether keys stay together
	case connector.Expires(session.TTL):
		sink.set("keep_positions", session.TTL)
	default:
		sink.set("keep_positions", positionsWithoutTTL)
	}
}

// comparesPositions reports whether out is an upsert whose topic is known when the script is compiled.
func comparesPositions(out *relation.Output) bool {
	return out.Replaces() && (out.Target.Choice == nil || out.Target.Choice.List != nil)
}

// distributesByKey reports whether r passes single records of a stream through keyed state.
func distributesByKey(r *relation.Relation) bool {
	switch {
	case r.Updating:
		return false
	case r.Join != nil:
		return r.Join.Kind == relation.Latest || r.Join.Kind == relation.AsOf
	case r.Rank != nil:
		return r.Rank.Kind == relation.First
	}
	return r.Over != nil && r.Over.OnArrival
}

// isOrderedByPositions reports whether the records of each key of u are in one partition, whose order
// then decides. That is unknown after a union, and after an OVER, which reflects several records.
func (u *arrivalUse) isOrderedByPositions() bool {
	mixes := func(r *relation.Relation) bool { return !r.Updating && (r.Union != nil || r.Over != nil) }
	routes := u.routes()
	return u.comparesPositions && len(routes) == 1 && routes[0].declared &&
		!slices.ContainsFunc(upstream(nil, u.input), mixes)
}

// collectsInOrder reports whether g has a list in the order of arrival.
func collectsInOrder(g *relation.Group) bool {
	return slices.ContainsFunc(g.Aggregates, func(a relation.Aggregate) bool {
		return orderedAggregates[a.Function] != "" && a.Function != "first" && a.Function != "last"
	})
}

// KeyColumns returns, for each stream that declares its Kafka key, the expressions of those columns.
func (p *Pipeline) KeyColumns() map[string][]string {
	columns := map[string][]string{}
	for _, s := range p.Sources {
		r := p.relations[s.Name]
		if s.Table == nil || r == nil || r.Updating {
			continue
		}
		for _, i := range s.Table.KeyIndexes {
			columns[s.Name] = append(columns[s.Name], expression(r.Columns[i].Read.FullText()))
		}
	}
	return columns
}

// AcceptsArrival reports whether the script sets 'weir.order' = 'arrival'.
func (p *Pipeline) AcceptsArrival() bool { return p.options.Script.Session.AcceptsArrival }
