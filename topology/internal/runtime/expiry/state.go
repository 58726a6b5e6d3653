package expiry

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Each checkpoint describes how the keys of an operator expire. After an edit of ttl or final_at,
// the restore compares the stored description with the new one, to decide whether the stored times
// and timers are still valid. This file has those descriptions and their rules.

// DeadlineState describes the option final_at, which gives each key a deadline: a fixed time at
// which it becomes final (deadline.go). The verb.State of each verb with that option embeds it.
type DeadlineState struct {
	// FinalAt is the expression, or "" without the option.
	FinalAt string `json:"final_at,omitempty"`
}

// HasDeadline reports whether the operator has final_at.
func (s DeadlineState) HasDeadline() bool { return s.FinalAt != "" }

// DeadlineText returns the option as "final_at: EXPRESSION", for the description of what the
// operator does (verb.Compiled.Does).
func (s DeadlineState) DeadlineText() string { return DeadlineOption + ": " + s.FinalAt }

// DeadlineRefusal returns why an edit of final_at cannot keep the stored keys, or "" if it can. The
// parameter was is the description in the checkpoint, and s is the new one. expired is true if the
// stored operator had ttl or final_at. Otherwise it has no timers that could be wrong.
func (s DeadlineState) DeadlineRefusal(was DeadlineState, expired bool) string {
	switch {
	case !expired || was == s:
		return ""
	case !was.HasDeadline():
		return "its keys have the timers of a TTL, which final_at cannot replace"
	case !s.HasDeadline():
		return "its rows no longer become final at " + was.FinalAt + ", but it lacks those that did"
	}
	return fmt.Sprintf("final_at was %s and is now %s, and the stored keys have the old times", was.FinalAt, s.FinalAt)
}

// KeysState describes the state of Keys. The verb.State of each verb that uses Keys embeds it.
type KeysState struct {
	// Expires is true with ttl or final_at.
	Expires bool `json:"expires,omitempty"`
	DeadlineState
}

// State returns the description of keys that expire by t.
func (t TTL) State() KeysState {
	s := KeysState{Expires: t.Expires()}
	if t.at != nil {
		s.FinalAt = t.at.Source()
	}
	return s
}

// HasTTL reports whether the operator has ttl.
func (s KeysState) HasTTL() bool { return s.Expires && !s.HasDeadline() }

// RestartTTL returns the migration that starts the TTL of all keys again at the given time. A
// restore needs it when an edit switches a source from event time to Kafka timestamps, which the
// stored times cannot be compared with. A key that was used later keeps its own time. Without ttl,
// the migration does nothing.
func (s KeysState) RestartTTL(at time.Time) verb.Migration {
	if !s.HasTTL() {
		return verb.Migration{}
	}

	return RaiseTimes(usedTable, at)
}

// RaiseTimes returns a migration for a table whose values begin with a time, as record.AppendTime
// writes it. If that time is before the given one, the given time replaces the whole value.
func RaiseTimes(table string, at time.Time) verb.Migration {
	restarted := record.AppendTime(nil, at.UnixMilli())
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table == table && len(e.Value) >= timeSize && record.ReadTime(e.Value) < at.UnixMilli() {
			return restarted, true, nil
		}
		return e.Value, true, nil
	}}
}

// ExpiryTables returns the tables that Open needs.
// Unchecked saves hashing the key of each write to the table of times; see verb.TableSpec.
func (s KeysState) ExpiryTables() []verb.TableSpec {
	if !s.Expires {
		return nil
	}
	return []verb.TableSpec{{Name: usedTable, Unchecked: true, Render: render}, TimersTable()}
}

// ExpiryRefusal returns why stored keys cannot continue with s, or "" if they can.
func (s KeysState) ExpiryRefusal(was KeysState) string {
	if was.HasTTL() && !s.Expires {
		return "its keys have timers for their TTL, which cannot be removed; set a long TTL instead"
	}
	return s.DeadlineRefusal(was.DeadlineState, was.Expires)
}

// Requote replaces the text of each expression in the description. Package migrate/match calls it
// to give equivalent expressions the same text, so that a mere change of spelling does not count as
// an edit of final_at.
func (s *DeadlineState) Requote(replace func(string) string) {
	s.FinalAt = replace(s.FinalAt)
}
