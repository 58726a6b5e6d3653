package join

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// forever is the join.ttl of a side whose rows never expire.
const forever = "forever"

// regular compiles a join that stores both sides.
func (c *compiler) regular(two *verb.TwoInputs) {
	j, left, right := c.join, &c.join.sides[verb.Left], &c.join.sides[verb.Right]
	j.Kind, j.OfTable = regular, [2]bool{left.Shape.Table, right.Shape.Table}
	c.refuse("stored rows, which join.ttl selects", "between", "at", "preload")
	if !j.Broadcast {
		c.refuse("stored rows, whose number is not limited", "max_per_key")
		if key := c.args.Get("key"); !key.Given() && !right.Shape.Table {
			c.Errorf(key, "is missing, expected the expression that %s is joined by; key: key keeps the record's key",
				right.Name)
		}
	}
	switch ttl := c.args.Get("ttl"); {
	case right.File:
		c.Errorf(ttl, "%s is a file, whose changes would not update stored rows; remove join.ttl, "+
			"or put the file into a topic", right.Name)
	case len(ttl.Items) == 1, len(ttl.Items) == 2:
		j.TTL = [2]int64{c.ttl(ttl.Items[0]), c.ttl(ttl.Items[len(ttl.Items)-1])}
	default:
		c.Errorf(ttl, "expected one value for both sides or one for each, such as 1h or [1h, forever]")
	}
	c.In.Timed = left.Shape.Timed && right.Shape.Timed
	j.arrival = ordering.OnArrival(c.Compiler)
	// If the join works on arrival and its results are a table, they get no event time. Otherwise
	// the operators downstream would sort the changes by time, and so apply them in another order
	// than the join has made them in.
	j.Ordered = c.In.Timed && (!j.arrival || !j.makesTable())
	two.Timed, two.ByPair = j.Ordered, j.makesTable()
	two.Warnings = j.outlastChanges()
	two.FinalAfter = j.finalAfter()
}

// outlastChanges extends the TTL of a table to the time in which its rows can change. The join
// could not take back the results of a row that has expired, so a changed row would count twice.
//
// A TTL that already covers that time stays. If the rows can change at any time until a final
// change ends them, the TTL applies only to final rows (State.FinalTTL). In the other cases the TTL
// is raised or removed, with a warning.
//
// FinalAfter of a side is the age after which its rows no longer change, or 0 if there is no such
// age. Shape.Final is true if the side sends final changes.
func (j *join) outlastChanges() (warnings []string) {
	for side, name := range sideNames {
		ttl, final := j.TTL[side], j.sides[side].FinalAfter
		if !j.OfTable[side] || ttl == 0 || final > 0 && ttl >= final.Milliseconds() {
			continue
		}
		if final == 0 && j.sides[side].Shape.Final {
			j.TTL[side], j.FinalTTL[side] = 0, ttl
			continue
		}

		effect := "at any time, so the join keeps them until they are deleted"
		j.TTL[side] = final.Milliseconds()
		if final > 0 {
			effect = fmt.Sprintf("for %v, so the join keeps them that long", duration.Format(final))
		}
		warnings = append(warnings, fmt.Sprintf("the TTL of the %s side has no effect: its rows can change %s", name, effect))
	}
	return warnings
}

// finalAfter returns the age after which no result of the join changes, or 0 if there is no such
// age (verb.TwoInputs.FinalAfter). A pair is final once either row has expired. A result without
// the other side, such as that of an unmatched row, is final only once its own row has expired.
// State.counts tells whether the rows of a side can have such a result.
//
// In the order of arrival, no age is safe. Each subtask then takes its clock from the records that
// it has seen, so a reader's clock can be ahead by any amount.
func (s *State) finalAfter() time.Duration {
	if !s.Ordered {
		return 0
	}
	left, right := s.TTL[verb.Left], s.TTL[verb.Right]
	age := min(cmp.Or(left, right), cmp.Or(right, left))
	for side := range uint8(len(sideNames)) {
		switch {
		case !s.counts(side):
		case s.TTL[side] == 0:
			return 0
		default:
			age = max(age, s.TTL[side])
		}
	}
	return time.Duration(age) * time.Millisecond
}

// ttl returns milliseconds, and 0 for forever.
func (c *compiler) ttl(a verb.Arg) int64 {
	if a.Text == forever {
		return 0
	}
	d, err := duration.Parse(a.Text)
	if err != nil || d < time.Millisecond {
		c.Errorf(a, "%q is not a valid value, expected %s or a duration of at least 1ms, such as 1h", a.Text, forever)
	}
	return d.Milliseconds()
}

// checkType reports a join.type that the kind of the join lacks. A broadcast cannot emit unmatched
// right rows. The types right, semi and anti need a regular join or an interval join. A broadcast
// lookup can be a semi or an anti join too.
func (c *compiler) checkType() {
	switch j, a := c.join, c.args.Get("type"); {
	case j.Broadcast && j.keepsUnmatched(verb.Right):
		c.Errorf(a, "%s cannot be used with broadcast, because no subtask sees all left rows; "+
			"give both sides a constant key instead", j.Type)
	case j.Broadcast || j.Kind == regular || j.Kind == interval:
	case j.filters() || j.Type == rightJoin:
		c.Errorf(a, "%s needs a join that stores both sides; set join.ttl to a duration or to %s", j.Type, forever)
	}
}

// compareTTL describes a change of join.ttl. The change does not affect the expiry timers of the
// stored rows: an existing timer keeps its time, and a row without one gets none. option is the
// name that the messages use for join.ttl.
func (s *State) compareTTL(was *State, option string) (c verb.Comparison) {
	// The stored table of results lacks those of expired rows, and only the TTL shows that. Without
	// it, a later edit would take the table for complete.
	if was.Forgets() && !s.Forgets() {
		c.Refusal = "it has no TTL any more, but its table lacks the rows that have expired; " +
			"to keep all further rows, use a long TTL such as 36500d"
		return c
	}
	for side, name := range sideNames {
		switch before, now := cmp.Or(was.TTL[side], was.FinalTTL[side]), cmp.Or(s.TTL[side], s.FinalTTL[side]); {
		case before == now:
		case before == 0:
			c.Warnings = append(c.Warnings,
				fmt.Sprintf("the %s side has gained a %s, but the rows that are already stored may stay", name, option))
		case now != 0 && now < before:
			c.Notes = append(c.Notes,
				fmt.Sprintf("the %s %s is shorter; stored rows may stay until the old one ends", name, option))
		default:
			c.Notes = append(c.Notes, fmt.Sprintf("the %s %s is longer; rows that have expired do not return", name, option))
		}
	}
	return c
}
