package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/row"
)

// narrowJoin lets a join of tables store null for the columns that no reader uses, as in a view with
// SELECT *. The join also ignores each update of only such columns. The steps before the join still
// compute them, so the rule hides no error.
//
// The rule needs no setting, because the sources keep their whole rows. If an edit reads another
// column, a backfill computes the join again, and all of its readers with it. So a new join takes
// the shortcut only if that is possible, and gives those readers the rows that they have already.
//
// Example of narrow_join:
//
//	CREATE VIEW placed AS SELECT s.*, c.country FROM shops s JOIN cities c ON s.city = c.id;
//	INSERT INTO report SELECT country, SUM(seats) FROM placed GROUP BY country;
//
// Before:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	placed-join-c-key <- cities.rows
//	placed-join-c-key.rows <- placed-join-c-key
//	placed-join-c <- shops.rows, placed-join-c-key.rows
//	placed-join-c.merge <- placed-join-c
//	placed-join-c.rows <- placed-join-c.merge
//	report-group <- placed-join-c.rows
//	report-group.rows <- report-group
//
// After:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	placed-join-c <- shops.rows, cities.rows
//	    stores only seats of input 1
//	    stores only country of input 2
//	placed-join-c.rows <- placed-join-c, shops.rows
//	report-group <- placed-join-c.rows
//	report-group.rows <- report-group
func narrowJoin(g *graph, o *dag.OperatorNode) []offer {
	j := anyJoin(o)
	isUnfit := func(s dag.SideNode) bool { return s.Shape.Format != format.Row }
	if j == nil || !j.state.JoinsByRowKey() && !j.state.PairsTables() || slices.ContainsFunc(o.Sides, isUnfit) {
		return nil
	}

	s := dag.Shortcut{Operator: o.Name}
	var saves, hides bool
	for side := range o.Sides {
		used := g.used.byVerb(o, side, g.used.streams[o.Name])
		hides = hides || hidesChanges(used, g.seen.byVerb(o, side, g.seen.streams[o.Name]))

		var narrows *skip.Columns
		schema, kept := o.Sides[side].Shape.Fields, used.Union(g.keyColumns(o, side))
		if slices.ContainsFunc(schema.Columns, func(c row.Column) bool { return !kept.Has(c.Name) }) {
			narrows, saves = skip.KeepColumns(schema, kept.Names()), true
		}
		s.Fields, s.Narrows = append(s.Fields, used.Names()), append(s.Narrows, narrows)
	}

	// A join that has dropped columns needs the offer even if it is off.
	blocked := hides || !g.canRecompute(o)
	s.Off = blocked || !saves || !g.selectsUnused(o) || !g.recomputesUnnoticed(o)
	s.Retires = blocked && !g.prunesState
	// The shortcut of pruneBeforeJoin has the same ID. It goes first, unless only this one is on.
	if other := pruneBeforeJoin(g, o); other != nil && (s.Off || !other[0].Off) {
		return nil
	}
	return []offer{{Shortcut: s}}
}

// selectsUnused reports whether a map behind o and its filters copies a column that nothing uses.
// Without such a view, a join could drop only its keys, which is not worth a backfill after an edit.
func (g *graph) selectsUnused(o *dag.OperatorNode) bool {
	return slices.ContainsFunc(g.readers[o.Name], func(reader *dag.OperatorNode) bool {
		if isFilter(reader) {
			return g.selectsUnused(reader)
		}
		return isMap(reader) && unusedCopies(reader, g.used.streams[reader.Name]) != nil
	})
}

// keyColumns returns the columns from which one side of a join gets its join key. A top before the
// join may have set that key already.
func (g *graph) keyColumns(o *dag.OperatorNode, side int) needed.Columns {
	columns := rewrite.ReadByKey(g.Graph, o, side)
	if top := g.rekeyingTop(o.Sides[side].From); top != nil {
		columns = columns.Union(rewrite.ReadByKey(g.Graph, top, 0))
	}
	return columns
}

// rekeyingTop returns the only stream in from if that is a top which just gives a table another key.
// Otherwise it returns nil.
func (g *graph) rekeyingTop(from []string) *dag.OperatorNode {
	if o := g.Operator(from[0]); len(from) == 1 && o != nil && o.Compiled.Traits.Ranked.OnlyRekeys && o.In.Table {
		return o
	}
	return nil
}

// beforeRekeying returns the inputs of the rekeyingTop of from, or from itself if there is none.
func (g *graph) beforeRekeying(from []string) []string {
	if top := g.rekeyingTop(from); top != nil {
		return top.From
	}
	return from
}

// recomputesUnnoticed reports whether a backfill of the join o, which must be possible, would give
// the readers that an edit has not changed the same rows again, and would call no service.
func (g *graph) recomputesUnnoticed(o *dag.OperatorNode) bool {
	if !g.isMadeOfSourceTables(o) || g.seesLatePairs(o) {
		return false
	}
	for _, side := range o.Sides {
		// The error of a key is held under the row that has caused it, which must not change its form.
		repeats := g.repeatsRows(side.From) || joinsByRowKey(g.Operator(side.From[0]))
		if !repeats || side.Key != nil && side.Key.Program.CanFail() {
			return false
		}
	}

	for name := range g.downstream(o) {
		if !followsRows(g.Operator(name)) {
			return false
		}
	}
	return true
}

// repeatsRows reports whether the maps and filters that lead to a side of a join give the same
// results each time that they see a row. At least one of them must be a map. When the row changes
// later, its old version passes them again, and the join must get what it got the first time.
func (g *graph) repeatsRows(from []string) bool {
	from = g.beforeRekeying(from)
	steps := g.longestPathTo(from[0]).steps
	varies := func(o *dag.OperatorNode) bool { return slices.ContainsFunc(o.Expressions, mayVary) }
	return len(from) == 1 && slices.ContainsFunc(steps, isMap) && !slices.ContainsFunc(steps, varies)
}

// followsRows reports whether the results of o are a table that depends only on the current rows of
// its inputs. Those of a lookup or a call also depend on when they were computed.
func followsRows(o *dag.OperatorNode) bool {
	switch {
	case !o.Out.Table:
		return false
	case o.Op == dag.Join:
		return !o.Compiled.TwoInputs.AwaitsTable
	case o.Op == dag.Aggregate, o.Op == dag.TopN, o.Compiled.Traits.UniqueKey:
		return true
	}
	return (isMap(o) || isFilter(o)) && o.Rows == nil
}
