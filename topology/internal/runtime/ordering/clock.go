package ordering

import "github.com/weirstream/weir/topology/verb"

const clockKey, wallClock = "clock", "wall"

// WallClockTimers is the verb.Nondeterminism.Kind of an operator whose timers go by the wall clock.
// Unlike with now(), a replay can have other records, and not only other values in them.
const WallClockTimers = "wall_clock_timers"

// ClockProperty describes the key of a verb's section that chooses the clock of its timers.
func ClockProperty() verb.Property {
	return verb.Property{
		Name: clockKey, Enum: []string{wallClock}, Changeable: true,
		Doc: "With wall, the operator goes by the wall clock even if its input has event time. " +
			"It then takes the records as they arrive, and its results have no event time.",
	}
}

// OnWallClock reads ClockProperty in a section, and returns the value for
// verb.Compiled.IgnoresEventTime. If that is true, it also takes the event time from c.In.
func OnWallClock(c *verb.Compiler, section verb.Arg) bool {
	onWallClock := section.Get(clockKey).Text == wallClock
	c.In.Timed = c.In.Timed && !onWallClock
	return onWallClock
}
