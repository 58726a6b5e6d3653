package sourceclock

import (
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// A clock that has read nothing and moved no watermark for stillAfter ticks only every stillTick. The
// process wakes at those times anyway, for its heartbeats.
const (
	stillAfter = time.Second
	stillTick  = 250 * time.Millisecond
)

// nextTick returns when Update must be called again. With a real Kafka, as opposed to a simulation
// or an offline run, that time is aligned to a multiple of c.tick, so that the process wakes up
// once for all its periodic work.
func (c *Clock) nextTick(now instant) time.Time {
	if c.opts.Feed != Kafka {
		return now.wall.Add(c.tick)
	}
	if now.watch.Sub(c.moved) >= stillAfter {
		return sleep.NextTick(now.wall, max(c.tick, stillTick))
	}
	return sleep.NextTick(now.wall, c.tick)
}

// sourceMoved reports whether the last Update has changed the watermark of a source.
func (c *Clock) sourceMoved() bool {
	for i := range c.sources {
		if s := &c.sources[i]; s.watermark != s.previous {
			return true
		}
	}
	return false
}
