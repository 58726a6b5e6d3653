package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// over_join.go computes some calls with OVER by a join. This file groups those calls by their
// frames, and builds one join for each frame. over_pair.go has its conditions.

// joinsFrame reports whether a join can compute the call e with OVER. A join cannot tell apart rows
// that are equal in PARTITION BY and ORDER BY. That rules out ROW_NUMBER, FIRST_VALUE, LAST_VALUE,
// and a frame that counts ROWS, unless it covers the whole partition. A join can compute RANK,
// DENSE_RANK and the other aggregates.
func joinsFrame(e *syntax.Expr) bool {
	f := e.Frame
	// The join also does not handle a window name that the parser has left unresolved, RESPECT
	// NULLS, IGNORE NULLS on a list such as ARRAY_AGG, or one OVER inside another.
	if f == nil || f.Base.Text != "" || f.RespectNulls || f.IgnoreNulls && e.Listing != nil || nestsOver(e) {
		return false
	}
	if e.Over != nil {
		return e.Text != "ROW_NUMBER"
	}

	known := function.Find(e.Text)
	if known == nil || slices.Contains([]string{"", "first", "last", bind.GroupingCall}, known.Aggregate) {
		return false
	}
	return f.Unit != "ROWS" || f.CoversPartition()
}

func nestsOver(e *syntax.Expr) bool {
	return e.Contains(func(part *syntax.Expr) bool { return part != e && syntax.IsWindowFunction(part) })
}

// frameJoins collects the calls of a query by their frames.
type frameJoins struct {
	// rows has all values that the calls read.
	rows    *derivedTable
	byAlias map[string]*frameJoin
}

// frameJoin is the join for the calls that share a frame. All its expressions read frameJoins.rows.
type frameJoin struct {
	syntax.Frame
	// alias names the state of the join. It depends only on this frame; see frameOf.
	alias string
	// calls are the calls without their OVER. results has a placeholder for each, which join
	// overwrites with the expression for its result.
	calls, results []*syntax.Expr
}

// add assigns the call e to the join of its frame. operand rewrites the arguments of the call, so
// that they read columns of js.rows. add returns a placeholder for the result of the call, which
// frameJoin.join overwrites once it has built the join.
func (js *frameJoins) add(e *syntax.Expr, operand syntax.Rewriter) *syntax.Expr {
	f := js.frameOf(e)
	plain := inOrderOfFrame(*e)
	plain.Frame, plain.Over = nil, nil
	plain.Args, plain.Filter = operand.List(plain.Args), operand.Expr(plain.Filter)

	result := syntax.LiteralAt(e.Pos, types.Null, "NULL")
	f.calls, f.results = append(f.calls, &plain), append(f.results, result)
	return result
}

// inOrderOfFrame makes a function that collects a list, such as ARRAY_AGG, sort its values by the
// ORDER BY of its OVER. It leaves a call alone that has DISTINCT or an ORDER BY of its own.
func inOrderOfFrame(e syntax.Expr) syntax.Expr {
	if e.Listing == nil || e.Listing.By != nil || e.Distinct {
		return e
	}

	e.Listing, e.Args = new(*e.Listing), slices.Clone(e.Args)
	for _, key := range e.Frame.By {
		e.Args, e.Listing.By = append(e.Args, key.Expr), append(e.Listing.By, key.Direction)
	}
	return e
}

// frameOf returns the join for the frame of the call e, and creates it for the first such call. The
// alias of the join is a hash of the sorted partition and of the range. Calls with equal frames
// thus share one join, whose state keeps its name when an edit adds other frames.
func (js *frameJoins) frameOf(e *syntax.Expr) *frameJoin {
	f := &frameJoin{Frame: *e.Frame}
	// A rank ignores its frame clause, and an empty Unit means that there is none. Both get the
	// default frame, from the start of the partition to the current row.
	if e.Over != nil || f.Unit == "" {
		f.CopyExtent(&syntax.Frame{Unbounded: true})
	}

	var parts []string
	f.Partition, f.By = nil, nil
	for _, value := range e.Frame.Partition {
		column := js.rows.add(value)
		f.Partition, parts = append(f.Partition, column), append(parts, column.Name.Text)
	}
	slices.Sort(parts)
	for _, key := range e.Frame.By {
		key.Expr = js.rows.add(key.Expr)
		f.By = append(f.By, key)
	}
	if !f.CoversPartition() {
		parts = append(parts, f.describeRange())
	}

	f.alias = "over-" + expr.ShortHash(fmt.Sprintf("%q", parts))
	if js.byAlias[f.alias] == nil {
		js.byAlias[f.alias] = f
	}
	return js.byAlias[f.alias]
}

// describeRange returns a text that is equal for equal orders and bounds. It is a part of a stored name.
func (f *frameJoin) describeRange() string {
	text := fmt.Sprint(f.Unbounded, f.Endless)
	for _, distance := range []*syntax.Expr{f.Preceding, f.Following} {
		text += ";"
		if distance != nil {
			text += "by " + clause.ScopeOf(nil).Try(distance).Text
		}
	}
	for _, key := range f.By {
		text += fmt.Sprintf(";%q %t %t", key.Expr.Name.Text, key.Descending, key.NullsFirst)
	}
	return text
}

// join joins each row of the input of o with the aggregates over the rows in its frame, and fills
// in the placeholders in f.results. It builds them as a correlated subquery over the same input.
// Each row is in its own frame, so the inner join loses none.
func (f *frameJoin) join(o *enclosing) {
	if o.failed() || !f.checkRange(o) {
		return
	}

	peers := newDerivedTable(o.c, o.base.Names)
	pair := framePair{frameJoin: f, peers: peers, names: o.base.Names}
	step := &syntax.Select{Pos: f.Pos, Grouped: true}
	for _, call := range f.calls {
		step.Items = append(step.Items, syntax.Item{Expr: pair.aggregate(call)})
	}

	s := &subquery{outer: o, alias: f.alias, expr: &syntax.Expr{Pos: f.Pos, Query: &syntax.Select{}}}
	rows := correlation{at: f.Pos, table: peers, in: peers.input(o.base.Relation, o.base.Alias)}
	rows = s.perOuterRow("", rows.where(pair.conditions()...), step)
	o.join(syntax.Inner, rows)
	for i, value := range rows.values {
		*f.results[i] = *value
	}
}

// checkRange reports whether the join can compute the frame, and warns of the cost.
func (f *frameJoin) checkRange(o *enclosing) bool {
	for _, distance := range []*syntax.Expr{f.Preceding, f.Following} {
		if distance == nil {
			continue
		}
		isAmount := distance.Kind == syntax.Literal && (distance.Type.IsNumber() || distance.Type.IsInterval())
		if !isAmount || strings.HasPrefix(distance.Text, "-") || len(f.By) != 1 {
			o.c.Errorf(distance.Pos, "RANGE expects a literal number or INTERVAL that is not negative, and ORDER BY one value")
			return false
		}
	}

	// The join consists of several steps, whose state would expire at different times. If a value of
	// ORDER BY came again after only some steps had forgotten it, the rows in its frame would be
	// counted twice.
	if !f.CoversPartition() && hasTTL(o.c, o.q) {
		o.c.Unsupported(f.Pos, "a TTL for this OVER", "remove the TTL, ORDER BY a column with a WATERMARK, or use a top-N")
		return false
	}
	if !o.c.RunsOnce || !f.CoversPartition() {
		o.c.Warnf(f.Pos, "this OVER is a join, in which ten times the rows of a partition can cost a hundred times "+
			"the work; for large partitions, ORDER BY a column with a WATERMARK, or use GROUP BY or a top-N")
	}
	return true
}

// hasTTL reports whether the script or a hint of the query sets a TTL.
func hasTTL(c *checker, q clause.Context) bool {
	return connector.Expires(c.Session.TTL) || clause.TTLEntries(q.Hints) != nil
}
