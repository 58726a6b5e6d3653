package expiry

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A timer for each key would double the state of a simple aggregate. Instead, each entry can begin
// with the time of its last use (use.go), and one threshold, the horizon, tells which entries have
// expired. With a TTL of one hour and a watermark of 12:00, all entries that were last used by
// 11:00 count as absent. The state store drops them in the background.

// Steps is the number of times in one TTL that the store is told to remove entries.
const Steps = 100

// Mark is the clock and the threshold of one key group. It is stored under the group's empty key as
// Now and Since, with eight bytes each, big endian.
type Mark struct {
	// Now is the time that the key group has reached: its watermark or, for a TTL in processing
	// time, the clock that Uptime keeps (uptime.go).
	Now int64
	// Since is the threshold. An entry whose Use.Kept is before it counts as removed.
	Since int64
}

// ReadMark reports false if stored is not a Mark.
func ReadMark(stored []byte) (Mark, bool) {
	if len(stored) != 2*timeSize {
		return Mark{}, false
	}
	return Mark{Now: readTime(stored), Since: readTime(stored[timeSize:])}, true
}

// Append appends the stored form of m.
func (m Mark) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.Now))
	return binary.BigEndian.AppendUint64(dst, uint64(m.Since))
}

func (m Mark) later(other Mark) Mark {
	return Mark{Now: max(m.Now, other.Now), Since: max(m.Since, other.Since)}
}

// EarlierMark merges the marks of two key groups whose keys are combined. It takes the minimums, so
// that no key expires by the time of the other group. If a or b is not a stored Mark, it returns b.
func EarlierMark(a, b []byte) []byte {
	first, firstOK := ReadMark(a)
	second, secondOK := ReadMark(b)
	if !firstOK || !secondOK {
		return b
	}
	return Mark{Now: min(first.Now, second.Now), Since: min(first.Since, second.Since)}.Append(nil)
}

// Horizon removes keys at the time of TTL.Removal, without a timer for each. It has one threshold
// for each key group. An entry below it counts as absent at once, and the store drops it later.
type Horizon struct {
	ttl   TTL
	table verb.Table
	// cleared are the tables from which the store drops expired entries. Each of their entries begins
	// with a Use. told is the threshold that the store was last given for them.
	cleared []verb.Table
	told    int64
	// owned lists the key groups of the subtask. marks has the stored Mark of each. These can
	// differ after a rescale, when the groups come from subtasks that had reached different times.
	owned []record.KeyGroup
	marks []Mark
	// reached is the Mark that the watermark has reached in this run. It applies to all key groups, and
	// Store merges it into marks.
	reached Mark
	// elapsed is the latest time that Expired may assume for the current record. A slower partition
	// may still have an earlier record that renews the key. elapsed is then before the current
	// record's time, so that the key does not expire too early; see keyed.Call.Elapsed.
	elapsed int64
	buf     []byte
}

// OpenHorizon returns the horizon whose marks are in the named table. cleared are the tables from
// which the store is to drop expired entries. Each of their entries must begin with a Use.
func OpenHorizon(ctx *verb.Context, name string, ttl TTL, cleared []verb.Table) (*Horizon, error) {
	table, err := ctx.Table(name)
	if err != nil {
		return nil, err
	}

	h := &Horizon{ttl: ttl, table: table, cleared: cleared, marks: make([]Mark, ctx.Groups), elapsed: record.EndOfTime}
	for group := range record.KeyGroup(ctx.Groups) {
		if !ctx.Owns(group) {
			continue
		}
		stored, _, err := table.Get(group, nil)
		if err != nil {
			return nil, err
		}
		h.owned = append(h.owned, group)

		// With event time, the sources reset a restored watermark that is far in the future. The mark
		// that such a watermark has left is ignored too, or current entries would count as removed.
		mark, found := ReadMark(stored)
		if found && (!ttl.Timed || mark.Now <= ctx.Now().UnixMilli()+record.FarFuture) {
			h.marks[group] = mark
		}
	}

	h.tell() // before the first write, so that the store tracks the times from the start
	return h, nil
}

// Since returns the current threshold of a key group.
func (h *Horizon) Since(group record.KeyGroup) int64 {
	return max(h.marks[group].Since, h.reached.Since)
}

// Removed reports whether an entry counts as absent.
func (h *Horizon) Removed(group record.KeyGroup, u Use) bool { return u.Kept < h.Since(group) }

// Expired reports whether a record must start its key from empty state. was is the stored Use of the
// key, and next is that of the record. The key has expired if it is below the threshold, or if
// the record comes a TTL or more after the previous one. The second rule needs both times, so it
// does not apply if either is Undated.
func (h *Horizon) Expired(group record.KeyGroup, was, next Use) bool {
	return h.Removed(group, was) || was.Dated() && next.Dated() && h.ttl.Passed(was, next, h.elapsed)
}

// Begin must be called for each record before Expired is.
func (h *Horizon) Begin(c *keyed.Call) { h.elapsed = c.Elapsed(record.EndOfTime) }

// Pass takes a new watermark. It raises the threshold, so that an entry counts as absent once the
// watermark is beyond the time at which a timer would have removed it. The infinite watermark at
// the end of the input removes no entry.
func (h *Horizon) Pass(watermark int64) {
	if watermark > 0 && watermark <= record.MaxTime {
		h.reached = h.reached.later(Mark{Now: watermark, Since: watermark - h.ttl.Removal(0)})
	}
}

// Store saves the marks at a barrier. From then on, the tables may lack the removed entries.
func (h *Horizon) Store() error {
	for _, group := range h.owned {
		mark := h.marks[group].later(h.reached)
		if mark == h.marks[group] {
			continue
		}
		if err := h.save(group, mark); err != nil {
			return err
		}
	}

	if h.least()-h.told >= h.step() { // each new threshold costs the store a pass over its cache
		h.tell()
	}
	return nil
}

func (h *Horizon) save(group record.KeyGroup, mark Mark) error {
	h.marks[group] = mark
	h.buf = mark.Append(h.buf[:0])
	return h.table.Put(group, nil, h.buf)
}

// step returns the least advance of the threshold, in milliseconds, that is worth telling the
// store.
func (h *Horizon) step() int64 { return max(1, h.ttl.Millis/Steps) }

// least returns the lowest threshold in the marks of the subtask's key groups.
func (h *Horizon) least() int64 {
	least := int64(math.MaxInt64)
	for _, group := range h.owned {
		least = min(least, h.marks[group].Since)
	}
	return least
}

// tell lets the store drop the entries that are below the saved thresholds of all key groups. The
// store takes only one threshold for a table.
func (h *Horizon) tell() {
	h.told = h.least()
	for _, table := range h.cleared {
		table.Expire(h.told)
	}
}
