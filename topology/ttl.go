package topology

import (
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/aggregate"
)

// minLifetime is the shortest time for which a key may be kept.
const minLifetime = time.Second

// lifetime reads ttl and ttl_time; nil where keys are kept for ever.
func (c *compilation) lifetime(path string, o OperatorSpec) *aggregate.Lifetime {
	life := &aggregate.Lifetime{By: aggregate.EventTime}
	if kinds := []string{string(aggregate.EventTime), string(aggregate.ProcessingTime)}; o.TTLTime != "" && !slices.Contains(kinds, o.TTLTime) {
		c.fault(path+".ttl_time", "%q is no kind of time%s", o.TTLTime, oneOf(o.TTLTime, kinds))
	} else if o.TTLTime != "" {
		life.By = aggregate.TimeKind(o.TTLTime)
	}
	if o.TTL == "" {
		if o.TTLTime != "" {
			c.fault(path+".ttl_time", "has no effect, expected ttl beside it")
		}
		return nil
	}
	var err error
	if life.TTL, err = time.ParseDuration(o.TTL); err != nil || life.TTL < minLifetime {
		c.fault(path+".ttl", "%q is no time to keep keys, expected a duration such as 24h, from %v to %.0fh; without a ttl they are kept for ever", o.TTL,
			minLifetime, math.Floor(time.Duration(math.MaxInt64).Hours()))
	}
	return life
}
