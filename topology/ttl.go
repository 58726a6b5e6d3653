package topology

import (
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/duration"
	"github.com/weirstream/weir/topology/aggregate"
)

// minLifetime is the shortest time for which a key may be kept.
const minLifetime = time.Second

// lifetime reads ttl and ttl_time; nil where keys are kept for ever.
func (c *compilation) lifetime(path string, o OperatorSpec) *aggregate.Lifetime {
	life := &aggregate.Lifetime{By: aggregate.EventTime}
	if kinds := []string{string(aggregate.EventTime), string(aggregate.ProcessingTime)}; o.TTLTime != "" && !slices.Contains(kinds, o.TTLTime) {
		c.fault(path+".ttl_time", "%q is not a time characteristic%s", o.TTLTime, oneOf(o.TTLTime, kinds))
	} else if o.TTLTime != "" {
		life.By = aggregate.TimeKind(o.TTLTime)
	}
	if o.TTL == "" {
		if o.TTLTime != "" {
			c.fault(path+".ttl_time", "has no effect without ttl")
		}
		return nil
	}
	var err error
	if life.TTL, err = duration.Parse(o.TTL); err != nil || life.TTL < minLifetime {
		c.fault(path+".ttl", "%q is not a valid TTL, expected a duration such as 24h or 7d, from %v to %dh; "+
			"without a ttl, keys never expire", o.TTL, minLifetime, int64(math.MaxInt64/time.Hour))
	}
	return life
}
