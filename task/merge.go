package task

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A step can have a merger, which holds its results until the barrier, and keeps only the last one of each
// key. The merger is no step of the plan, so instances with and without it can run the same attempt.

// merge replaces the results in b by those that the merger passes on now.
func (st *step) merge(b *record.Batch) error {
	if st.merger == nil || len(b.Records) == 0 {
		return nil
	}
	return st.call(func(topology.Operator) error { return st.merger.Process(b) })
}

// releaseMerged passes on a part of what the merger of step i holds, and reports whether more remains.
func (s *Subtask) releaseMerged(i int, n record.CheckpointID) (more bool, err error) {
	st := &s.steps[i]
	if st.merger == nil {
		return false, nil
	}

	err = st.call(func(topology.Operator) (err error) {
		more, err = st.merger.Barrier(n, &st.owed)
		return err
	})
	if err != nil {
		return false, err
	}
	return more, s.passOwed(i, s.passResults)
}

// markMerged sets RecordError.Merged in an error of step i. A merged row has the position of its
// last change, which may be harmless, so the error must not advise skipping that record.
func markMerged(s *Subtask, i int, err error) error {
	bad, ok := errors.AsType[*RecordError](err)
	if ok && topology.FailsOnMerged(s.opts.Plan, i, s.opts.Alignment.never()) {
		bad.Merged = true
		bad.Source, bad.Topic, bad.Partition, bad.Offset = "", "", 0, 0
	}
	return err
}
