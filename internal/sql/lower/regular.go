package lower

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
)

func expires(side *check.Side) bool { return connector.Expires(side.TTL) }

// sideTTL returns an entry of join.ttl.
func sideTTL(side *check.Side) string {
	if expires(side) {
		return side.TTL
	}
	return "forever"
}

// sideBound describes what limits the stored rows of a side. If nothing does, it refuses a job.
func (l *lowering) sideBound(r *check.Relation, side *check.Side) string {
	switch {
	case expires(side) && side.Grows():
		return "expire after " + side.TTL
	case !side.Grows():
		return "are bounded by their table"
	case side.TTL == "" && l.Local == nil:
		l.report.Errorf(r.Pos, "the join would keep every row of %s forever; SET 'table.exec.state.ttl' to a duration, "+
			"or to '0' to accept that; time bounds or FOR SYSTEM_TIME AS OF need no TTL", side.Alias())
	}
	return "are kept forever"
}

func (l *lowering) regularBound(r *check.Relation) string {
	return fmt.Sprintf("left rows %s, and right rows %s", l.sideBound(r, r.Join.Left), l.sideBound(r, r.Join.Right))
}

// regular completes the operator o of a regular join.
func (l *lowering) regular(o section, r *check.Relation) {
	j, verb := r.Join, o.sub("join")
	if !j.Broadcast {
		verb.setExpr("key", j.Right.Key, l.guards.OfKey(r, j.Right)...)
	}
	verb.setList("ttl", sideTTL(j.Left), sideTTL(j.Right))
	if j.OnArrival && l.timed[j.Left.Input] && l.timed[j.Right.Input] {
		o.set("order", "arrival")
	}
	if j.Type == syntax.Semi && !r.Updating { // a row of a stream never loses its match
		o.set("table", "false")
	}
}

// warnOfOutlivingRows warns about each step that stores the changing rows of a join with a TTL.
// Expiry emits nothing, so such a step never removes them.
func (l *lowering) warnOfOutlivingRows(out *check.Output) {
	hasTTL := func(r *check.Relation) bool { return r.Join != nil && (expires(r.Join.Left) || expires(r.Join.Right)) }
	for _, r := range upstream(nil, out.Relation) {
		if stores := r.Rank != nil || r.Query != nil && r.Query.Group != nil; !stores || l.Local != nil {
			continue
		}
		if in := r.Inputs()[0]; in.Updating && in.Grows && slices.ContainsFunc(upstream(nil, in), hasTTL) {
			l.report.Warnf(r.Pos, "this step keeps every key forever, because the TTL of the join before it deletes no result; "+
				"to bound the state, give the join time bounds")
		}
	}
}
