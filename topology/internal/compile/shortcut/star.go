package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/verb"
)

// starJoin runs a chain of foreign-key joins as a star; see package star. Take orders that are
// joined with their shops and then with their customers. In a chain, each join stores its own copy
// of every order, and two further entries for its result. A star stores the order once, and asks
// each join only for the matching row. So even a single join costs less as a star. The rows of the
// first table are called facts, and the other tables are called dimensions.
//
// The chain begins with o. All its join keys must come from the facts, and columns may only be
// copied between its joins. No expression in a star can therefore fail.
//
// Every fact asks all joins of a star at once, and then follows each change of their dimensions. An
// inner join may drop nearly all facts, as one with a short watch list does, and only the data can
// tell that. A star therefore ends at an inner join. The joins after it get only the facts that are
// left, and form another star.
//
// If an edit breaks these conditions, the restore converts the state of the star into that of a
// chain, so no backfill is needed.
//
// Example of star_join:
//
//	INSERT INTO report SELECT a.id, b.seats + c.seats FROM shops a
//	LEFT JOIN shops b ON a.code = b.id JOIN shops c ON a.seats = c.id;
//
// Before:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	report-join-b.merge <- report-join-b
//	report-join-b.rows <- report-join-b.merge
//	report-join-c <- report-join-b.rows, shops.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//
// After:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	report-join-c <- shops.rows
//	report-join-c.rows <- report-join-b, report-join-c, shops.rows
func starJoin(g *graph, o *dag.OperatorNode) []offer {
	// A join that an earlier offer has put into a star does not begin another one.
	if g.Shortcuts.StarOf(o.Name) != nil {
		return nil
	}
	whole := g.starFrom(o, star.MaxJoins)
	if whole == nil {
		return nil
	}

	// An edit may end a star, and its in-flight records then need a backfill. A single join gains too
	// little to risk that such an edit is refused.
	whole.Off = whole.Off || len(whole.Star.Joins) == 1 && !g.canRecompute(o)
	offers := g.partsOfStar(whole.Star, func(j star.Join) bool { return j.Inner })
	whole.Off = whole.Off || offers != nil
	offers = append(offers, offer{Shortcut: *whole})

	// A job may have stored other parts: those that end at an inner join with a filtered dimension,
	// or single joins whose results had further readers before an edit.
	isFiltered := func(j star.Join) bool { return j.Inner && g.selectsRows(g.Operator(j.Name)) }
	for _, ends := range []func(star.Join) bool{isFiltered, func(star.Join) bool { return true }} {
		for _, part := range g.partsOfStar(whole.Star, ends) {
			part.Off = true
			offers = append(offers, part)
		}
	}
	return offers
}

// partsOfStar cuts a star after each join for which ends is true. It returns nil if that leaves the
// star whole.
func (g *graph) partsOfStar(whole *star.Layout, ends func(star.Join) bool) (parts []offer) {
	for rest := whole.Joins; len(rest) > 0; {
		n := len(rest)
		if end := slices.IndexFunc(rest, ends); end >= 0 {
			n = end + 1
		}
		if n == len(whole.Joins) {
			return nil
		}
		if part := g.starFrom(g.Operator(rest[0].Name), n); part != nil {
			part.IsPart = true
			parts = append(parts, offer{Shortcut: *part})
		}
		rest = rest[n:]
	}
	return parts
}

// starFrom returns the longest star that begins with o and has at most the given number of joins, or
// nil.
func (g *graph) starFrom(o *dag.OperatorNode, most int) *dag.Shortcut {
	if !g.fitsStar(o) || !g.repeatsFacts(o.Sides[verb.Left].From[0]) {
		return nil
	}

	s := dag.Shortcut{Star: &star.Layout{Version: star.Version}}
	// For each left column of the current join, left tells which table and column it comes from.
	left := inputColumns(star.Fact, &o.Sides[verb.Left].Shape)
	// between names the maps between the previous join and the current one.
	var between []string
	for o != nil && len(s.Star.Joins) < most {
		j, ok := g.starMember(o, len(s.Star.Joins)+1, left)
		if !ok {
			break
		}
		s.Star.Joins = append(s.Star.Joins, j)
		s.Operator, s.Between = o.Name, append(s.Between, between...)
		o, between, left = g.nextOfChain(o, j.Results)
	}

	// s.Operator is the last join, whose table has the results. If the order of keys matters
	// downstream, a star would give wrong results. It is then not even offered as Off, because a job
	// that already has the star would keep it.
	if s.Star.Joins == nil || g.ordersKeys(g.Operator(s.Operator)) {
		return nil
	}
	// Another rule may let one of the joins test a comparison from WHERE (Pairing). That join needs
	// the columns of its left rows, so the star is turned off.
	s.Off = slices.ContainsFunc(g.Shortcuts, func(other *dag.Shortcut) bool {
		return other.Pairing != nil && !other.Off && s.Star.Index(other.Operator) >= 0
	})
	return &s
}

// selectsRows reports whether a condition of the query removes rows from the dimension of the join
// o, either on its way from its table, or by a shortcut of the join.
func (g *graph) selectsRows(o *dag.OperatorNode) bool {
	skipsRows := func(s *dag.Shortcut) bool {
		return s.Operator == o.Name && s.Side == verb.Right && s.Test != nil && !s.Off
	}
	return slices.ContainsFunc(g.longestPathTo(o.Sides[verb.Right].From[0]).steps, isFilter) ||
		slices.ContainsFunc(g.Shortcuts, skipsRows)
}

// fitsStar reports whether o is a foreign-key join of typed rows that takes each change at once,
// and whose input tables keep all their rows in state (see hindersScan). o may be nil.
func (g *graph) fitsStar(o *dag.OperatorNode) bool {
	j := anyJoin(o)
	// A join with its own on_error, with readers that get a stream, or with its own plan for
	// finding matches (Pairing) stays in a chain.
	if j == nil || !j.state.JoinsStar() || o.OnError != nil || o.Unpacks || o.Pairing != nil {
		return false
	}
	isUnfit := func(s dag.SideNode) bool { return s.Shape.Format != format.Row || len(s.From) != 1 }
	// A change may have to wait if the results have event time, or if the join has a sorted copy.
	// It may also wait if a reader (Demand.Sorted) or the join itself has a TTL, because an
	// operator with a TTL may sort a backlog by time.
	waits := o.Out.Timed || o.Demand.Sorted || o.Pace.Copied || g.TTLOf(o) > 0
	return !waits && !slices.ContainsFunc(o.Sides, isUnfit) && !g.hindersScan(inputs(o))
}

// repeatsFacts reports whether the old row of each change in a stream is sure to equal the row that
// the readers got earlier. A star relies on that. If the old and the new version of an order name
// the same shop, the star does not look that shop up again.
//
// A table stores its old rows, but the maps and filters downstream of it compute theirs again, so
// their expressions must neither vary nor fail. Suppose that one fails for a new row, which is
// dropped, and an edit then adds a guard that excuses the error. The row's next change would have
// an old row that the readers never got.
func (g *graph) repeatsFacts(stream string) bool {
	isUnsafe := func(own dag.VerbExpression) bool { return mayVary(own) || own.Program.CanFail() }
	hasUnsafe := func(o *dag.OperatorNode) bool { return slices.ContainsFunc(o.Expressions, isUnsafe) }
	p := g.longestPathTo(stream)
	if slices.ContainsFunc(p.steps, hasUnsafe) {
		return false
	}

	// A top that only gives a table a new key stores no rows under the rule own_key. The old rows
	// then come from further upstream.
	if o := g.Operator(p.start); o != nil && o.Compiled.Traits.Ranked.OnlyRekeys && o.In.Table {
		return len(o.From) == 1 && g.repeatsFacts(o.From[0])
	}
	return g.RowsOf(p.start) != nil
}

// inputColumns returns all columns of one input of a star. The inputs are numbered: the facts are
// star.Fact, and the dimension of the nth join is n.
func inputColumns(input int, s *format.Shape) (columns []star.Column) {
	for i, c := range s.Fields.Columns {
		columns = append(columns, star.Column{Input: input, Index: i, Text: prune.InTail(c.Type)})
	}
	return columns
}

// starMember describes the join o as a part of a star. input is the number of its dimension, and
// left tells which table and column each of its left columns comes from. ok is false if the join
// key can fail or reads a column of a dimension, or if a result column is more than a copy.
func (g *graph) starMember(o *dag.OperatorNode, input int, left []star.Column) (j star.Join, ok bool) {
	side := &o.Sides[verb.Left]
	if len(left) == 0 || !g.isSafeKey(side) {
		return j, false
	}

	right := inputColumns(input, &o.Sides[verb.Right].Shape)
	j = star.Join{Name: o.Name, Inner: !anyJoin(o).state.EmitsUnmatched(verb.Left), Width: len(right), Left: left}
	for at, c := range side.Shape.Fields.Columns {
		if !expr.ReadsField(side.Key.Program.SQL(), c.Name) {
			continue
		}
		if left[at].Input != star.Fact {
			return j, false
		}
		j.Key = append(j.Key, at)
	}

	shapes := []*format.Shape{&side.Shape, &o.Sides[verb.Right].Shape}
	j.Results, ok = copiedColumns(o, o.Copies(), shapes, [][]star.Column{left, right})
	return j, ok
}

// isSafeKey reports whether the key of a side depends only on the columns of a row, and cannot
// fail. The key must not read the record's key or metadata (expr.Part). It must read each column in
// the type that the column has, because a conversion can fail. A key with a float can fail too,
// because a NaN from a pipeline file has no text in a key.
func (g *graph) isSafeKey(side *dag.SideNode) bool {
	key := side.Key.Program.SQL()
	return key != nil && !key.CanFail() && key.Repeatable() && !key.Contains(func(e *expr.Expr) bool {
		return e.Op == expr.Part || e.Op == expr.Field && !g.isCopy(side.From[0], e) || e.Type.Holds(types.Double)
	})
}

// isCopy reports whether e reads a column of a stream in the type in which a map has computed it.
// Any other read may convert the value, or fail. isCopy finds that map by following the column
// upstream through joins that copy it, filters, and tops that only change the key (OnlyRekeys).
func (g *graph) isCopy(stream string, e *expr.Expr) bool {
	for field := fieldOf(e); field != ""; {
		switch o := g.Operator(stream); {
		case isMap(o):
			computed := columnsOf(o)[field]
			return computed != nil && computed.Type == e.Type
		case anyJoin(o) != nil:
			from := o.Copies()[field]
			streams := o.Sides[from.Input].From
			if len(streams) != 1 {
				return false
			}
			stream, field = streams[0], from.Name
		case isFilter(o), o != nil && o.Compiled.Traits.Ranked.OnlyRekeys && len(o.From) == 1:
			stream = o.From[0]
		default:
			return false
		}
	}
	return false
}

// copiesOf returns the columns that the map o only copies.
func (g *graph) copiesOf(o *dag.OperatorNode) map[string]dag.Field {
	copies := o.Copies()
	for name, e := range columnsOf(o) {
		if g.isCopy(o.From[0], e) {
			copies[name] = dag.Field{Name: e.Name}
		}
	}
	return copies
}

// copiedColumns tells which table and column of the star each result column of o comes from.
// origins tells that for each column of each input of o, and copies has the input field that each
// result copies. ok is false if a result is not a copy, or changes its type.
func copiedColumns(
	o *dag.OperatorNode, copies map[string]dag.Field, sides []*format.Shape, origins [][]star.Column,
) (all []star.Column, ok bool) {
	for _, c := range o.Out.Fields.Columns {
		from, isCopy := copies[c.Name]
		fields := &sides[from.Input].Fields
		at := fields.Index(from.Name)
		if !isCopy || at < 0 || fields.Columns[at].Type != c.Type {
			return nil, false
		}
		all = append(all, origins[from.Input][at])
	}
	return all, true
}

// nextOfChain returns the join that continues the chain after o, or nil. That join must be the only
// reader of o, and read it as its left side. Maps that only copy columns may lie in between, and
// between names them. results tells where each column of o comes from, and left tells the same for
// the left columns of the next join.
func (g *graph) nextOfChain(
	o *dag.OperatorNode, results []star.Column,
) (next *dag.OperatorNode, between []string, left []star.Column) {
	left = results
	for next = g.onlyReader(o); isMap(next) && next.OnError == nil; next = g.onlyReader(o) {
		var ok bool
		left, ok = copiedColumns(next, g.copiesOf(next), []*format.Shape{&next.In}, [][]star.Column{left})
		if !ok {
			return nil, nil, nil
		}
		o, between = next, append(between, next.Name)
	}

	if !g.fitsStar(next) || next.Sides[verb.Left].From[0] != o.Name {
		return nil, nil, nil
	}
	return next, between, left
}

// ordersKeys reports whether a result downstream of the table of o depends on the order in which
// different keys change. A star does not keep that order: a fact that waits for the row of a
// dimension is overtaken by one that does not.
func (g *graph) ordersKeys(o *dag.OperatorNode) bool {
	tables := map[string]bool{o.Name: true}
	for i := range g.Operators {
		next := &g.Operators[i]
		if !slices.ContainsFunc(inputs(next), func(name string) bool { return tables[name] }) {
			continue
		}

		tables[next.Name] = next.Out.Table
		traits := &next.Compiled.Traits
		// The order is irrelevant to an operator that handles each row alone, to one whose state
		// follows from the current rows, and to the verb merge (Merger) without a key of its own.
		ignoresOrder := next.PassesTable() || isRecomputable(next) || next.Merger() != nil && next.Key == nil
		// The order also shows if the changes become a stream, and if several rows can get one key
		// and the latest of them wins.
		if !ignoresOrder || next.Unpacks || traits.LatestWins && !traits.UniqueKey {
			return true
		}
	}
	return false
}
