package join

import (
	"fmt"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The options join.left_until and join.right_until are expressions that give, for a row of that
// side, the last time at which it can match. The row leaves the state once the watermark has passed
// that time; see until.go. This file compiles those options, and join.event_time.

// untilKeys has the name of the option for each side.
var untilKeys = [2]string{"left_until", "right_until"}

// bounded reports whether the join has one of untilKeys.
func (s *State) bounded() bool { return s.Until != [2]string{} }

// until compiles join.left_until and join.right_until.
func (c *compiler) until() {
	j := c.join
	for side, key := range untilKeys {
		switch a := c.args.Get(key); {
		case !a.Given():
		case j.Kind != regular || j.makesTable() || j.Broadcast:
			c.Errorf(a, "needs an inner join of two streams by key, with join.ttl; set that to forever, or remove %s", key)
		default:
			c.requireTime(a)
			c.untilOf(side, a)
		}
	}
}

// untilOf compiles the bound of one side. It must give an integer and read only that side, because
// it is evaluated for a stored row without a partner.
func (c *compiler) untilOf(side int, a verb.Arg) {
	e, _ := c.Expression(a).(*expression.Program)
	if e == nil {
		return
	}

	if t := e.Type(); t != row.Int && t != row.Any {
		c.Errorf(a, "the expression is of type %s, expected an integer of epoch milliseconds", t)
	}
	for _, name := range e.Names() {
		if of, _ := expression.SideOf(name); of != side {
			c.Errorf(a, "reads %s, expected only fields of %s", name, sideNames[side])
		}
	}
	c.join.until[side], c.join.Until[side] = e, e.Source()
}

// resultTime compiles join.event_time. With false, a regular join with order: arrival works as if
// its inputs had no event time, and its results have none.
func (c *compiler) resultTime(two *verb.TwoInputs) {
	switch j, a := c.join, c.args.Get("event_time"); {
	case a.Text != "false":
	case j.Kind != regular || !j.arrival:
		c.Errorf(a, "false needs join.ttl and order: arrival; set those, or remove join.event_time")
	default:
		j.Ordered, two.Timed = false, false
	}
}

// untilWarnings returns the warnings for an edit that adds, changes or removes join.left_until or
// join.right_until. was describes the stored state.
func (s *State) untilWarnings(was *State) (warnings []string) {
	for side, key := range untilKeys {
		switch before := was.Until[side]; before {
		case s.Until[side]:
		case "":
			warnings = append(warnings,
				fmt.Sprintf("it has gained join.%s, but the %s rows that are already stored may stay", key, sideNames[side]))
		default:
			warnings = append(warnings,
				fmt.Sprintf("join.%s was {%s}; the rows that it has removed match no further records", key, before))
		}
	}
	return warnings
}
