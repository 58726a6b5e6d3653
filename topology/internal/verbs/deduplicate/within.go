package deduplicate

import (
	"time"

	"github.com/weirstream/weir/topology/verb"
)

// forever is longer than the distance of any two times. A key that passes under it gets no timer.
const forever = 1 << 60

// compileWithin returns the option within, in milliseconds.
func compileWithin(c *verb.Compiler) int64 {
	within := c.Args.Get("deduplicate").Get("within")
	if within.Text == "forever" {
		return forever
	}
	return c.Duration(within, time.Millisecond).Milliseconds()
}
