package migrate

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A waiting record has no place in the new state if its step is removed without an heir, or gets another
// key. The restore forwards such a record: it enters an operator of the new pipeline, gets its key there,
// and becomes an in-flight record.

// The records of one step are sorted in memory, and may have maxForwardedBytes.
const maxForwardedBytes, forwardedAtOnce = 32 << 20, 256

// forwarding describes the records of one stored step.
type forwarding struct {
	// step has the records. They enter the operator into, which takes them as its left input.
	step, into string
	// unwrap and columns may be nil. They make a stored record an input of that operator.
	unwrap  func(*record.Record) error
	columns *keyed.Reshaping
	// obstacle, if set, is the reason why no record can continue.
	obstacle string
	// droppable is the value of --drop-state that gives the records up, or "".
	droppable string
	// sorted is true if the records wait for the watermark, so that a graceful stop leaves them there.
	sorted bool
	// scattered is true if the order between the records of different stored keys matters. byOffset
	// is true if their offsets tell that order.
	scattered, byOffset bool
}

// Forwards reports whether the restore must call Forward for t.
func Forwards(t *Transition) bool { return t.forwarded != nil }

// Forward calls emit with the in-flight records that the waiting records of t become, oldest first.
// They are valid during that call. p must have its features.
func Forward(
	p *physical.Plan, t *Transition, now time.Time, walk Walk, emit func(physical.Target, []record.Record) error,
) error {
	f := t.forwarded
	waiting, err := f.read(walk, physical.SourceNames(p))
	if err != nil || len(waiting) == 0 {
		return err
	}

	first := slices.IndexFunc(p.Steps, func(s physical.Step) bool {
		return s.Owner == dag.Owner{Kind: dag.OperatorOwner, Name: f.into}
	})
	if first < 0 || slices.ContainsFunc(p.Shortcuts(), func(s *dag.Shortcut) bool { return s.SameAs == f.into }) {
		return f.refusal(f.into + " now shares its results with an equal operator")
	}

	entrance := physical.Target{Kind: physical.ToStep, Index: first}
	passage := physical.NewPassage(p, now, f.reject, emit)
	for part := range slices.Chunk(waiting, forwardedAtOnce) {
		records, err := f.inputs(part)
		if err != nil {
			return err
		}
		if err := passage.Pass(entrance, records); err != nil {
			return err
		}
	}
	return nil
}

// read returns the records in their order. A backfill replaces those of a right input.
func (f *forwarding) read(walk Walk, sources []string) (waiting []keyed.Queued, _ error) {
	size := 0
	err := walk(f.step, func(e verb.Entry) error {
		found, err := keyed.QueuedIn(e, sources)
		found = slices.DeleteFunc(found, func(q keyed.Queued) bool { return q.Side == verb.Right })
		if len(found) == 0 {
			return err
		}
		if f.obstacle != "" {
			return f.refusal(f.obstacle)
		}

		size += len(e.Value) + record.Overhead(len(found), 0)
		if size > maxForwardedBytes {
			return f.refusal("they exceed 32 MiB")
		}
		waiting = append(waiting, found...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return waiting, f.sort(waiting)
}

// sort puts the oldest record first. Each subtask has numbered its held records on its own, so only
// their offsets order those of different keys.
func (f *forwarding) sort(waiting []keyed.Queued) error {
	slices.SortStableFunc(waiting, keyed.Queued.Compare)
	if !f.scattered || f.sorted {
		return nil
	}

	if f.byOffset {
		slices.SortStableFunc(waiting, compareOffsets)
	}
	for i := 1; i < len(waiting); i++ {
		a, b := waiting[i-1], waiting[i]
		if !bytes.Equal(a.Key, b.Key) && (!f.byOffset || compareOffsets(a, b) == 0) {
			return f.refusal("the new pipeline needs their order, which is not stored")
		}
	}
	return nil
}

func compareOffsets(a, b keyed.Queued) int {
	return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
}

func (f *forwarding) inputs(waiting []keyed.Queued) (records []record.Record, err error) {
	for i := range waiting {
		r := waiting[i].Record
		if f.unwrap != nil {
			if err := f.unwrap(&r); err != nil {
				return nil, err
			}
		}
		if f.columns != nil && f.columns.Changes() && r.Value != nil {
			if r.Value, err = f.columns.Row(r.Value); err != nil {
				return nil, f.reject(&r, err)
			}
		}
		records = append(records, r)
	}
	return records, nil
}

// reject fails, because on_error needs a transaction.
func (f *forwarding) reject(_ *record.Record, cause error) error {
	return fmt.Errorf("%w: %w", redact.Wrap(cause), f.refusal("one of them fails in this way"))
}

func (f *forwarding) refusal(obstacle string) error {
	e := prematureError{operator: f.droppable, moment: "records were waiting in " + f.step + ", and " + obstacle}
	if f.droppable != "" {
		e.loss = "drops those records"
	}
	if f.sorted {
		return unreleasedError(e)
	}
	return e
}

// unreleasedError is a prematureError for records that only a later watermark releases.
type unreleasedError prematureError

// Error implements error.
func (e unreleasedError) Error() string {
	return prematureError(e).advise("pause the producers, run the old pipeline with the table option " +
		"'weir.time.follow' = 'clock' (in a pipeline file, time.follow: clock) until no record waits")
}

// OperatorDecides marks an error that a restart would repeat.
func (unreleasedError) OperatorDecides() bool { return true }
