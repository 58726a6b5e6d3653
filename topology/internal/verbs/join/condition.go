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
	if j.makesTable() {
		j.On = j.on.Source()
	}
}

// matches reports whether a pair has both sides, and meets join.on and the filters of pairing.Plan.
func (o *output) matches(result *record.Record, pair [2]half) (bool, error) {
	meets, err := o.meetsOn(result, pair)
	if !meets || o.pairing.Pairs == nil {
		return meets, err
	}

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

// matchesOrReject is matches that applies on_error to a pair for which join.on fails. That pair is
// no match.
func (o *output) matchesOrReject(result *record.Record, pair [2]half) (bool, error) {
	matches, cause := o.matches(result, pair)
	if cause != nil {
		return false, o.rejectPair(result, pair, cause)
	}
	return matches, nil
}

// matched is matches for a pair that has met before. An error was reported then.
func (o *output) matched(result *record.Record, pair [2]half) bool {
	matches, err := o.matches(result, pair)
	return matches && err == nil
}
