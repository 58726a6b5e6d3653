// Package rounds makes streams wait until the tables of their lookups are current.
//
// Suppose that a service writes a customer and then an order. The order stays unread for one round:
//
//  1. Its subtask notes the end offsets of its stream partitions, and begins the next round. The
//     others do the same. The records before those offsets, including the order, are "noted".
//  2. Once all have joined, each asks Kafka for the end offsets of its table partitions. Every noted
//     record was written before those requests, so the customer is before one of these offsets.
//  3. A subtask that has read that far adds the round's number to the watermarks of its tables. The
//     number thus travels behind the tables' changes through all steps up to the lookups.
//  4. Once the number has passed the lookups of all subtasks, the noted records are released, which
//     means that they may be read.
//
// A busy table cannot prolong a round, because its end is fixed. A backlog needs few rounds, and a job
// without input needs none. No clocks are compared. Checkpoints store nothing, because the records are unread.
//
// Once a record has waited for Patience, its subtask reads the streams freely until the round ends.
package rounds

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

const (
	// Patience is the longest time that a record of a stream waits for the tables.
	Patience = 10 * time.Second
	// Tick is the longest time between two calls of Wait, while the subtask can read.
	Tick = 250 * time.Millisecond
	// usualRound is the most that one round adds to Member.Clock, however long the round takes.
	usualRound = 100 * time.Millisecond
)

// Input is what the rounds need of the consumer.
type Input interface {
	// HoldsRecords reports whether records of streams are waiting.
	HoldsRecords() bool
	// HoldsUnnoted reports whether some of them came after the last NoteStreams.
	HoldsUnnoted() bool
	// StreamsAhead reports whether released records of streams are still queued. Records of tables
	// may be behind them in the same queue.
	StreamsAhead() bool
	// NoteStreams notes the stream records that are known to be in Kafka, including all waiting
	// ones. ReleaseNoted releases the noted records.
	NoteStreams()
	ReleaseNoted()
	// ReleaseAll delivers all records until the next ReleaseNoted.
	ReleaseAll()
	// TablesRead reports whether the tables are delivered up to their end offsets for the round.
	// The first call for a round, by any subtask of the instance, requests those offsets.
	TablesRead(round int64) bool
}

// Local is what a subtask knows of itself.
type Local struct {
	// Passed is the last round whose changes have reached all lookups of the subtask. Loading is
	// true while the subtask reads the initial rows of a lookup's table, or the records of earlier
	// rounds.
	Passed  int64
	Loading bool
	// Undelivered is true while a batch of the Input has not reached the operators.
	Undelivered bool
}

// Member takes part in the rounds for one subtask, and belongs to its goroutine.
type Member struct {
	input Input
	// own is this subtask's status for the others. own.Joined is the last round that it has begun.
	own record.Rounds
	// read is the last round whose tables the subtask has read, and ended the last one to pass all lookups.
	read, ended int64
	// loading is true while any subtask loads a table or is busy (see isBusy).
	loading bool
	// waited is how much of Patience the oldest waiting record has used up. unnotedWaited is the
	// same for the records that arrived after the round began, and so need the next round too.
	// counted is the time up to which both are counted.
	waited, unnotedWaited time.Duration
	counted               time.Time
	// changed is when a round last began or ended, and clock is what Clock returned at that time.
	clock   time.Duration
	changed time.Time
}

// NewMember returns a member before the first round.
func NewMember(input Input, now time.Time) *Member { return &Member{input: input, changed: now} }

// Update takes those steps of the protocol in the package comment that have become possible, and
// reports whether there were any. others has what Status last returned in each other subtask.
func (m *Member) Update(local Local, others []*record.Watermark, now time.Time) (moved bool) {
	m.own.Passed, m.own.Loading = local.Passed, local.Loading || m.isBusy(now)
	m.loading = m.own.Loading
	passed, newest := local.Passed, m.own.Joined
	for _, other := range others {
		passed = min(passed, other.Rounds.Passed)
		newest = max(newest, other.Rounds.Joined)
		m.loading = m.loading || other.Rounds.Loading
	}

	// Step 4: this subtask has read its tables, and the round has passed the lookups everywhere.
	if m.inRound() && min(passed, m.read) >= m.own.Joined {
		m.end(now)
		moved = true
	}
	// Step 1: another subtask has begun a round, or records wait here.
	if !m.inRound() && (newest > m.own.Joined || m.input.HoldsRecords()) {
		m.join(now)
		moved = true
	}

	// Steps 2 and 3. The tables do not count as read while their initial rows are loading, or while
	// a batch has not reached the operators, because the round would overtake those rows.
	mayRead := m.read < m.own.Joined && !local.Loading && !local.Undelivered
	if mayRead && allJoined(others, m.own.Joined) && m.input.TablesRead(m.own.Joined) {
		m.read = m.own.Joined
		moved = true
	}
	return moved
}

// isBusy reports whether the round is slow because the subtask is still reading stream records that
// earlier rounds have released. Such time does not count towards Patience. The number of those
// records is fixed, so the delay ends.
func (m *Member) isBusy(now time.Time) bool {
	return m.read < m.own.Joined && m.Age(now) > Tick && !m.TimedOut() && m.input.StreamsAhead()
}

// Age returns how long the round has taken so far, or 0 between two rounds.
func (m *Member) Age(now time.Time) time.Duration {
	if !m.inRound() {
		return 0
	}
	return now.Sub(m.changed)
}

func allJoined(others []*record.Watermark, round int64) bool {
	return !slices.ContainsFunc(others, func(w *record.Watermark) bool { return w.Rounds.Joined < round })
}

func (m *Member) inRound() bool { return m.ended < m.own.Joined }

// join begins the next round, for the stream records that are in Kafka at this moment.
func (m *Member) join(now time.Time) {
	m.clock, m.changed = m.Clock(now), now
	m.input.NoteStreams()
	m.own.Joined++
	m.counted = now
}

// end releases the records of the round. Those that arrived during it become the oldest waiting
// ones, and keep the time that they have waited.
func (m *Member) end(now time.Time) {
	m.clock, m.changed = m.Clock(now), now
	m.input.ReleaseNoted()
	m.ended = m.own.Joined
	m.waited, m.unnotedWaited = m.unnotedWaited, 0
}

// Wait adds the time since its last call to the time that records have waited, and releases all
// records once that reaches Patience. It reports whether it needs another call within Tick. The
// subtask calls it whenever it is ready to read.
//
// One call adds at most two Ticks, so a paused process does not use up Patience. Nothing is added
// while any subtask is busy (see isBusy), or loads a table at the start.
func (m *Member) Wait(now time.Time) (again bool) {
	if !m.inRound() || m.TimedOut() {
		return false
	}

	if !m.loading && m.input.HoldsRecords() {
		elapsed := min(now.Sub(m.counted), 2*Tick)
		m.waited += elapsed
		if m.input.HoldsUnnoted() {
			m.unnotedWaited += elapsed
		}
	}
	m.counted = now
	if m.TimedOut() {
		m.unnotedWaited = 0
		m.input.ReleaseAll()
	}
	return true
}

// TimedOut reports whether the streams are read without waiting.
func (m *Member) TimedOut() bool { return m.waited >= Patience }

// Status returns what the other subtasks need to know.
func (m *Member) Status() record.Rounds { return m.own }

// Read returns the last round whose tables the subtask has read. The watermarks of its tables carry
// that number (step 3 in the package comment).
func (m *Member) Read() int64 { return m.read }

// Clock returns the time since NewMember, in which each round counts for at most usualRound.
//
// A row of a table may be replaced while a stream record waits, and the record must still find the
// old row. Lookups therefore remember replaced rows for a short time, which this clock measures. By
// the wall clock, they would forget such a row during a slow round.
func (m *Member) Clock(now time.Time) time.Duration {
	if m.inRound() {
		return m.clock + min(now.Sub(m.changed), usualRound)
	}
	return m.clock + now.Sub(m.changed)
}
