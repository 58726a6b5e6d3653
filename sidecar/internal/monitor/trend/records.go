package trend

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
)

// The job counts dropped and rejected records since the start of the attempt, but the verdict on
// the job's health (package jobstatus) depends only on those of the last few minutes. This file
// notes when each total has grown, and adds up the recent increases.

// burstLength is the period whose records share one entry, which bounds the entries of a counter.
const burstLength = 10 * time.Second

// recentRecords turns the totals of attempts into the counts of the last jobstatus.Recently.
type recentRecords struct {
	counters []*counter
}

// counter follows the total of one node and cause.
type counter struct {
	node, cause string
	// total is the greatest count seen in the current attempt.
	total  int64
	bursts []burst
}

// burst is the increase of a total between the samples at the times first and last.
type burst struct {
	first, last time.Time
	count       int64
}

// restart prepares for totals that begin at zero again. It forgets late records, because the new
// attempt may belong to a rebuild that counts them. If it does not, they remain as known damage.
func (r *recentRecords) restart() {
	for _, c := range r.counters {
		c.total = 0
		if c.cause == notice.Late.String() || c.cause == notice.LateDropped.String() {
			c.bursts = nil
		}
	}
}

func (r *recentRecords) observe(now time.Time, totals []jobstatus.RecordCount) {
	for _, t := range totals {
		i := slices.IndexFunc(r.counters, func(c *counter) bool { return c.node == t.Node && c.cause == t.Cause })
		if i < 0 {
			i = len(r.counters)
			r.counters = append(r.counters, &counter{node: t.Node, cause: t.Cause})
		}
		r.counters[i].raise(now, t.Count)
	}
}

// raise records the increase of the counter up to total. It adds the increase to the last burst,
// unless that one began at least burstLength ago.
func (c *counter) raise(now time.Time, total int64) {
	if total <= c.total {
		return
	}
	if len(c.bursts) == 0 || now.Sub(c.bursts[len(c.bursts)-1].first) >= burstLength {
		c.bursts = append(c.bursts, burst{first: now})
	}

	b := &c.bursts[len(c.bursts)-1]
	b.last = now
	b.count += total - c.total
	c.total = total
}

// list forgets old records, and returns the counts of the others.
func (r *recentRecords) list(now time.Time) (counts []jobstatus.RecordCount) {
	for _, c := range r.counters {
		c.bursts = slices.DeleteFunc(c.bursts, func(b burst) bool { return now.Sub(b.last) >= jobstatus.Recently })

		sum := jobstatus.RecordCount{Node: c.node, Cause: c.cause}
		for _, b := range c.bursts {
			sum.Count += b.count
			sum.AgeSeconds = now.Sub(b.last).Seconds()
		}
		if sum.Count > 0 {
			counts = append(counts, sum)
		}
	}
	return counts
}
