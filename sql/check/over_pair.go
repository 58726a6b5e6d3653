package check

import (
	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// An OVER that is not ordered by time cannot be computed as the rows arrive. It is rewritten as a
// join of the query with itself, which pairs each row with the rows in its frame, and an aggregate
// over those pairs. This file writes the conditions of that join, and the aggregate.

// framePair writes the expressions that compare the current row with a peer, which is any row of
// the same query.
type framePair struct {
	*frameJoin
	// names has the columns of the current row, and peers has the same under another qualifier.
	names *clause.Scope
	peers *derivedTable
}

func (p framePair) call(name string, args ...*syntax.Expr) *syntax.Expr {
	return syntax.CallAt(p.Pos, name, args...)
}

// ofPeer is the syntax.Rewriter that reads the peer in place of the current row.
func (p framePair) ofPeer(e *syntax.Expr) *syntax.Expr {
	if syntax.IsColumnName(e) {
		return syntax.ColumnAt(e.Pos, p.peers.qualifier, e.Name.Text)
	}
	return nil
}

// aggregate returns the aggregate over the peers in the frame that computes call. The frame of a
// rank ends with the current row and its ties. RANK is thus one more than the number of peers that
// sort before the row, and DENSE_RANK is the number of different sort values.
func (p framePair) aggregate(call *syntax.Expr) *syntax.Expr {
	own, peer := p.sortValues()
	one := syntax.LiteralAt(p.Pos, types.Int, "1")
	switch call.Text {
	case "RANK":
		earlier := p.call("COUNT", one)
		earlier.Filter = p.precedes(peer, own)
		return p.call("+", earlier, one)
	case "DENSE_RANK":
		values := p.call("COUNT", p.call("ROW", peer...))
		values.Distinct = true
		return values
	}
	return syntax.Rewriter(p.ofPeer).Expr(call)
}

// conditions returns the conditions that are all true if the peer is in the frame of the current
// row. The peer must have the same partition, and sort neither before the frame's start nor after
// its end.
func (p framePair) conditions() (all []*syntax.Expr) {
	for _, value := range p.Partition {
		// Nulls form a partition too, so the values are normally compared with IS NOT DISTINCT
		// FROM. A time that is never null is compared with = instead: for the bounds of a window,
		// that gives a join whose state ends with the window.
		t := relation.TimingOf(p.names.Try(value), p.names.Columns)
		all = append(all, link{outer: value, nullsMatch: !t.Known || t.Nullable}.condition(p.ofPeer(value)))
	}
	if p.CoversPartition() {
		return all
	}

	own, peer := p.sortValues()
	back, ahead := "-", "+"
	if p.By[0].Descending {
		back, ahead = ahead, back
	}
	// Unbounded is UNBOUNDED PRECEDING, and Endless is UNBOUNDED FOLLOWING.
	if !p.Unbounded {
		all = append(all, p.call("NOT", p.precedes(peer, p.moved(own, back, p.Preceding))))
	}
	if !p.Endless {
		all = append(all, p.call("NOT", p.precedes(p.moved(own, ahead, p.Following), peer)))
	}
	return all
}

// sortValues returns the scalars by which the two rows sort.
func (p framePair) sortValues() (own, peer []*syntax.Expr) {
	for _, key := range p.By {
		value := key.Expr
		if p.names.Try(value).Type.IsComposite() {
			value = p.call("SORT_KEY", value)
		}
		own = append(own, value)
	}
	return own, syntax.Rewriter(p.ofPeer).List(own)
}

// moved returns the sort values of a bound of the frame, such as price - 10 for 10 PRECEDING.
// operator is "+" or "-". A nil distance stands for CURRENT ROW. With a distance there is only one
// sort value; checkRange has made sure of that.
func (p framePair) moved(values []*syntax.Expr, operator string, distance *syntax.Expr) []*syntax.Expr {
	if distance == nil {
		return values
	}
	return []*syntax.Expr{p.call(operator, values[0], distance)}
}

// precedes returns the condition that the sort values a come before b. It is never null. The first
// pair of values that differ decides. If one of the two is null, their comparison is null too, and
// NULLS FIRST or NULLS LAST decides. NaN is the greatest number, as in any ORDER BY.
func (p framePair) precedes(a, b []*syntax.Expr) *syntax.Expr {
	var branches []*syntax.Expr
	for i, key := range p.By {
		operator, null := "<", b[i]
		if key.Descending {
			operator = ">"
		}
		if key.NullsFirst {
			null = a[i]
		}
		decides, ordered := p.call("IS DISTINCT FROM", a[i], b[i]), p.call(operator, a[i], b[i])
		ordered.NaNRule = implied.NaNGreatest
		branches = append(branches, decides, p.call("COALESCE", ordered, p.call("IS NULL", null)))
	}
	return p.call("CASE", append(branches, syntax.LiteralAt(p.Pos, types.Boolean, "FALSE"))...)
}
