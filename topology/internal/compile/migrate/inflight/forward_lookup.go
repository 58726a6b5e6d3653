package inflight

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit changes a lookup from ON shop = code to ON branch = code, the records that wait in it
// have the wrong keys. This file takes them out, and passes them through the lookup's new key step.
// The lookup also stores each row of its table under the value that ON compares, here code. In this
// example those keys stay right, but with ON shop = name they would be wrong too. The restore does
// not tell the two cases apart, and never leaves the rows in place. Normally a backfill provides
// them again. Otherwise (Reenter.WithTable), they are taken out and get new keys, before the
// stream.
//
// The checkpoint has a record in the lookup's state, in flight at the receiver, or in flight at the
// sender. The age of a record is a sort key that puts those three in this order, oldest first. It
// normally restores the order of the stream.
//
// The age is not enough if the stream was routed by the lookup key and not by the records' own keys
// (Reenter.Scattered). Two records of one customer may then wait under different shops, and their
// ages do not tell which came first. So such a stream is sorted by source, partition and offset,
// and the age only breaks ties.
//
// doc.go defines "backfill", "sorted copy" and "lane".

// Walk visits the stored in-flight records of the channels that wanted selects. Record.Source is
// an index into the sources of the new plan. received is true if the receiving subtask has stored
// the record, and false if the sending one has.
type Walk = func(wanted func(record.Channel) bool, visit func(r record.Record, received bool) error) error

// The first byte of the age of a record tells where it was stored. Older records sort first.
const (
	inState byte = iota
	atReceiver
	atSender
)

// rowAgeSize is the size of the age of a row of the table: that byte and a number.
const rowAgeSize = 1 + 8

// reentering collects the records of one stored lookup.
type reentering struct {
	*action.Reenter
	// stream describes the left side. sources has the names of the plan's sources. sorted collects
	// the records of each side on disk.
	stream  forwarding
	sources []string
	sorted  [2]*spill.Sorter
	// overtaken counts the in-flight records so far, and so numbers their ages.
	overtaken uint64
}

// reenter emits the stored records of a lookup as in-flight records with new keys. The table
// precedes the stream. Forward describes the parameters.
func reenter(
	p *physical.Plan, t *decision.Transition, now time.Time, dir string, walk convert.Walk, inFlight Walk,
	emit func(physical.Target, []record.Record) error,
) (rejected int, _ error) {
	e := reentering{
		Reenter: action.Get[*action.Reenter](t.Actions), stream: forwarding{step: t.From}, sources: p.SourceNames(),
		sorted: [2]*spill.Sorter{spill.NewSorter(dir), spill.NewSorter(dir)},
	}
	// Reenter.Obstacle, if set, is a reason why no record of the stream can continue after this edit,
	// such as a column that they lack. It is never set together with WithTable, so a backfill
	// provides the table. TakesInFlight is false then. The walk only checks that no record waits in
	// the state, and Redirect deals with those in flight.
	if err := walk(t.From, e.addEntry); err != nil || !e.TakesInFlight() {
		return 0, err
	}
	if err := inFlight(e.wants, e.addInFlight); err != nil {
		return 0, err
	}
	rows, err := lastOfEachPlace(e.sorted[verb.Right], dir)
	if err != nil {
		return 0, err
	}

	passage := physical.NewPassage(p, now, e.stream.reject, emit)
	steps := sideSteps(p, t.To)
	table := forwarding{step: t.From}
	// steps has the step that computes the key for each input: the stream's first, the table's last.
	// The table enters before the stream, so that the stream's records find its rows.
	err = table.drain(rows, e.sources, func(b []record.Record) error { return passage.Pass(steps[len(steps)-1:], b) })
	if err != nil {
		return 0, err
	}

	// Unwrap turns a record as the join has stored it back into an input record.
	e.stream.unwrap, e.stream.columns = e.Join.Unwrap, e.Columns[verb.Left]
	held := e.sorted[verb.Left]
	err = e.stream.drain(held, e.sources, func(b []record.Record) error { return passage.Pass(steps[:1], b) })
	return passage.Rejected, err
}

// sideSteps returns the steps through which the inputs enter a join or its sorted copy, from left
// to right. For a lookup, the first takes the stream and the last takes the table. They precede the
// join in p.Steps.
func sideSteps(p *physical.Plan, join string) (steps []physical.Target) {
	owner := dag.Owner{Kind: dag.OperatorOwner, Name: stepname.Owner(join)}
	i := slices.IndexFunc(p.Steps, func(s physical.Step) bool { return s.Name == join && s.Owner == owner })
	// Walk back from the join, up to a step of another operator or another step that runs a verb.
	for i--; i >= 0 && p.Steps[i].Owner == owner && p.Steps[i].Role != dag.RoleVerb; i-- {
		if p.Steps[i].Role == dag.RoleSide {
			steps = slices.Insert(steps, 0, physical.Target{Kind: physical.ToStep, Index: i})
		}
	}
	return steps
}

// wants reports whether a channel leads into the stored lookup. A channel has the in-flight records
// from one subtask to another, and Into lists their destinations.
func (e *reentering) wants(c record.Channel) bool {
	return slices.ContainsFunc(c.Into, func(name string) bool { return namesKeyedStep(name, e.stream.step) })
}

// addEntry adds the waiting records in a stored entry, and with WithTable also its rows of the
// table. The age of a record ends with its position in the queue (q.Place). A stored row gets the
// age zero, so that any change in flight replaces it.
func (e *reentering) addEntry(entry verb.Entry) error {
	held, err := keyed.QueuedIn(entry, e.sources)
	for _, q := range held {
		// The queue has stored the origin outside the record. Put it back, because steps that sort
		// by time need it to order records with the same due time.
		if origin := q.HeldOrigin(); origin != "" {
			q.Stamp = &record.Stamp{Due: q.Due(), Origin: origin}
		}
		if err := e.addRecord(q.Record, append([]byte{inState}, q.Place...)); err != nil {
			return err
		}
	}
	if err != nil || !e.WithTable {
		return err
	}

	rows, err := e.Join.StoredRows(entry)
	for _, r := range rows {
		// A stored row stands for no input record that the job could read again.
		r.Source, r.Partition = physical.NoSource, -1
		if err := e.addRow(r, make([]byte, rowAgeSize)); err != nil {
			return err
		}
	}
	return err
}

// addInFlight adds an in-flight record of either side. Without WithTable, it drops a change of the
// table, which the backfill includes.
func (e *reentering) addInFlight(r record.Record, received bool) error {
	e.overtaken++
	age := binary.BigEndian.AppendUint64([]byte{atSender}, e.overtaken)
	if received {
		age[0] = atReceiver
	}

	switch {
	case r.Side == verb.Left:
		return e.addRecord(r, age)
	case e.WithTable:
		return e.addRow(r, age)
	}
	return nil
}

// addRecord adds a record of the stream, under the sort key that the top of this file describes. It
// fails if e.Obstacle says that no record can continue.
func (e *reentering) addRecord(r record.Record, age []byte) error {
	if e.Obstacle != "" {
		return e.stream.refusal(e.Obstacle)
	}

	var key []byte
	if e.Scattered {
		for _, part := range [...]int64{int64(r.Source), int64(r.Partition), r.Offset} {
			key = binary.BigEndian.AppendUint64(key, uint64(part))
		}
	}
	return e.sorted[verb.Left].Add(spill.Item{Key: append(key, age...), Value: spilledRecord(&r, e.sources)})
}

// addRow adds a change of the table, as the insertion of its row. The item of a removal has no
// value. The place of a row identifies it in the stored lookup: it has the key under which the row
// was stored, and the row's own key.
func (e *reentering) addRow(r record.Record, age []byte) error {
	// A lookup whose stream is not Scattered has routed each record of the stream by its own key to
	// one of a few fixed join keys, the lanes (join/lanes.go). Any lane may need any row, so each got
	// a copy of every change of the table. The second argument of UnwrapRow says that the lookup had
	// lanes. The row must enter only once, so place is then nil for the copies beyond the first lane.
	// It is also nil after an error.
	place, err := e.Join.UnwrapRow(&r, !e.Scattered)
	if place == nil {
		return err
	}

	item := spill.Item{Key: append(place, age...)}
	if r.Value != nil {
		table := forwarding{step: e.stream.step, columns: e.Columns[verb.Right]}
		if err := table.makeInput(&r); err != nil {
			return err
		}
		r.Value = change.Append(nil, nil, r.Value)
		item.Value = spilledRecord(&r, e.sources)
	}
	return e.sorted[verb.Right].Add(item)
}

// lastOfEachPlace keeps the last change of each row, unless that is a removal. changes is sorted by
// place and then by age; see addRow. An empty item at the end flushes the last row.
//
// If the lookup has stored shop 7 in Oslo, and a move to Rome is in flight, only the row with Rome
// enters. Each row enters as an insertion, so with a new key by city, both versions would otherwise
// stay.
func lastOfEachPlace(changes *spill.Sorter, dir string) (*spill.Sorter, error) {
	rows := spill.NewSorter(dir)
	var last spill.Item
	next := func(item spill.Item) (err error) {
		item.Key = item.Key[:max(len(item.Key)-rowAgeSize, 0)]
		if len(last.Value) > 0 && !bytes.Equal(last.Key, item.Key) {
			err = rows.Add(spill.Item{Key: bytes.Clone(last.Key), Value: bytes.Clone(last.Value)})
		}
		last = item
		return err
	}
	if err := changes.Drain(next); err != nil {
		return nil, err
	}
	return rows, next(spill.Item{})
}
