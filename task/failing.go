package task

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// holdOrReject is reject, except that the error of a table's row waits for a settled barrier.
func holdOrReject(s *Subtask, i int, r *record.Record, cause error) error {
	st, planned := &s.steps[i], &s.opts.Plan.Steps[i]

	// The policies for these depend on what is known only now: the route, the batch, or the type of the error.
	urgent := s.chains[planned.Chain].scanning || planned.Partial || planned.FunctionError != nil
	if urgent || !st.failing.Hold(r, cause) {
		st.failing.End()
		return s.reject(i, r, cause)
	}

	for st.failing.Full() {
		if err := rejectOldest(s, i); err != nil {
			return fmt.Errorf("too many rows fail to wait for the checkpoint, so this one may be an intermediate row: %w", err)
		}
	}
	return nil
}

func holdsErrors(s *Subtask) bool {
	for i := range s.steps {
		if s.steps[i].failing.Len() > 0 {
			return true
		}
	}
	return false
}

func rejectOldest(s *Subtask, i int) error {
	f := s.steps[i].failing.Take()
	return s.reject(i, &f.Record, f.Cause)
}

// passFailing applies on_error to the rows that still fail in step i, if the barrier is settled so far.
// Otherwise their errors stay, and the checkpoint stores a copy.
func passFailing(s *Subtask, c *chain, i int) error {
	st := &s.steps[i]
	if c.unsettled && st.failing.Len() > 0 {
		c.passing.hold(s.opts.Index, topology.Target{Kind: topology.ToStep, Index: i}, st.failing.Stored())
		c.passing.asksToSettle = true
		return nil
	}

	for st.failing.Len() > 0 {
		if err := st.call(func(topology.Operator) error { return rejectOldest(s, i) }); err != nil {
			return err
		}
	}
	return nil
}

// restoreFailing gives the steps their stored errors.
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
