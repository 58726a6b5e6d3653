package aggregate

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Lifetime is a state TTL: it limits how long a key is kept after its last record. An expired key
// counts as absent, and its next record starts from empty state.
//
// Expiry must be the same when records are replayed after a restart, so neither kind of time reads
// the wall clock for a record:
//
//   - With event time, a key is expired for a record that is at least TTL later than the key's last
//     record. That depends only on those two records. An input with event time is measured in due
//     times. A record without a Kafka timestamp leaves the time of its key unchanged.
//   - With processing time, the clock advances only at barriers, once a hundredth of TTL has
//     elapsed. A step is shorter than TTL, so a key used since the previous step survives it. A
//     restart resumes the stored clock, so downtime expires no key.
//
// In both cases, a checkpoint stores each key group's clock and expiry threshold under the group's
// empty key. A replayed record therefore sees the same state, whichever subtask then owns its key
// group.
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

// String describes the TTL for messages.
func (l *Lifetime) String() string { return fmt.Sprintf("%v of %s time", l.TTL, l.By) }

// clockTable and eventTable store the clock of each key group, for processing time and event time
// respectively.
const (
	clockTable = "clock"
	eventTable = "clock.event"
)

// table returns the name of the table that stores the clocks.
func (l *Lifetime) table() string {
	if l.By == ProcessingTime {
		return clockTable
	}
	return eventTable
}

// stampSize is the size of the prefix of each value: the time of its last use, in milliseconds
// since the Unix epoch.
const stampSize = 8

// clock is the TTL clock of the operator in one subtask.
type clock struct {
	opts Options
	ttl  int64 // milliseconds
	// event is true for event time.
	event bool
	// groups lists the key groups of the subtask. times has a clock for each key group, because the
	// groups may have been restored from different subtasks.
	groups []record.KeyGroup
	times  []groupTime
	// now is the time of the current record. Only event time uses it.
	now int64
	// floor is the earliest time that a Kafka timestamp counts as.
	floor int64
	// lead is added to the due time of the current record. It is 0 without final_at.
	lead int64
	// watermark is the last one that the operator was given, and record.EndOfTime if it gets none.
	watermark int64
	// earliest is the first due time since the last barrier, for an input with event time.
	earliest int64
	// inputs tracks the progress of each source partition, for event time only. The clock follows
	// the slowest partition; see reached.
	inputs []inputTime
	// touched is the last-use time of the current key.
	touched int64
	// went is the wall-clock time of the clock's last step. With event time, it stays at the time
	// of the first barrier. begun is set at that barrier. Earlier time does not count, because
	// other subtasks may take long to restore. stored is true if the state has a clock entry for
	// every key group.
	went          time.Time
	begun, stored bool
	table         Table
	tables        []*mortal
}

// groupTime is the clock of one key group. now is its time as of the last barrier. since is the
// expiry threshold: entries last used before it count as deleted.
type groupTime struct{ now, since int64 }

func newClock(o Options) (*clock, error) {
	c := &clock{
		opts: o, ttl: o.Lifetime.TTL.Milliseconds(), event: o.Lifetime.By == EventTime, times: make([]groupTime, o.Groups),
		went: o.Now(), stored: true, watermark: record.EndOfTime, earliest: none,
	}
	var err error
	if c.table, err = o.Open(o.Lifetime.table()); err != nil {
		return nil, err
	}
	for g := range record.KeyGroup(o.Groups) { //nolint:gosec // there are at most 65536
		if !o.Owns(g) {
			continue
		}
		c.groups = append(c.groups, g)
		value, found, err := c.table.Get(g, nil)
		if err != nil {
			return nil, err
		}
		if found && len(value) == 2*stampSize {
			c.times[g] = groupTime{stampOf(value), stampOf(value[stampSize:])}
			continue
		}
		c.stored = false
		if !c.event {
			c.times[g].now = c.went.UnixMilli()
		}
	}
	return c, nil
}

// open opens a table whose entries expire by the TTL.
func (c *clock) open(name string) (Table, error) {
	t, err := c.opts.Open(name)
	if err != nil {
		return nil, err
	}
	m := &mortal{Table: t, clock: c, keys: name == valuesTable}
	// Set the restored threshold before the first write, so that the store tracks last-use times
	// from the start.
	m.Expire(c.least().since)
	c.tables = append(c.tables, m)
	return m, nil
}

// at returns the time that applies to the current record, which belongs to group.
func (c *clock) at(group record.KeyGroup) int64 {
	if c.event {
		return c.now
	}
	return c.times[group].now
}

// advance moves the clock forward at a barrier, and expires old entries.
func (c *clock) advance() error {
	if c.event && c.opts.Timed {
		return c.followWatermark()
	}
	now := c.opts.Now()
	if !c.begun {
		c.begun, c.went = true, now
	}
	if !c.event {
		passed := max(0, now.Sub(c.went).Milliseconds()) // monotonic, so setting the system time has no effect
		if c.stored && passed < c.step() {
			return nil
		}
		c.went = now
		return c.turn(min(passed, c.ttl-1), 0, c.ttl) // a step is shorter than the TTL; see Lifetime
	}
	if now.Sub(c.went) < idleAfter { // a lagging partition may not have delivered a record yet
		return nil
	}
	reached, moved := c.reached(now)
	reached = min(reached, now.UnixMilli(), c.watermark)
	if !moved || !c.isStep(reached) {
		return nil
	}
	return c.turn(0, reached, 2*c.ttl) // the second TTL keeps state for late records
}

// inputTime is the event-time progress of one source partition.
type inputTime struct {
	source, partition int32
	// earliest is the lowest timestamp since the last barrier, or none. before is that minimum for
	// the last interval that had records, and seen is the wall-clock time at its end.
	earliest, before int64
	seen             time.Time
}

const none = math.MaxInt64

// idleAfter is how long time waits for a partition that brings nothing: it may have no leader, and
// be read on from where it was. A watermark holds the clock for longer, until the partition is read
// to its end.
const idleAfter = time.Minute

// input returns the index in c.inputs of the partition of r. It tries last first, because
// consecutive records usually share a partition.
func (c *clock) input(r *record.Record, last int) int {
	if last < len(c.inputs) && c.inputs[last].partition == r.Partition && c.inputs[last].source == r.Source {
		return last
	}
	for i := range c.inputs {
		if c.inputs[i].partition == r.Partition && c.inputs[i].source == r.Source {
			return i
		}
	}
	c.inputs = append(c.inputs, inputTime{source: r.Source, partition: r.Partition, earliest: none})
	return len(c.inputs) - 1
}

// reached returns the time that all non-idle partitions have reached at a barrier, and whether any
// had new records. It uses minimums, so one future timestamp among normal ones does not advance it,
// and late records hold it back.
func (c *clock) reached(now time.Time) (reached int64, moved bool) {
	reached = none
	for i := range c.inputs {
		in := &c.inputs[i]
		if in.earliest != none {
			in.before, in.seen, moved = in.earliest, now, true
			in.earliest = none
		}
		if now.Sub(in.seen) < idleAfter {
			reached = min(reached, in.before)
		}
	}
	return reached, moved
}

// ClockSteps is the number of steps in which the clock passes one TTL.
const ClockSteps = 100

// step returns the smallest advance of the clock, in milliseconds.
func (c *clock) step() int64 { return max(1, c.ttl/ClockSteps) }

// turn sets the clock of each key group to max(now+by, to). It then expires the entries whose age
// in milliseconds has reached the parameter before.
func (c *clock) turn(by, to, before int64) error {
	for _, g := range c.groups {
		t := &c.times[g]
		t.now = max(t.now+by, to)
		t.since = max(t.since, t.now-before+1)
		if err := c.save(g); err != nil {
			return err
		}
	}
	c.stored = true
	since := c.least().since
	for _, t := range c.tables {
		t.Expire(since)
	}
	return nil
}

// save stores the time of a key group.
func (c *clock) save(group record.KeyGroup) error {
	var value [2 * stampSize]byte
	binary.BigEndian.PutUint64(value[:], uint64(c.times[group].now))
	binary.BigEndian.PutUint64(value[stampSize:], uint64(c.times[group].since))
	return c.table.Put(group, nil, value[:])
}

// expired reports whether an entry that was last used at stamp has expired for a record at now.
func (c *clock) expired(group record.KeyGroup, stamp, now int64) bool {
	return now != undated && now-stamp >= c.ttl || stamp < c.times[group].since
}

// least returns the lowest clock and the lowest expiry threshold of the subtask's key groups.
func (c *clock) least() groupTime {
	least := groupTime{math.MaxInt64, math.MaxInt64}
	for _, g := range c.groups {
		least.now, least.since = min(least.now, c.times[g].now), min(least.since, c.times[g].since)
	}
	return least
}

// timed tells the clock the time of each record.
type timed struct {
	step.Func
	clock *clock
	// input is the index in clock.inputs of the last record's partition.
	input int
}

// Apply implements step.Func.
func (t *timed) Apply(b *record.Batch, r *record.Record) (bool, error) {
	switch c := t.clock; {
	case c.opts.Timed:
		c.now = r.Due() + c.lead
		c.earliest = min(c.earliest, c.now)
	case r.Timestamp < 0:
		c.now = undated
	default:
		c.now, t.input = max(r.Timestamp, c.floor), c.input(r, t.input)
		in := &c.inputs[t.input]
		in.earliest = min(in.earliest, r.Timestamp)
	}
	return t.Func.Apply(b, r)
}

// Ahead implements step.Ahead.
func (t *timed) Ahead(records []record.Record) int {
	if a, ok := t.Func.(step.Ahead); ok {
		return a.Ahead(records)
	}
	return len(records)
}

// mortal is a table with a TTL: its entries expire after their last use. Read them with Upsert,
// because Get ignores the TTL.
type mortal struct {
	Table
	clock *clock
	// keys is true for the main table, which has one entry per key. Each record accesses it before
	// the other tables.
	keys bool
	buf  []byte
}

// Upsert implements Table. An expired entry counts as absent. So does an entry below the expiry
// threshold, so that the result for a very late record does not depend on whether the store has
// already deleted the entry. The state that such a record writes is kept for one more TTL.
func (m *mortal) Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error) {
	value, found, err = m.Table.Upsert(group, key, stampSize+size)
	if err == nil && len(value) < stampSize {
		err = tooShort(key, value)
	}
	if err != nil {
		return nil, false, err
	}
	stamp, now, since := stampOf(value), m.clock.touched, m.clock.times[group].since
	if m.keys { // other tables use the key's time, so a late record sees nothing from before the key expired
		now = m.clock.at(group)
	}
	if stamp == undated && now != undated {
		if stamp, err = m.date(group, key, max(now, since)); err == nil {
			value, _, err = m.Table.Upsert(group, key, stampSize+size) // date may have called the table
		}
	}
	if err == nil && found && m.clock.expired(group, stamp, now) {
		found = false
		value, err = m.blank(group, key, stampSize+size)
	}
	if err != nil {
		return nil, false, err
	}
	if !found || now != undated || !m.keys {
		stamp = max(stamp, now, since)
	}
	if m.keys && now < since { // with the time since, the key would go at the next step of the clock
		stamp = max(stamp, m.clock.times[group].now-m.clock.ttl)
	}
	binary.BigEndian.PutUint64(value, uint64(stamp)) //nolint:gosec // and read as an int64
	if m.keys {
		m.clock.touched = stamp
	}
	return value[stampSize:], found, nil
}

// blank gives a key a new value of zeros.
func (m *mortal) blank(group record.KeyGroup, key []byte, size int) ([]byte, error) {
	m.buf = append(m.buf[:0], make([]byte, size)...)
	if err := m.Table.Put(group, key, m.buf); err != nil {
		return nil, err
	}
	value, _, err := m.Table.Upsert(group, key, size)
	return value, err
}

func tooShort(key, value []byte) error {
	return fmt.Errorf("the state of key %q has %d bytes, too few for a timestamp", key, len(value))
}

func stampOf(value []byte) int64 { return int64(binary.BigEndian.Uint64(value)) } //nolint:gosec // written as an int64

// Put implements Table, for the key that Upsert was last called for.
func (m *mortal) Put(group record.KeyGroup, key, value []byte) error {
	m.buf = binary.BigEndian.AppendUint64(m.buf[:0], uint64(m.clock.touched)) //nolint:gosec // and read as an int64
	m.buf = append(m.buf, value...)
	return m.Table.Put(group, key, m.buf)
}

// Changed implements Table.
func (m *mortal) Changed(group record.KeyGroup, f func(key, value []byte) error) error {
	return m.Table.Changed(group, func(key, value []byte) error {
		if len(value) < stampSize {
			return tooShort(key, value)
		}
		return f(key, value[stampSize:])
	})
}
