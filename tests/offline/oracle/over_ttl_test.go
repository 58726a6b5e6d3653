package oracle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
)

// A range extends the TTL, so a random operator rarely meets a pause of exactly that length. Here
// most pauses are within two milliseconds of it. A key ends by its timer or by its next record,
// depending on the order. In a bulk load the Kafka timestamps stand still, so only a sorted key ends.
func TestOverAtTheBoundaryOfItsTTL(t *testing.T) {
	for _, feed := range []string{"event_time/live", "event_time/loaded", "arrival/live", "arrival/loaded"} {
		order, isLoaded := path.Dir(feed), path.Base(feed) == "loaded"
		t.Run(feed, func(t *testing.T) {
			forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
				m := &overModel{gap: 2 + random.Int64N(2)}
				m.add("row_number()", func(_ []event, i int) any { return i + 1 })
				m.addNeighbour("lag", 1, -1)
				events := generate(random, stream{
					source: "a", partitions: 1, count: 80, step: 3, keys: 2, fields: overFields,
				})
				for i := range events {
					events[i].written = 1e12
					if !isLoaded {
						events[i].written += events[i].due
					}
				}

				job := runWithFaults(t, random, windowSource(0)+fmt.Sprintf(`
operators: {o: {from: a, key: k, order: %s, over: {select: {%s}, ttl: %dms}}}
sinks: {o: {from: o, topic: o}}
`, order, strings.Join(m.texts, ", "), m.gap), nil, events)

				if order == "event_time" {
					events = slices.DeleteFunc(events, event.late)
				} else if isLoaded {
					m.gap = math.MaxInt64
				}
				expect(t, "rows", output(t, job, "o"), m.rows(events))
			})
		})
	}
}

func TestOverReleasesTheLastRowWhenItsTTLHasPassed(t *testing.T) {
	job := start(t, strings.Replace(overPipeline("x: lead(v)"), "select:", "ttl: 10ms, select:", 1), 1, nil)
	send(t, job, timedEvent("a", 100, 1))

	for now := int64(107); now <= 112; now++ {
		other := timedEvent("a", now, 2)
		other.key = "other"
		send(t, job, other)
		must(t, job.Commit(t.Context()))

		if got := output(t, job, "o")["k"]; (len(got) == 1) != (now >= 110) {
			t.Fatalf("at the watermark %d, the record of time 100 has the rows %v", now, got)
		}
	}
}
