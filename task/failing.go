package task

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// An expression can fail on a version of a table's row that a later change replaces at once. Such
// an error should neither stop the job nor become a dead letter. A step therefore holds the errors
// of rows (package failing), and a later change of the row cancels its error. on_error applies to
// the rows that still fail at a settled barrier. An error "counts" once on_error is applied to it.

// maxFailingBytes is the memory for the held errors of one step. Beyond it, the oldest ones count
// at once. maxFatalBytes replaces it for errors whose policy is to fail. Those get more memory,
// because the job stops once one of them counts. Other errors could fill their memory again between
// any two checkpoints.
const maxFailingBytes, maxFatalBytes = 8 << 20, 64 << 20

// newFailingRows returns the holder for the errors of step i. It counts a notice for each error
// that a later record cancels, unless the plan has two copies of the step and leaves the reporting
// to the other one (LeftToCopy), so that an error is not counted twice.
func newFailingRows(s *Subtask, i int) *failing.Rows {
	planned := &s.opts.Plan.Steps[i]
	return &failing.Rows{Corrected: func(f *failing.Failure) {
		if !planned.RejectionFor(f.Record.Source, f.Cause).LeftToCopy {
			rejected := rejectedRecord{s.opts.Plan, planned.Name, &f.Record, f.Cause}
			countRejected(s.steps[i].notices, notice.ErrorReplaced, rejected)
		}
	}}
}

// holdOrReject applies on_error to a record that step i cannot process. The error of a table's row
// first waits for a settled barrier.
func holdOrReject(s *Subtask, i int, r *record.Record, cause error) error {
	st, planned := &s.steps[i], &s.opts.Plan.Steps[i]

	limit := maxFailingBytes
	if planned.RejectionFor(r.Source, cause).Policy == topology.Fail {
		limit = maxFatalBytes
		r = blamed(st.failing, planned, r)
	}

	// Three kinds of error cannot wait, because their handling needs what is known only during this
	// call. For a stored row that a backfill is scanning, that is the route which the backfill
	// gives it through the plan. For a partly decoded record, it is the bytes of the batch. For a
	// function with a policy of its own, it is the type of the error.
	urgent := s.chains[planned.Chain].scanning || planned.Partial || planned.FunctionError != nil
	// Hold reports false unless the operator is working on a row of a table (failing.Rows.Begin). End
	// closes that work, so that further errors of this row are not held either.
	if urgent || !st.failing.Hold(r, cause) {
		st.failing.End()
		return s.reject(i, r, cause)
	}

	for st.failing.Bytes() > limit {
		if err := rejectOldest(s, i); err != nil {
			return fmt.Errorf("the failing rows exceed %d MiB in one subtask, so an error counts although its row may "+
				"not stay; guard the expression, as with NULLIF: %w", limit>>20, err)
		}
	}
	return nil
}

// blamed returns r with the position of the input record that first made its row fail. The error
// that stops the job tells the user how to look at the record at that position. It must not name a
// later update of the row, which may be harmless in itself.
func blamed(rows *failing.Rows, planned *topology.Step, r *record.Record) *record.Record {
	first := rows.Replaced(r)
	if first == nil || planned.Rejection(first.Source).Policy != topology.Fail {
		return r
	}

	moved := *r
	moved.Source, moved.Partition, moved.Offset = first.Source, first.Partition, first.Offset
	return &moved
}

func holdsErrors(s *Subtask) bool {
	for i := range s.steps {
		if s.steps[i].failing.Len() > 0 {
			return true
		}
	}
	return false
}

// oldestPolicy returns on_error for the oldest error that step i holds, or Drop if it holds none.
func oldestPolicy(s *Subtask, i int) topology.Policy {
	if s.steps[i].failing.Len() == 0 {
		return topology.Drop
	}
	oldest := s.steps[i].failing.Oldest()
	return s.opts.Plan.Steps[i].RejectionFor(oldest.Record.Source, oldest.Cause).Policy
}

// rejectOldest applies on_error to the oldest error that step i holds.
func rejectOldest(s *Subtask, i int) error {
	f := s.steps[i].failing.Take()
	return s.reject(i, &f.Record, f.Cause)
}

// passFailing applies on_error to the rows that still fail in step i, if the barrier is settled so far.
// Otherwise their errors stay, and the checkpoint stores a copy. The exception is a fatal error of a
// merged row (merge.go), which cannot name the input record to blame. It ends the attempt instead,
// and the next attempt runs without merging.
func passFailing(s *Subtask, c *chain, i int) error {
	st := &s.steps[i]
	// A row may fail only because a part of its change still waits upstream (split_changes.go). That
	// must not stop the job or write a dead letter, which no later row could undo.
	policy := oldestPolicy(s, i)
	waits := c.waiting.meets(st.outputs) && policy != topology.Drop
	keeps := !st.patience.isOver(waits, s.opts.Now()) && waits
	// A fatal error makes the barrier unsettled, so that the row's tombstone waits too. The outputs may
	// then ask for a pause of the sources, which would keep that part from ever passing. Dead letters
	// can come all the time, and would then starve the outputs.
	if keeps && policy == topology.Fail {
		c.unsettled, c.passing.needsInput = true, true
	}

	isEarly := st.failing.Len() > 0 && s.opts.DefersErrors != nil && s.opts.DefersErrors()
	if (c.unsettled || keeps || isEarly) && st.failing.Len() > 0 {
		if err := refuseToStoreMerged(s, i); err != nil {
			return err
		}
		c.passing.hold(s.opts.Index, topology.Target{Kind: topology.ToStep, Index: i}, st.failing.Stored())
		c.passing.asksToSettle = c.passing.asksToSettle || !waits && !isEarly
		return nil
	}

	for st.failing.Len() > 0 {
		if err := st.call(func(verb.Operator) error { return rejectOldest(s, i) }); err != nil {
			return err
		}
	}
	return nil
}

// restoreFailing gives the steps their errors from the restored checkpoint, which stores them among
// the in-flight records. A negative target index marks errors that an edit has made obsolete.
func restoreFailing(s *Subtask) (err error) {
	for _, r := range s.opts.Restored {
		switch {
		case !failing.IsStored(r.Records):
		case r.Target.Index >= 0:
			err = errors.Join(err, s.steps[r.Target.Index].failing.Restore(r.Records))
		case s.opts.Logger != nil:
			s.opts.Logger.Warn("dropping the stored errors of rows, because an edit has changed the steps that made them; "+
				"those rows are absent until they change or are recomputed", "rows", len(r.Records))
		}
	}
	return err
}
