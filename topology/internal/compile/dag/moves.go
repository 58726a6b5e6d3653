package dag

import "slices"

// A top may key its rows by position. When a row climbs from place 3 to place 2, it leaves one key
// and enters another. If the sink has the row's own ID as its key, that would write a tombstone and
// then the row again. To avoid the tombstone, the top marks such a deletion as a move, and the sink
// holds it until the row returns. This file finds those tops and sinks.
//
// ../doc.go defines "top" and last_row, the verb that gives a table a new key.

// findMoves marks each sink that must hold the deletion of a moving row, and the tops before it. It
// skips a table that sorts its changes by time, because that table merges the deletion and the
// insertion of a move itself. It also skips a sink whose topic has other writers, because a delayed
// tombstone could delete the row of another input.
//
// A sink holds deletions only if the rows get another key after the top, as in orders -> top 3 by
// shop -> last_row by order ID -> sink. Without last_row, the deletion and the insertion would have
// different keys in the topic, and the sink could not merge them.
func (g *Graph) findMoves() {
	// all lists, for each table, the tops upstream whose rows can move. rekeyed lists those of them
	// whose rows have since got another key, under which both halves of a move can meet.
	all, rekeyed := map[string][]string{}, map[string][]string{}
	for i := range g.Operators {
		o := &g.Operators[i]
		if !o.Out.Table || o.Ordering.Rows.Sorts {
			continue
		}

		for _, input := range o.Inputs() {
			all[o.Name] = Union(all[o.Name], all[input])
			rekeyed[o.Name] = Union(rekeyed[o.Name], rekeyed[input])
		}
		if o.Key != nil {
			rekeyed[o.Name] = all[o.Name]
		}
		// ByPosition marks a top that keys its rows by their place in the ranking.
		if o.Compiled.Traits.Ranked.ByPosition || o.movesBetweenLists() {
			all[o.Name] = Union(all[o.Name], []string{o.Name})
		}
	}

	for i := range g.Sinks {
		k := &g.Sinks[i]
		// A sink with net changes holds all changes anyway.
		k.AwaitsMoves = len(k.From) == 1 && len(rekeyed[k.From[0]]) > 0 && !k.Encoding.NetChanges && !g.HasOtherWriters(k)
		if !k.AwaitsMoves {
			continue
		}
		for _, name := range rekeyed[k.From[0]] {
			g.Operator(name).markMoves()
		}
	}
}

// markMoves makes two steps of o mark the deletions of moving rows: its verb, and the step before
// the verb that changes the key (o.Key), if there is one.
func (o *OperatorNode) markMoves() {
	o.MarksMoves = true
	if o.Key != nil {
		o.Key.MarksMoves = true
	}
}

// movesBetweenLists reports whether o is a top over a table in which an update can change a row's
// key. In a top-3 by city, a shop that relocates leaves one list and enters another. That cannot
// happen if the key is a constant, because there is only one list then. The result is also false
// for a top that emits whole lists (Rows is false), and for one that only gives each row a new key
// (OnlyRekeys).
func (o *OperatorNode) movesBetweenLists() bool {
	ranked := o.Compiled.Traits.Ranked
	return ranked.Rows && !ranked.OnlyRekeys && o.In.Table && o.Key != nil && !o.Key.Program.Constant()
}

// HasOtherWriters reports whether several streams may write a topic of k.
func (g *Graph) HasOtherWriters(k *SinkNode) bool {
	isOtherWriter := func(other SinkNode) bool { return other.Name != k.Name && k.SharesTopic(&other) }
	return len(k.From) > 1 || slices.ContainsFunc(g.Sinks, isOtherWriter)
}
