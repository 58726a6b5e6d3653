package top

import (
	"reflect"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Three edits must touch every stored list, even if its key gets no further record: adding a TTL,
// removing one, and changing top.row_key from slot to position. The restore does that by setting or
// removing a timer for each key. The other methods describe the state to the compiler.

// EmitsRows reports whether the operator has top.output: rows.
func (s *State) EmitsRows() bool { return s.Rows }

// RanksSeveral reports whether the operator has top.output: rows, and a list can have more than one
// row. The key of each result then ends with a slot.
func (s *State) RanksSeveral() bool { return s.Several }

// EditsAsAggregate reports whether an edit can treat the operator like an aggregate, because it
// holds just the last row of each key of a stream. That is so for top.latest, with which each
// record replaces the row of its key. It is also so for the last row by time with a TTL: a packed
// list of one row (!Several) whose top.by reads the offset. Plans of version 0 run these as
// aggregates.
func (s *State) EditsAsAggregate() bool {
	return s.Latest || s.Packed && !s.Several && s.ByOffset && s.HasTTL()
}

// startTag is the tag of the timer that starts a first TTL for a key that gets no further record.
const startTag = "s"

// startsTTL reports whether an edit gives a first TTL to the stored lists, and the restore starts
// it for them all. It does so only for packed lists of one row. The TTL of any other list begins
// with the next record of its key.
func (s *State) startsTTL(was *State) bool {
	return s.Packed && !s.Several && s.HasTTL() && !was.Expires
}

// endsTTL reports whether an edit removes the TTL of packed lists. Expires is true with ttl or with
// final_at, so replacing the former by the latter does not count.
func (s *State) endsTTL(was *State) bool { return s.Packed && was.HasTTL() && !s.Expires }

// withoutTTL filters the stored entries of a top with packed lists. It keeps the lists, and the
// records that wait for the watermark. It drops the rest, such as the timers of the TTL.
func withoutTTL(stored keyed.Entries, groups int) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		unchanged := func(r *record.Record) ([]byte, error) { return r.Value, nil }
		records := keyed.Rewrite(unchanged).Extractor(groups)
		err := stored(func(e verb.Entry) error {
			if e.Table == listsTable {
				return visit(e)
			}
			return records.Add(e, visit)
		})
		if err != nil {
			return err
		}
		return records.Finish(visit)
	}
}

// renumbers reports whether an edit changes the keys of the results from slots to positions.
func (s *State) renumbers(was *State) bool { return was.Slots && !s.Slots }

// StartsSlots reports whether the only change from the stored description is that the keys of the
// results now end with a slot instead of a position.
func (s *State) StartsSlots(stored verb.State) bool {
	byPosition := *s
	byPosition.Slots = false
	return s.Slots && reflect.DeepEqual(stored, &byPosition)
}

// NeedsTimers reports whether an edit from the stored description to s is one of the three that
// must touch every list. The restore must then pass the entries through WithTimers.
func (s *State) NeedsTimers(described verb.State) bool {
	was, ok := described.(*State)
	return ok && (s.startsTTL(was) || s.endsTTL(was) || s.renumbers(was))
}

// WithTimers returns the stored entries with the timers that the edit needs. A first TTL gives each
// list a timer that starts it, and a removed TTL drops all timers. A change to positions gives a
// timer to each list with stored slots. groups is the number of key groups, and taken is the time
// of the checkpoint.
func (s *State) WithTimers(described verb.State, stored keyed.Entries, groups int, taken time.Time) keyed.Entries {
	was, _ := described.(*State) // NeedsTimers has checked it
	if s.endsTTL(was) {
		stored = withoutTTL(stored, groups)
	}
	return func(visit func(verb.Entry) error) error {
		timers := keyed.NewTimerWriter(groups, visit)
		add := func(e verb.Entry) error {
			switch {
			case s.startsTTL(was) && e.Table == listsTable:
				return timers.SetAt(taken.UnixMilli(), e.Key, []byte(startTag))
			case s.renumbers(was) && was.hasSlots(e):
				return timers.SetAt(record.Beginning, e.Key, []byte(renumberTag))
			}
			return nil
		}

		err := stored(func(e verb.Entry) error {
			if err := timers.Keep(e); err != nil {
				return err
			}
			return add(e)
		})
		if err != nil {
			return err
		}
		return timers.Finish()
	}
}

// hasSlots reports whether e stores the slots of a list, in a packed entry or in slotsTable.
func (s *State) hasSlots(e verb.Entry) bool {
	if s.Packed && e.Table == listsTable {
		_, slots, _ := cutEntry(e.Value)
		return slots != nil
	}
	return e.Table == slotsTable
}
