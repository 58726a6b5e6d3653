// Package expiry decides when a key with a TTL leaves the state of an operator.
//
// A key over a stream expires a TTL after its last record. A key over a table also waits until all
// its rows are final, because the operator needs the key's state to retract a row that is still
// updated or deleted. With the option final_at, a time in the rows of the key replaces the TTL.
//
// The input may have no event time. The TTL then counts Kafka timestamps, and the watermark is only
// an estimate that is derived from them. A producer can still write a record with a much older
// timestamp, so several rules here keep such a record's key from vanishing at once.
//
// A key ends in two steps. It has expired once a TTL has passed since its last record: its next
// record then starts from empty state. It is removed when its state is freed, which may be later.
//
// TTL has the rules. Timers applies them for a verb that stores the time of each key with its other
// state, and Keys also stores that time. Horizon removes keys without timers. Package keyed has the
// clock and sends final rows. All times are in milliseconds.
//
// A "call" is a keyed.Call: the handling of one record or timer of one key. To renew a key is to
// start its TTL again.
package expiry

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/verb"
)

// The names of the options.
const ttlOption, finalOption = "ttl", "final"

// Property returns the definition of the option ttl.
func Property() verb.Property {
	return verb.Property{
		Name: ttlOption, Changeable: true,
		Doc: "How long an aggregate or a top keeps a key after its last record, such as 24h or 7d; forever by default. " +
			"After that, the next record of the key starts from empty state. " +
			"Over a table, a key also stays until all its rows are final. " +
			"For merge, the time after which a record of a stream is final.",
	}
}

// FinalProperty returns the definition of the option final.
func FinalProperty() verb.Property {
	return verb.Property{
		Name: finalOption, Enum: []string{"true", "false"}, Changeable: true,
		Doc: "true makes the rows of an expired key final, so that the operators downstream free their state too. " +
			"A final row stays in all results, and a later row with its key is a new one.",
	}
}

// Final reports whether the operator has final_at or final: true. The latter is an error unless its
// keys expire.
func Final(c *verb.Compiler, expires bool) bool {
	final := c.Args.Get(finalOption)
	if final.Text == "true" && !expires {
		c.Errorf(final, "has no effect, because no row of a table expires here; set a ttl, or remove final")
	}
	return final.Text == "true" || c.Args.Get(DeadlineOption).Given()
}

// TTL is the time for which a key stays after its last record.
type TTL struct {
	// Millis is 0 if keys stay forever.
	Millis int64
	// Timed is true for event time. Otherwise the watermark is estimated from Kafka timestamps.
	Timed bool
	// announced is true if the removal of a key makes its rows final. The steps downstream then see the
	// removal, so the time at which it happens affects their results.
	announced bool
	// at is the expression of the option final_at, or nil without that option.
	at verb.Expression
}

// Compile reads the option ttl or final_at. Unless only ttl is given, it leaves the work to
// CompileDeadline, which returns the zero TTL for neither option and reports an error for both.
func Compile(c *verb.Compiler) TTL {
	arg := c.Args.Get(ttlOption)
	if !arg.Given() || c.Args.Get(DeadlineOption).Given() {
		return CompileDeadline(c, c.In)
	}
	return TTL{Millis: c.Duration(arg, time.Millisecond).Milliseconds(), Timed: c.In.Timed}
}

// RequireFinalRows reports a ttl over a table whose keys could never expire.
func RequireFinalRows(c *verb.Compiler) {
	if arg := c.Args.Get(ttlOption); arg.Given() && c.In.Table && !c.In.Final {
		c.Errorf(arg, "the input is a table whose rows stay until they are deleted; remove ttl, "+
			"or give the operator that makes the table a ttl and final: true")
	}
}

// Expires reports whether the TTL is set.
func (t TTL) Expires() bool { return t.Millis > 0 }

// Estimated reports whether keys expire by an estimated watermark; see keyed.Options.Estimates.
func (t TTL) Estimated() bool { return t.Expires() && !t.Timed }

// CheckTime returns a record error if the TTL counts Kafka timestamps, and the call's record has
// one that is negative or too large to be a time.
func (t TTL) CheckTime(c *keyed.Call) error {
	if t.Timed || c.Time >= 0 && c.Time <= record.MaxTime {
		return nil
	}
	return fmt.Errorf("the record has the Kafka timestamp %d, which is not a time; give the source time.from", c.Time)
}

// Passed reports whether a TTL or more lies between the earlier records of a key and its next one,
// both by their times and by their Kafka timestamps. That record then starts from empty state. The
// verb must check this itself, because the result must not depend on whether the key's timer has
// fired yet. The time of the record counts only up to elapsed; see keyed.Call.Elapsed.
func (t TTL) Passed(was, next Use, elapsed int64) bool {
	return t.Expires() && min(next.Last, elapsed)-was.Last >= t.Millis && next.kafkaTime()-was.kafkaTime() >= t.Millis
}

// LastLive returns the last time at which a record of a stream still finds the state of a key. last
// is the time of the key's last record, and found is false if the key has no state. The result is
// record.EndOfTime for such a key, and without a TTL.
func (t TTL) LastLive(last int64, found bool) int64 {
	if !found || !t.Expires() {
		return record.EndOfTime
	}
	return last + t.Millis - 1
}

// Pace returns what a verb with this TTL needs of the order of its records; see package pace. With a
// plain TTL, no record is ever late, so the verb need not wait for the watermark (Flexible). With
// final_at, a record can be late, which only the watermark may decide. Pace then returns the zero
// Needs, with which the verb follows the watermark strictly.
func (t TTL) Pace(order pace.Order) pace.Needs {
	if t.at != nil {
		return pace.Needs{}
	}
	return pace.Needs{Flexible: true, TTL: t.Millis, Order: order}
}

// Floor returns the earliest time from which a record renews its key, for an input without event
// time. A record with an older Kafka timestamp counts at this time instead. The result is chosen so
// that Removal puts the key's end about one TTL after the estimated watermark. With t.announced,
// Removal adds one TTL, so the floor is the estimate itself. Otherwise Removal adds two, so the floor
// is one TTL before the estimate.
func (t TTL) Floor(c *keyed.Call) int64 {
	if t.announced {
		return max(c.Estimate(), 0)
	}
	return max(c.Estimate(), 0) - t.Millis
}

// In returns a copy of t that knows whether the step of ctx makes the rows of removed keys final.
func (t TTL) In(ctx *verb.Context) TTL {
	t.announced = ctx.Pace.Finalizes
	return t
}

// TimeUse tells how an operator of package keyed uses time.
func (t TTL) TimeUse() verb.TimeUse {
	if t.Expires() {
		return verb.OnArrivalWithExpiry
	}
	return verb.OnArrival
}

// Removal returns the time at which a timer may remove a key, given the time of the key's last
// record. That is normally the last millisecond of the TTL.
//
// An estimated watermark can be ahead of records that are still to come, so the key then stays for
// a second TTL. There is no such margin if the removal makes a row final, because its time is then
// part of the results.
func (t TTL) Removal(last int64) int64 {
	if t.Timed || t.announced {
		return last + t.Millis - 1
	}
	return last + 2*t.Millis
}

// Start sets the first timer of the call's key.
func (t TTL) Start(c *keyed.Call) error { return t.StartAt(c, c.Time) }

// StartAt sets the first timer of the call's key. from is the time at which the key's TTL begins.
func (t TTL) StartAt(c *keyed.Call, from int64) error { return c.SetTimer(t.FirstTimer(c, from), nil) }

// FirstTimer returns the time of the timer that StartAt sets.
func (t TTL) FirstTimer(c *keyed.Call, from int64) int64 {
	if !t.Timed { // the key of a record far behind the estimate must not go at once
		from = min(max(from, c.Estimate()), record.MaxTime)
	}
	return t.Removal(from)
}

// Due reports, in the call for a timer, whether a key may be removed. u is the use of the key.
// If the key must stay, Due sets the timer again. A key may have to stay even after
// the time of Removal: if a slow partition may still have a record for it, or if records with old
// times have changed the state recently. keyed.Call.GroupEnd decides that.
func (t TTL) Due(c *keyed.Call, u Use) (bool, error) {
	return dueAt(c, c.GroupEnd(t.Removal(u.Kept), t.kafkaEnd(u)))
}

// kafkaEnd returns when the TTL of a key ends by its Kafka timestamps.
func (t TTL) kafkaEnd(u Use) int64 { return u.kafkaTime() + t.Millis }

// dueAt reports whether the timer of the call has reached the given time. If not, it sets a timer
// for that time.
func dueAt(c *keyed.Call, at int64) (bool, error) {
	if at > c.Time {
		return false, c.SetTimer(at, nil)
	}
	return true, nil
}
