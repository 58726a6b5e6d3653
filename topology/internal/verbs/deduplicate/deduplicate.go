// Package deduplicate defines the verb deduplicate, which drops a record if another with the same
// key has passed less than the period within before or after it.
//
// For each key, the operator stores the times of the last record that has passed, and a timer
// removes them once no duplicate can come. Those times are called a passage, and include the Kafka
// timestamp (passage.go). Records that are out of order may also need the earlier passages of their
// key (earlier.go).
package deduplicate

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "deduplicate", Form: verb.Section,
			Doc: "Drops a record if one with the same key has passed recently. Tombstones pass and are not remembered.",
			Keys: []verb.Property{{
				Name: "within", Required: true, Changeable: true,
				Doc: "How long a record that has passed suppresses others with its key, such as 24h, or forever. " +
					"Duplicates do not extend the period. A source without time is measured by its Kafka timestamps.",
			}, {
				Name: "then_by", Form: verb.Strings,
				Doc: "Expressions that order the values of one key and millisecond, as in match.then_by. " +
					"The first value passes, and tombstones keep their place.",
			}},
		},
		Options:  []verb.Property{ordering.Property()},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// State describes the state. The table "passed" has, for each key, the times of the last record
// that has passed; see passage.go. Each key has a timer that removes it. earlier.go describes the
// table "earlier".
type State struct {
	// Resorter converts the sort keys of the waiting records after an edit of then_by.
	top.Resorter

	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Timed is true if the times are due times, and false if they are Kafka timestamps.
	Timed bool `json:"timed"`
}

// passedTable is described at State. timeSize is the number of bytes of a stored time.
const passedTable, timeSize = "passed", 8

var errCorrupt = step.Fatal(errors.New("the stored time of a key is corrupt"))

// Waiting tells whether records wait for the watermark.
func (s *State) Waiting() ordering.Waiting { return ordering.UnlessArrival.If(s.Timed) }

// Sorting implements ordering.Sorter. With event time, the operator sorts its input. A record
// passes with its own key and due time, so the results are sorted too.
func (s *State) Sorting() (sorts, inStep bool) { return s.Timed, true }

// OnlyQueuesRecords declares that only the queue holds input records. diff.Pair.QueuesOnlyBacklog
// tests for this method. If the operator takes records on arrival, its queue is nearly always
// empty, so an edit of the input is checked only against the records that are actually queued.
// Without the method, such an edit could be refused outright.
func (*State) OnlyQueuesRecords() {}

// PassesTombstones declares that the operator has keyed.Options.PassesTombstones. Package verbstate
// tests for this method, so that an edit of then_by converts the waiting tombstones too.
func (*State) PassesTombstones() {}

// Tables implements verb.State.
func (*State) Tables() []verb.TableSpec {
	return []verb.TableSpec{
		keyed.QueueTable(), {Name: passedTable, Render: render},
		{Name: earlierTable, Keys: verb.CompositeKeys, Hidden: true}, expiry.TimersTable(),
	}
}

// Reshaped implements keyed.Reshaper. State has no field that describes the columns of the input,
// so it stays the same when they change.
func (s *State) Reshaped([]*keyed.Reshaping) verb.State { return s }

// Reshape implements keyed.Reshaper.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).Migration(nil) // false: the queue has plain rows, not changes of a table
}

func render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	last, err := readPassage(e.Value)
	if err != nil {
		return verb.Rendered{}, err
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"passed":%q}`, eventtime.Format(last.at))}, nil
}

// compile compiles the section deduplicate. An input with event time is sorted by due time, unless
// the operator has order: arrival. An input without event time is judged by its Kafka timestamps,
// and its keys expire by a watermark that is estimated from those.
func compile(c *verb.Compiler) verb.Compiled {
	within := compileWithin(c)
	timed, arrival := c.In.Timed, ordering.OnArrival(c)
	ttl := expiry.TTL{Millis: within, Timed: timed}
	estimates := ttl.Estimated() && within != forever
	needs := ttl.Pace(pace.ByArrival)
	if within == forever {
		needs.TTL = 0 // forever is a large number here, but the planner expects 0 for no TTL
	}

	order := c.Args.Get("deduplicate").Get("then_by")
	thenBy := top.CompileSortKey(c, order)
	if thenBy != nil && (!timed || arrival) {
		c.Errorf(order, "needs the order of event time; set time on the sources, and remove order: arrival")
	}

	// With event time, records may wait in the queue with their whole values, so OnlyExpressions
	// holds only without it.
	return verb.Compiled{
		PassesValues: true, OnlyExpressions: !timed, State: &State{Form: 1, Timed: timed}, Time: verb.OnArrivalWithExpiry,
		Arrival: arrival,
		Traits: verb.Traits{
			Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true, DropsRepeats: true, OpaqueValues: true,
			Pace: needs,
		},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			table, err := ctx.Table(passedTable)
			if err != nil {
				return nil, err
			}
			h := &handler{arrival: arrival, table: table, ctx: ctx, within: within}
			if h.timers, err = expiry.OpenTimers(ctx, ttl); err != nil {
				return nil, err
			}

			options := keyed.Options{Ordered: timed && !arrival, Arrival: arrival, Estimates: estimates}
			options.SortKey, options.PassesTombstones = thenBy.OfRecords(ctx), true
			operator, err := keyed.New(ctx, options, h)
			if err != nil {
				return nil, err
			}
			earlier, err := ctx.Table(earlierTable)
			h.earlier = btree.New(earlier)
			return operator, err
		},
	}
}

// handler decides for each record whether it passes, and removes expired keys. It implements
// keyed.Handler.
type handler struct {
	// arrival is true for order: arrival on a stream with event time.
	arrival bool
	// table is passedTable.
	table verb.Table
	ctx   *verb.Context
	// within is the option within in milliseconds, or forever.
	within int64
	timers expiry.Timers
	// earlier has the trees of earlierTable. It gets entries only with event time. They still
	// expire after an edit has removed the event time of the input.
	earlier *btree.Tree
	buf     []byte
}

// passed returns the last passage of the call's key.
func (h *handler) passed(c *keyed.Call) (last passage, found bool, err error) {
	value, found, err := h.table.Get(c.Group, c.Key)
	if err != nil || !found {
		return passage{}, false, err
	}
	last, err = readPassage(value)
	return last, true, err
}

// Ahead implements step.Ahead.
func (h *handler) Ahead(records []record.Record) int {
	n := h.table.Warm(records, h.ctx.Group)
	// Prefetching the trees of earlier passages pays off only if the state often misses the cache.
	if h.arrival && tables.Fetching(h.table) {
		h.earlier.WarmRoots(records[:n], h.ctx.Group, nil)
	}
	return n
}

// Record implements keyed.Handler. A tombstone passes and is not remembered. The first record of a
// key passes too, and its passage is stored.
//
// watchKey, watchDelay and watchOrder only report an incomplete key, and a record that is judged
// after its own time. They do not affect which records pass.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		c.Pass(nil)
		return nil
	}
	if err := h.timers.CheckTime(c); err != nil {
		return err
	}
	h.watchKey(r)
	next := h.passageOf(c)
	next.delay, next.mark = h.delayOf(c, r), h.markOf(r)
	last, found, err := h.passed(c)
	if err != nil {
		return err
	}
	if found {
		return h.furtherRecord(c, r, last, next)
	}
	h.pass(c, r)
	return h.store(c, next, false)
}

// furtherRecord handles a record of a key that has passed before. last is the stored passage of the
// key, and next is that of r. The record is dropped if it is close to last or to an earlier
// passage, by event time or by Kafka timestamp. Otherwise it passes, and the later of the two
// passages is stored. The other is kept too if a record that is out of order may still repeat it.
func (h *handler) furtherRecord(c *keyed.Call, r *record.Record, last, next passage) error {
	h.watchOrder(r, last, next)
	if h.repeatsInKafka(c, last, next) {
		// A record that is also close to last by its own time is an ordinary duplicate, and needs
		// no notice.
		if distance(last.at, r.Timestamp) >= h.within {
			h.watchDelay(notice.DelayedDropped, r, max(c.Time, last.at))
		}
		return h.correct(c, r, last, next)
	}
	// A record that is out of order may lie a whole period before the one that passed last. It is
	// then no duplicate of that one, but may repeat an earlier record.
	precedes := h.ctx.Timed && last.at-c.Time >= h.within
	if !precedes && c.Time-last.at < h.within {
		h.watchDelay(notice.DelayedDropped, r, max(c.Time, last.at))
		return h.correct(c, r, last, next)
	}

	if repeats, err := h.repeatsEarlier(c, last, next); err != nil {
		return err
	} else if repeats {
		h.watchDelay(notice.DelayedDropped, r, c.Time)
		return nil
	}

	h.pass(c, r)
	if precedes {
		last, next = next, last
	}
	// The older passage is still needed if records of this key are or may be out of order, or if
	// its Kafka timestamp can match a record that its event time cannot.
	if precedes || h.ctx.Timed && !c.InOrder() || last.arrival.Differs() {
		if err := h.remember(c, last); err != nil {
			return err
		}
	}
	return h.store(c, next.outlasting(last), true)
}

func (h *handler) pass(c *keyed.Call, r *record.Record) {
	h.watchDelay(notice.DelayedPassed, r, c.Time)
	c.Pass(r.Value)
}

// store notes the last record that has passed. found tells whether the key had one before. A new
// key gets the timer that removes it, and a known key keeps its timer.
func (h *handler) store(c *keyed.Call, last passage, found bool) error {
	h.buf = last.append(h.buf[:0])
	if err := h.table.Put(c.Group, c.Key, h.buf); err != nil || h.within == forever {
		return err
	}
	if found {
		return h.timers.Renew(c, c.Time)
	}
	// FirstCheck returns when the timer should fire, but StartAt takes the time at which the period
	// begins.
	return h.timers.StartAt(c, c.FirstCheck(last.arrival, last.at, h.within)-h.within)
}

// Timer implements keyed.Handler. A timer with a tag belongs to an entry of earlierTable. One
// without a tag removes the key from passedTable, once no duplicate can come. It is set again if
// the key has passed again since, if an edit has raised within, or if a duplicate may still wait in
// the operator's queue or in Kafka.
func (h *handler) Timer(c *keyed.Call, tag []byte) error {
	if len(tag) > 0 {
		return h.forget(c, tag)
	}
	last, found, err := h.passed(c)
	if err != nil || !found || h.within == forever {
		return err
	}
	// The period has not ended, or a record within it may still wait in the queue.
	if end := c.Outlast(h.timers.Removal(last.at)); end > c.Time {
		return c.SetTimer(end, nil)
	}
	// Timers.Renew may have stored a later time than last.at. Due then sets the timer again.
	if due, err := h.timers.Due(c, last.at, record.EndOfTime); !due {
		return err
	}
	// The period must also have passed by Kafka timestamps, or a duplicate may still be unread.
	if next, stays := c.Stays(last.arrival, last.at, h.within); stays {
		return c.SetTimer(next, nil)
	}
	return h.table.Delete(c.Group, c.Key)
}
