package over

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file describes the stored state of over: its tables, the calls that they belong to, and how
// the entries are shown to a user. stored.go has their encoding.

// form is the version of the stored entries.
const form = 1

const headTable, waitingTable = "keys", "waiting"

// frameTable returns the name of the table of call i.
func frameTable(i int) string { return "frame" + strconv.Itoa(i) }

// State describes what an over operator stores. Checkpoints keep this description, so that a restore
// can compare it with an edited pipeline; see change.go.
type State struct {
	// Resorter lets a restore convert the sort keys of the queued records after an edit.
	top.Resorter

	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Timed is true if the times are event times, and false if they are Kafka timestamps.
	Timed bool `json:"timed"`
	// Arrival is true with order: arrival.
	Arrival bool `json:"arrival,omitempty"`
	// TTL is in milliseconds, and 0 means forever.
	TTL   int64  `json:"ttl,omitempty"`
	Calls []Call `json:"calls"`
	// Input describes the values of the stored records.
	Input keyed.Values `json:"input"`
}

// Waiting tells whether records wait for the watermark. With a call of the function lead, they
// always do, whatever the order, because such a record waits for the records after it.
func (s *State) Waiting() ordering.Waiting {
	if slices.ContainsFunc(s.Calls, func(c Call) bool { return c.Function == lead }) {
		return ordering.Always
	}
	return ordering.UnlessArrival.If(s.Timed)
}

// Closes tells the compiler whether a record behind the watermark would give wrong results. It would
// if records are processed in the order of event time, because it would count in the wrong frames.
func (s *State) Closes() bool { return s.Timed && !s.Arrival }

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	tables := []verb.TableSpec{
		keyed.QueueTable(keyed.Input{Values: s.Input}), {Name: headTable, Render: s.renderHead},
		{Name: waitingTable, Keys: verb.CompositeKeys, Render: s.renderWaiter}, expiry.TimersTable(),
	}
	for i := range s.Calls {
		tables = append(tables, verb.TableSpec{Name: frameTable(i), Keys: verb.CompositeKeys, Hidden: true})
	}
	return tables
}

func (s *State) head(stored []byte) (*head, error) {
	h := &head{tracks: make([]track, len(s.Calls))}
	return h, h.decode(stored)
}

func (s *State) waiter(stored []byte) (*waiter, error) {
	w := &waiter{results: make([]row.Value, len(s.Calls))}
	return w, w.decode(stored)
}

// renderHead shows a key for "weir state": its number of records, and for each call the number of
// its items and its running value. A key that is being removed shows nothing.
func (s *State) renderHead(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	h, err := s.head(e.Value)
	if err != nil || h.rows == 0 {
		return verb.Rendered{}, err
	}
	text := fmt.Appendf(nil, `{"records":%d`, h.rows)
	for i, c := range s.Calls {
		t := &h.tracks[i]
		text = fmt.Appendf(lazyjson.AppendQuoted(append(text, ','), []byte(c.String())), `:{"stored":%d`, t.len())
		if len(t.value) > 0 {
			if text, err = c.appendTracked(text, t); err != nil {
				return verb.Rendered{}, err
			}
		}
		text = append(text, '}')
	}
	return verb.Rendered{JSON: append(text, '}'), LastRecord: time.UnixMilli(h.time)}, nil
}

// appendTracked appends the value of a track as a further member of an object.
func (c Call) appendTracked(dst []byte, t *track) ([]byte, error) {
	switch {
	case c.isRank(), c.Function == accumulate.CountDistinct.String():
		return fmt.Appendf(dst, `,"result":%d`, t.counter()), nil
	case c.Function == lag:
		v, err := readValue(t.value)
		if err != nil {
			return nil, err
		}
		return v.AppendJSON(append(dst, `,"last":`...))
	}
	c.Name = "result"
	a, err := accumulate.New(accumulate.Fields{c.Field})
	if err != nil {
		return nil, err
	}
	object, err := a.AppendJSON(nil, t.value)
	if err != nil {
		return nil, err
	}
	// The braces of the object are cut off, which leaves its member "result".
	return append(append(dst, ','), object[1:len(object)-1]...), nil
}

// renderWaiter shows a waiting record, or nothing if the record has failed and only a placeholder
// remains; see waiter.
func (s *State) renderWaiter(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	w, err := s.waiter(e.Value)
	if err != nil || len(w.stored) == 0 {
		return verb.Rendered{}, err
	}
	r, err := keyed.ReadRecord(w.stored, nil)
	if err != nil {
		return verb.Rendered{}, err
	}
	text, err := s.Input.AppendJSON(fmt.Appendf(nil, `{"time":%q,"value":`, eventtime.Format(r.Timestamp)), r.Value)
	return verb.Rendered{JSON: append(text, '}')}, err
}
