package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/join"
)

// ownKey saves one stored copy of a table. If the right table of a join is not keyed by the join
// key, the SQL compiler inserts a top that changes its key. That top stores the rows, in case two
// of them get the same key. No two rows can if the new key contains the primary key of the source.
// With the shortcut, the rows still get their new key, but the top stores nothing. All changes of
// one new key come from one row of the source, so they keep their order.
//
// Below, the top report-join-c-key changes the key of each city from its id, such as 7, to the
// array [7]. No two cities share an id, so the join can take its rows directly from cities.rows.
//
// Example of own_key:
//
//	INSERT INTO report SELECT s.id, country FROM shops s JOIN cities c ON city = c.id;
//
// Before:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-c-key <- cities.rows
//	report-join-c-key.rows <- report-join-c-key
//	report-join-c <- shops.rows, report-join-c-key.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//
// After:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-c <- shops.rows, cities.rows
//	report-join-c.rows <- report-join-c, shops.rows
func ownKey(g *graph, o *dag.OperatorNode) []offer {
	traits, reader := &o.Compiled.Traits, g.onlyReader(o)
	// OnlyRekeys marks a top that passes each row unchanged, unless another row has the same key.
	// The rule is for such a top whose table only a join reads. It leaves out a top with the
	// option latest (LatestWins), which keeps the row of each key that has changed last.
	if !traits.Ranked.OnlyRekeys || traits.LatestWins || !o.Out.Table || reader == nil || reader.Op != dag.Join {
		return nil
	}

	// Only maps and filters may lie between the source and the top. Each column of the primary key
	// must pass them unchanged, and become a part of the new key.
	p := g.longestPathTo(o.From[0])
	source := g.Source(p.start)
	if source == nil || source.Decoding.PrimaryKey() == nil {
		return nil
	}

	parts, _ := keyParts(o.Key)
	for _, column := range source.Decoding.PrimaryKey() {
		copies := func(part *expr.Expr) bool { return fieldOf(p.atStart(part)) == column && isExact(part.Type) }
		if !slices.ContainsFunc(parts, copies) {
			return nil
		}
	}

	// If an edit removes the primary key, the shortcut no longer holds, and a backfill must compute
	// the top and its readers again. So a new job takes the shortcut only if that would be
	// possible.
	off := !g.readersFollow(o)
	// RowsOf names the table whose rows the join gets in place of those of the top.
	return []offer{{Shortcut: dag.Shortcut{Operator: o.Name, RowsOf: source.Name + stepname.Rows, Off: off}}}
}

// readersFollow reports whether a backfill that computes the table of o again can also compute all
// state downstream that is made from it. No sink of those tables may share its topic with another
// writer, because a tombstone of the backfill could delete that writer's row.
func (g *graph) readersFollow(o *dag.OperatorNode) bool {
	tables := map[string]bool{o.Name: true}
	replaced := func(name string) bool { return tables[name] }
	for i := range g.Operators {
		next := &g.Operators[i]
		if !slices.ContainsFunc(inputs(next), replaced) {
			continue
		}

		tables[next.Name] = next.Out.Table
		if !g.takesScan(next) {
			return false
		}
	}
	return !slices.ContainsFunc(g.Sinks, func(k dag.SinkNode) bool {
		return slices.ContainsFunc(k.From, replaced) && g.HasOtherWriters(&k)
	})
}

// takesScan reports whether a backfill can compute o again: the stored rows of its input tables
// must determine its state and its results. They do not if o rejects late records, or emits the
// changes of its table as a stream (Unpacks).
func (g *graph) takesScan(o *dag.OperatorNode) bool {
	follows := o.PassesTable() || isRecomputable(o) && !o.Compiled.ReportsLate
	return follows && !o.Unpacks && !g.hindersScan(inputs(o))
}

// isExact reports whether t is an integer or a string. Other types may round, and so give two
// primary keys the same value.
func isExact(t types.Type) bool { return t.IsInteger() || t.Kind == types.String }

// hindersScan reports whether one of the streams, or one upstream of them, keeps a backfill from
// scanning its rows. That is so if it has a sorted copy, or if rows leave its state and stay in its
// results. A backfill would miss such rows. They are the final rows of a table or a verb
// (MakesFinal), and the results of a join whose inputs expire (Forgets).
func (g *graph) hindersScan(streams []string) bool {
	for i := 0; i < len(streams); i++ {
		name := streams[i]
		if rows := g.RowsOf(name); rows != nil && rows.State.Forgets() || g.Stream(name).Pace.Copied {
			return true
		}

		if o := g.Operator(name); o != nil {
			if state, joins := o.Compiled.State.(*join.State); joins && state.Forgets() || o.Compiled.MakesFinal {
				return true
			}
			streams = dag.Union(streams, inputs(o))
		}
	}
	return false
}
