package dlq

import (
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestARedriveAsksIfAGroupMayHaveExpired(t *testing.T) {
	const sum, day = "aggregate: {n: sum(x)}", 24 * time.Hour
	for name, c := range map[string]struct {
		verb string
		// counted is the age of the record before the failed one.
		counted, failed time.Duration
		asks            bool
	}{
		"old dead letter":      {sum + ", ttl: 1d", 3 * day, 3 * day, true},
		"old group":            {sum + ", ttl: 1d", day + time.Hour, 2 * time.Hour, true},
		"out of order":         {sum + ", ttl: 1d", time.Hour, 3 * day, true},
		"processing time":      {sum + ", ttl: 1d, ttl_time: processing", 3 * day, 3 * day, true},
		"ranking":              {"top: {n: 2, by: x}, ttl: 1d", 3 * day, 3 * day, true},
		"input within the TTL": {sum + ", ttl: 1d", time.Hour, time.Hour, false},
		"very long TTL":        {sum + ", ttl: 36500d", 3 * day, 3 * day, false},
		"no TTL":               {sum, 3 * day, 3 * day, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, timed, filterA+", b: {from: a, key: k, "+c.verb+"}", sinkB)
			for _, age := range []time.Duration{c.counted, c.failed} {
				b.Produce("in", kafkatest.Record{Value: []byte("v"), Time: time.Now().Add(-age)})
			}
			b.reject("a", "bad", b.ReadCommitted("in")[1])

			o := Options{Accept: []string{Late, Overwrites}}
			if c.asks {
				b.redrive(o, "0 now, 0 before, refused: expired", "")
				o.Accept = append(o.Accept, Expired)
			}
			b.redrive(o, "1 now, 0 before", "v")
		})
	}
}
