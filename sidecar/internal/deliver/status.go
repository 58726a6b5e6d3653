package deliver

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/sidecar/internal/status"
)

// stuckAfter is how long a problem lasts before the status warns of it.
const stuckAfter = 2 * time.Second

// problem is why a cursor does not advance. It is never changed, and nil means none.
type problem struct {
	cause error
	// refused is the ID of the record on which the service fails, or "".
	refused string
	since   time.Time
}

// followedBy returns a problem with a new cause that began when p did, or now if p is nil.
func (p *problem) followedBy(cause error, refused string) *problem {
	next := &problem{cause: cause, refused: refused, since: time.Now()}
	if p != nil {
		next.since = p.since
	}
	return next
}

func (p *problem) lasts() bool { return p != nil && time.Since(p.since) >= stuckAfter }

// Fill adds the calls and the partitions to s, and a warning for each sink that is stuck.
func (g *Group) Fill(s *admin.Status) {
	for _, r := range g.readers {
		status.AddService(s, r.sink.Name+".deliver", &r.stats) // an operator may have the name of the sink
		var stuck []admin.Delivery
		for _, p := range r.partitions {
			now := p.progress()
			s.Deliveries = append(s.Deliveries, now.status())
			if now.problem.lasts() {
				stuck = append(stuck, now.status())
			}
		}
		if len(stuck) > 0 {
			s.Warnings = append(s.Warnings, warning(stuck))
		}
	}
}

func (p *progress) status() admin.Delivery {
	c := p.cursor
	d := admin.Delivery{Sink: c.Source, Topic: c.Topic, Partition: c.Partition, Cursor: c.Offset, Lag: max(0, p.end-c.Offset), Records: p.records}
	if p.problem != nil {
		d.Error, d.Refused, d.BlockedSeconds = p.problem.cause.Error(), p.problem.refused, time.Since(p.problem.since).Seconds()
	}
	return d
}

// warning describes the first of the stuck partitions of a sink.
func warning(stuck []admin.Delivery) string {
	d := stuck[0]
	where := fmt.Sprintf("in %s-%d", d.Topic, d.Partition)
	if d.Refused != "" {
		where = "at record " + d.Refused
	}
	if len(stuck) > 1 {
		where += fmt.Sprintf(" (one of %d partitions)", len(stuck))
	}
	return fmt.Sprintf("sink %s: deliver is blocked %s: %s", d.Sink, where, d.Error)
}
