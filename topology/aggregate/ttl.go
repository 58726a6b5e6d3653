package aggregate

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/verb"
)

// Lifetime is a state TTL: it limits how long a key is kept after its last record. An expired key
// counts as absent, and its next record starts from empty state.
//
//   - With event time, a record starts its key again if it is at least TTL later than the greatest
//     time of that key. The watermark removes the state. A record without a Kafka timestamp leaves
//     the time of its key unchanged.
//   - With processing time, the clock advances only at barriers, and not while the job is down.
type Lifetime struct {
	// TTL is stored in nanoseconds.
	TTL time.Duration `json:"ttl"`
	By  TimeKind      `json:"by"`
}

// TimeKind is the time domain of a TTL.
type TimeKind string

// The kinds.
const (
	EventTime      TimeKind = "event"
	ProcessingTime TimeKind = "processing"
)

// ClockSteps is the number of times in one TTL that expired entries are removed. With processing
// time, the clock advances only at barriers, so the operator asks for that many barriers per TTL.
const ClockSteps = expiry.Steps

// String describes the TTL for messages.
func (l *Lifetime) String() string { return fmt.Sprintf("%v of %s time", l.TTL, l.By) }

// inMessage describes the TTL for a message, with its duration in the short form.
func (l *Lifetime) inMessage() string {
	return fmt.Sprintf("%s of %s time", duration.Format(l.TTL), l.By)
}

// counts reports whether l, which may be nil, counts the given kind of time.
func (l *Lifetime) counts(kind TimeKind) bool { return l != nil && l.By == kind }

// clockTable and eventTable store the expiry.Mark of each key group, for processing time and event
// time respectively.
const (
	clockTable = "clock"
	eventTable = "clock.event"
)

// table returns the name of the table that stores the marks.
func (l *Lifetime) table() string {
	if l.By == ProcessingTime {
		return clockTable
	}
	return eventTable
}

// Closes reports whether the operator has final_at, which gives each key a fixed end, its deadline.
// The key ends when the watermark passes that time, as a window does, and later records for it are
// late. The compiler tests for this method to find operators that must wait for the watermark.
func (l *Layout) Closes() bool { return l.HasDeadline() }

// HasTTL reports whether the operator has the option ttl. Life alone does not tell, because
// final_at sets it too.
func (l *Layout) HasTTL() bool { return l.Life != nil && !l.HasDeadline() }

// compileFinal reads the options final and final_at into layout. With either, the operator tells
// its readers when the row of a key can no longer change. final_at is implemented as a TTL of one
// millisecond; see expiring.go. The result has the compiled expression of final_at, and is zero
// without that option.
func compileFinal(c *verb.Compiler, layout *Layout) expiry.TTL {
	deadline := expiry.CompileDeadline(c, c.In)
	if deadline.Expires() {
		layout.Life = &Lifetime{TTL: time.Millisecond, By: EventTime}
		layout.DeadlineState = deadline.State().DeadlineState
	}

	layout.Final = expiry.Final(c, layout.Life != nil) && layout.Life != nil
	if layout.Final && layout.Life.By != EventTime {
		c.Errorf(c.Args.Get("ttl_time"), "rows become final by the times of their records; remove ttl_time")
	}
	return deadline
}

// minLifetime is the shortest TTL.
const minLifetime = time.Second

// compileLifetime reads ttl and ttl_time. It returns nil if keys never expire.
func compileLifetime(c *verb.Compiler) *Lifetime {
	ttl, by := c.Args.Get("ttl"), c.Args.Get("ttl_time")
	if !ttl.Given() {
		if by.Given() {
			c.Errorf(by, "has no effect without ttl")
		}
		return nil
	}
	d, err := duration.Parse(ttl.Text)
	if err != nil || d < minLifetime {
		c.Errorf(ttl, "%q is not a valid TTL, expected a duration such as 24h or 7d, from %v to %dh; "+
			"without a ttl, keys never expire", ttl.Text, minLifetime, int64(math.MaxInt64/time.Hour))
	}
	return &Lifetime{TTL: d, By: cmp.Or(TimeKind(by.Text), EventTime)}
}

// paceOf tells the planner in which order the aggregate needs its records if a TTL makes it sort a
// backlog. For a count or a sum, the order matters only in that it decides where a key expires. A
// function such as first or last needs the order of arrival. Needs.Picks lists the arguments of
// those functions, the only values for which that order matters. Without such a function, a
// distinct field needs the order of time, because each of its values has a TTL of its own.
func paceOf(columns accumulate.Columns, layout *Layout) pace.Needs {
	needs := pace.Needs{Flexible: true, Order: pace.AnyBetweenExpiries, Picks: &scalar.Call{Fn: "list"}}
	for _, column := range columns {
		if column.Function.Ordered() {
			needs.Order = pace.ByArrival
			if column.Argument != nil { // nil if the argument has a validation error
				needs.Picks.Args = append(needs.Picks.Args, column.Argument.Scalar().Root)
			}
		} else if column.Function.Distinct() && needs.Order == pace.AnyBetweenExpiries { // each value has a TTL of its own
			needs.Order = pace.ByTime
		}
	}
	if layout.HasTTL() && layout.Life.By == EventTime {
		needs.TTL = layout.Life.TTL.Milliseconds()
	}
	return needs
}
