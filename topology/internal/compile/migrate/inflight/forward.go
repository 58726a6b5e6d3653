package inflight

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A waiting record has no place in the new state if its step gets another key, or is removed while
// no other step takes over its queue. The restore forwards such a record: it enters an operator of
// the new pipeline, gets its key there, and becomes an in-flight record.
//
// Suppose that an edit removes the sort before a sink, while finished results wait in it. This file
// reads them from the stored queue, sorts them on disk into their order, and addresses them to
// their topic. forward_lookup.go does the same for the records in a lookup.
//
// ../../doc.go defines "lookup".

// A batch of such records ends at either of these limits.
const forwardedRecords, forwardedBytes = 1000, 1 << 20

// forwarding describes the records of one stored step.
type forwarding struct {
	// step has the records.
	step string
	// unwrap and columns may be nil. They make a stored record an input of its target.
	unwrap  func(*record.Record) error
	columns *keyed.Reshaping
	// obstacle, if set, is the reason why no record can continue.
	obstacle string
}

// Forward calls emit with the in-flight records that the waiting records of t become, oldest first.
// They are valid during that call. t must have the action Reenter (the records of a lookup enter it
// again) or Forward (finished results go to their topic). The state features of p, such as its
// shortcuts, must already be chosen; see setup/features.go. walk visits stored entries, and
// inFlight stored in-flight records. dir is for a temporary file. rejected counts the records that
// went to on_error.
func Forward(
	p *physical.Plan, t *decision.Transition, now time.Time, dir string, walk convert.Walk, inFlight Walk,
	emit func(physical.Target, []record.Record) error,
) (rejected int, _ error) {
	if action.Has[*action.Reenter](t.Actions) {
		return reenter(p, t, now, dir, walk, inFlight, emit)
	}
	results := action.Get[*action.Forward](t.Actions)
	f, sources := forwarding{step: results.Step}, p.SourceNames()
	entrances := f.prepare(p, results.Topic)

	waiting := spill.NewSorter(dir)
	if err := walk(f.step, func(e verb.Entry) error { return f.collect(waiting, e, sources) }); err != nil {
		return 0, err
	}

	// Former is set if the new pipeline has no sink for the topic. The old job may have written
	// newer rows there after the savepoint, and waiting rows must not overwrite them; see
	// forward_former.go.
	waiting, err := withoutReplaced(results.Former, waiting, dir, sources)
	if err != nil {
		return 0, err
	}

	passage := physical.NewPassage(p, now, f.reject, emit)
	err = f.drain(waiting, sources, func(batch []record.Record) error { return passage.Pass(entrances, batch) })
	return passage.Rejected, err
}

// prepare sets f up for encoded results that go to topic, and returns the output of p for that
// topic. If p has none, it sets f.obstacle. The target is then invalid, but collect fails before
// any record gets there.
//
// A former output is a topic that has lost its sink, and that p writes only for such results. The
// job's number of key groups was not chosen to fit that topic, so its number of partitions is used
// instead.
func (f *forwarding) prepare(p *physical.Plan, topic string) []physical.Target {
	groups := cmp.Or(p.FormerOutputs()[topic], p.Groups)
	f.unwrap = func(r *record.Record) error { return stage.UnwrapEncoded(r, groups) }
	d, ok := p.Destination(physical.TopicPrefix + topic)
	if !ok {
		f.obstacle = "the new pipeline does not write " + topic
	}
	return []physical.Target{d.Target}
}

// collect adds the records of a stored entry to waiting. Their sort key Place orders the records of
// one key as they would have left the queue.
func (f *forwarding) collect(waiting *spill.Sorter, e verb.Entry, sources []string) error {
	found, err := keyed.QueuedIn(e, sources)
	for _, q := range found {
		if f.obstacle != "" {
			return f.refusal(f.obstacle)
		}

		if err := waiting.Add(spill.Item{Key: q.Place, Value: spilledRecord(&q.Record, sources)}); err != nil {
			return err
		}
	}
	return err
}

// spilledRecord encodes a record with its key and its origin, for the sort on disk.
func spilledRecord(r *record.Record, sources []string) []byte {
	var origin []byte
	if r.Stamp != nil {
		origin = []byte(r.Stamp.Origin)
	}
	return keyed.AppendRecord(sized.Append(sized.Append(nil, r.Key), origin), r, sources)
}

// readCollected decodes the result of spilledRecord.
func readCollected(value []byte, sources []string) (record.Record, error) {
	key, rest, _ := sized.Cut(value)
	origin, stored, _ := sized.Cut(rest)
	r, err := keyed.ReadRecord(stored, sources)
	r.Key = key
	if len(origin) > 0 {
		r.Stamp = &record.Stamp{Due: r.Due(), Origin: string(origin)}
	}
	return r, err
}

// drain empties waiting in sorted order, converts each record with makeInput, and calls pass with
// batches. sources has the names of the plan's sources, by index.
func (f *forwarding) drain(waiting *spill.Sorter, sources []string, pass func([]record.Record) error) error {
	var batch []record.Record
	size := 0
	err := waiting.Drain(func(item spill.Item) error {
		r, err := readCollected(item.Value, sources)
		if err != nil {
			return err
		}
		if err := f.makeInput(&r); err != nil {
			return err
		}

		batch, size = append(batch, r), size+len(item.Value)
		if len(batch) < forwardedRecords && size < forwardedBytes {
			return nil
		}
		full := batch
		batch, size = nil, 0
		return pass(full)
	})
	if err != nil || batch == nil {
		return err
	}
	return pass(batch)
}

// makeInput applies f.unwrap and f.columns to a stored record. A tombstone has no columns to
// convert.
func (f *forwarding) makeInput(r *record.Record) (err error) {
	if f.unwrap != nil {
		if err := f.unwrap(r); err != nil {
			return err
		}
	}
	// Changes reports whether the conversion alters a row at all.
	if f.columns != nil && f.columns.Changes() && r.Value != nil {
		if r.Value, err = f.columns.Row(r.Value); err != nil {
			return f.reject(r, err)
		}
	}
	return nil
}

// reject returns the refusal for a record that would stop the job. redact.Wrap marks the cause as
// text that may quote the record.
func (f *forwarding) reject(_ *record.Record, cause error) error {
	const obstacle = "the new pipeline cannot process one of them"
	return convert.PrematureError{Operator: f.step, Obstacle: obstacle, Cause: redact.Wrap(cause)}
}

// refusal returns the error that asks for a checkpoint in which no record waits in f.step.
func (f *forwarding) refusal(obstacle string) error {
	return convert.PrematureError{Operator: f.step, Obstacle: obstacle}
}
