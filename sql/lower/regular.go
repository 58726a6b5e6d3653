package lower

import (
	"fmt"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A regular join stores the rows of both sides, and keeps its results up to date. This file writes
// the options that limit its state, TTLs and time bounds, and warns if nothing does.

func expires(side *relation.Side) bool { return connector.Expires(side.TTL) }

// sideTTL returns an entry of join.ttl.
func (l *lowering) sideTTL(side *relation.Side) string {
	if ttl := l.expiry.ofSide(side); connector.Expires(ttl) {
		return ttl
	}
	return "forever"
}

// sideBound describes what limits the stored rows of a side. If nothing does, a job gets a warning.
func (l *lowering) sideBound(r *relation.Relation, side *relation.Side) string {
	switch ttl := l.expiry.ofSide(side); {
	case side.Until != nil:
		return "end with their time bound (weir.bounded_joins)"
	// The side is a table whose rows leave the join's state when they are deleted. If they become
	// final instead, the next case applies, with the TTL that makes them final.
	case !side.Grows() && l.expiry.final[side.Input] == "":
		return "are bounded by their table"
	case connector.Expires(ttl):
		return "expire after " + ttl
	// A TTL of connector.Forever accepts the growth, and so gets no warning.
	case ttl == "" && l.Local == nil:
		fix := l.expiry.fixFor(r)
		if r.Join.Filters() {
			fix += "; a subquery with time bounds needs no TTL"
		} else {
			fix += "; time bounds or FOR SYSTEM_TIME AS OF need no TTL"
		}
		l.report.Warnf(r.Pos, "the join keeps every row of %s forever; %s", side.Alias, fix)
	}
	return "are kept forever"
}

func (l *lowering) regularBound(r *relation.Relation) string {
	if l.expiry.windows.Closes(r) {
		return endsWithWindow
	}
	return fmt.Sprintf("left rows %s, and right rows %s", l.sideBound(r, r.Join.Left), l.sideBound(r, r.Join.Right))
}

// regular completes the operator o of a regular join with its key, and with the TTLs and time
// bounds that limit its state. It sets the option final if the join's rows become final through its
// own TTL. If an input has final rows already, the results become final with those, and the option
// is not set.
func (l *lowering) regular(o section, r *relation.Relation) {
	j, verb := r.Join, o.sub("join")
	if !j.Broadcast {
		verb.setExpr("key", j.Right.Key, l.guards.OfKey(r, j.Right)...)
	}
	verb.setList("ttl", l.sideTTL(j.Left), l.sideTTL(j.Right))
	l.finalAt(o, r)
	l.until(verb, r)
	if final := l.expiry.final; final[r] != "" && final[j.Left.Input] == "" && final[j.Right.Input] == "" {
		o.set("final", "true")
	}
	// If both inputs have event time, the verb waits for the watermark by default, so a join that
	// must not wait (OnArrival) needs the option.
	if j.OnArrival && l.timed[j.Left.Input] && l.timed[j.Right.Input] {
		o.set("order", "arrival")
	}
	// A semi join of streams never retracts a result, because a stream's rows are never deleted. So
	// its results are a stream too.
	if j.Type == syntax.Semi && !r.Updating {
		o.set("table", "false")
	}
}

// until writes the time bounds of a regular join, if it has any.
func (l *lowering) until(verb section, r *relation.Relation) {
	j := r.Join
	if !j.Bounded() {
		return
	}

	if j.Left.Until != nil {
		verb.setExpr("left_until", j.OfSides(j.Left.Until))
	}
	if j.Right.Until != nil {
		verb.setExpr("right_until", j.OfSides(j.Right.Until))
	}
	// The bounds need event time only on the inputs, and no step downstream uses it; see timedFor.
	if !l.timed[r] {
		verb.set("event_time", "false")
	}
	// A record can be late for a join with time bounds, so the sources need a policy for such records.
	l.inEventTime(r)
}

func isBoundedJoin(r *relation.Relation) bool { return r.Join != nil && r.Join.Bounded() }
