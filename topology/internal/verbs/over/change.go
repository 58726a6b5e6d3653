package over

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, the stored state of over may have other calls than the pipeline. This file matches
// the calls, moves their state to their new positions, and warns of those that start empty.

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. It converts the input rows in the queue and those of the
// waiting records. The placeholder of a failed record (see waiter) has no row to convert.
func (s *State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	rewrite := inputs[0].Records(false) // each value is a single row, and not a change of a table
	return rewrite.Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != waitingTable {
			return e.Value, nil
		}
		w, err := s.waiter(e.Value)
		if err != nil || len(w.stored) == 0 {
			return e.Value, err
		}
		return rewrite.Stored(e.Value, len(e.Value)-len(w.stored))
	})
}

// Compare implements verb.Comparer. Calls are matched by what they compute, and not by the names of
// the result fields that use them.
//
// A call continues from a stored call that computes the same, even if the size of its frame has
// changed. Any other call starts empty. The first results of such a call, and of a frame that has
// grown, lack earlier records. Both get a warning, which for a new call means that it needs consent.
func (s *State) Compare(stored verb.State) (c verb.Comparison) {
	was, ok := stored.(*State)
	switch {
	case !ok || was.Form != form:
		return verb.Comparison{Refusal: verb.UnknownFormat}
	case was.Timed != s.Timed:
		return verb.Comparison{Refusal: "its input has gained or lost event time, so the stored times have another meaning"}
	// The TTL is new or shorter, and the stored keys still have their old timers, or none.
	case s.TTL > 0 && (was.TTL == 0 || s.TTL < was.TTL):
		c.Notes = append(c.Notes, "a stored key is removed by the shorter ttl only after its next record")
	}
	sources, moved := make([]int, len(s.Calls)), len(s.Calls) != len(was.Calls)
	for i, is := range s.Calls {
		sources[i] = is.source(was.Calls)
		moved = moved || sources[i] != i
		if sources[i] < 0 {
			reason := is.inMessage() + " starts empty"
			c.Fields = append(c.Fields, verb.FieldChange{
				Field: is.Name, Fate: verb.New, Reason: reason, Warning: is.incomplete(),
			})
		} else if is.Size > was.Calls[sources[i]].Size {
			c.Warnings = append(c.Warnings, is.incomplete())
		}
	}
	for i, old := range was.Calls {
		if !slices.Contains(sources, i) {
			c.Fields = append(c.Fields, verb.FieldChange{Field: old.Name, Fate: verb.Dropped, Reason: old.lost(s.Calls)})
		}
	}
	if moved {
		c.Migrate = func(_, _ time.Time) verb.Migration { return was.migration(sources) }
	}
	return c
}

// source returns the index of the stored call that c continues, or -1. The two must agree in
// function, argument, type, offset and kind of frame. The frames must both count rows or both be
// ranges, and must both slide or both reach back to the key's first record. Among the stored calls
// that agree, one with the same size, exactness and default is preferred, and then the one with the
// largest frame.
func (c Call) source(stored []Call) int {
	best := -1
	for i, was := range stored {
		switch {
		case !c.SameCall(was.Field), c.Type != was.Type, c.Offset != was.Offset, c.Range != was.Range,
			c.Size > 0 != (was.Size > 0):
		case c.Size == was.Size && c.Exact == was.Exact && expression.SameTokens(c.Default, was.Default):
			return i
		case best < 0 || was.Size > stored[best].Size:
			best = i
		}
	}
	return best
}

// incomplete tells what a new call or a larger frame lacks. Size counts the current row, or the
// current millisecond of a range, so a frame reaches back by Size-1.
func (c Call) incomplete() string {
	switch {
	case c.Function == lead:
		return c.Name + " may be null in the rows that are waiting already"
	case c.Range && c.Size > 0:
		return fmt.Sprintf("%s is incomplete for up to %v", c.Name, duration.Format(time.Duration(c.Size-1)*time.Millisecond))
	case c.Size > 0 || c.Offset > 0:
		return fmt.Sprintf("%s is incomplete for up to %d further records of each key", c.Name, max(c.Size-1, c.Offset))
	}
	return c.Name + " covers only the records from now on"
}

// lost tells why none of calls continues c.
func (c Call) lost(calls []Call) string {
	for _, is := range calls {
		if is.SameCall(c.Field) && is.Type != c.Type {
			return fmt.Sprintf("the argument of %s was of type %s and is now of type %s", c.inMessage(), c.Type, is.Type)
		}
	}
	return fmt.Sprintf("no field has the call %s any more", c.inMessage())
}

// migration rearranges the stored calls. sources has the stored index of each new call, or -1.
func (s *State) migration(sources []int) verb.Migration {
	renamed := map[string][]string{}
	for i, source := range sources {
		if source >= 0 {
			renamed[frameTable(source)] = append(renamed[frameTable(source)], frameTable(i))
		}
	}
	queue, timers := keyed.QueueTable().Name, expiry.TimersTable().Name
	return verb.Migration{Renamed: renamed, Value: func(e verb.Entry) ([]byte, bool, error) {
		switch e.Table {
		case headTable:
			h, err := s.head(e.Value)
			h.tracks = rearranged(h.tracks, sources)
			return h.append(nil), true, err
		case waitingTable:
			w, err := s.waiter(e.Value)
			w.results = rearranged(w.results, sources)
			return w.append(nil), true, err
		}
		// Only the tables of calls that do not continue are dropped.
		return e.Value, e.Table == queue || e.Table == timers || renamed[e.Table] != nil, nil
	}}
}

func rearranged[T any](stored []T, sources []int) []T {
	result := make([]T, len(sources))
	for i, source := range sources {
		if source >= 0 {
			result[i] = stored[source]
		}
	}
	return result
}

// Requote replaces the text of each expression in the description. Before two descriptions are
// compared, this gives equivalent expressions the same text, so that they do not count as an edit.
func (s *State) Requote(replace func(string) string) {
	for i, c := range s.Calls {
		s.Calls[i].Argument = replace(c.Argument)
		s.Calls[i].Default = replace(c.Default)
	}
}
