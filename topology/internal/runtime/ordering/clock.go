package ordering

import "github.com/weirstream/weir/topology/verb"

const clockKey, wallClock = "clock", "wall"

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
