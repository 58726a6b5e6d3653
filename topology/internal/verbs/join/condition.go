package join

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// condition compiles join.on.
func (c *compiler) condition() {
	j, a := c.join, c.args.Get("on")
	if !a.Given() {
		return
	}
	if j.on = c.Expression(a); j.on == nil {
		return
	}
	if t := j.on.Type(); t != row.Bool && t != row.Any {
		c.Errorf(a, "the expression is of type %s, expected a condition", t)
	}
	// On goes into the checkpoint, so that a restore can detect an edit of the condition. Only a table
	// has earlier results that such an edit would leave out of date.
	if j.makesTable() {
		j.On = j.on.Source()
	}
}

// matches reports whether a pair has both sides, meets join.on, and passes the later filters that
// the optimizer has moved into the join (pairing.Plan.Filters). result has the key and the
// timestamp that expressions see.
func (o *output) matches(result *record.Record, pair [2]half) (bool, error) {
	meets, err := o.meetsOn(result, pair)
	if !meets || o.pairing.Pairs == nil { // Pairs is nil if there are no such filters
		return meets, err
	}

	// The keys have matched even if a filter drops the pair, so watch.go must not warn of a join
	// whose keys never match.
	o.noteMatch()
	return o.pairing.Passes(pair[0], pair[1]), nil
}

// meetsOn reports whether a pair has both sides and meets join.on. Null counts as false.
func (o *output) meetsOn(result *record.Record, pair [2]half) (bool, error) {
	if both := pair[0].Value != nil && pair[1].Value != nil; !both || o.condition == nil {
		return both, nil
	}
	o.show(result, pair)
	o.ctx.Frame.Load(&o.result)
	switch v, err := o.condition.Eval(o.ctx.Frame); {
	case err != nil:
		return false, fmt.Errorf("on: %w", err)
	case v.IsNull():
		return false, nil
	case v.Kind() != row.IsBool:
		return false, fmt.Errorf("on: the condition is of type %s, expected true or false", v.Kind())
	default:
		return v.Bool(), nil
	}
}

// matchesOrReject reports whether a pair matches. If join.on fails, it applies on_error to the
// pair, which is then no match.
func (o *output) matchesOrReject(result *record.Record, pair [2]half) (bool, error) {
	matches, cause := o.matches(result, pair)
	if cause != nil {
		return false, o.rejectPair(result, pair, cause)
	}
	return matches, nil
}

// matched reports whether a pair that has been tested before matches. If join.on fails, the pair is
// no match. on_error does not apply again, because the first test has reported the error.
func (o *output) matched(result *record.Record, pair [2]half) bool {
	matches, err := o.matches(result, pair)
	return matches && err == nil
}
