package task

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A step can have a merger, which holds its results until the barrier, and keeps only the last one
// of each key. Such a result is a merged row: it stands for several changes. The merger does not
// appear in the plan, so instances with and without it have equal plans and can run the same
// attempt.

// merge replaces the results in b by those that the merger passes on now.
func (st *step) merge(b *record.Batch) error {
	if st.merger == nil || len(b.Records) == 0 {
		return nil
	}
	return st.call(func(verb.Operator) error { return st.merger.Process(b) })
}

// releaseMerged passes on a part of what the merger of step i holds, and reports whether more remains.
func (s *Subtask) releaseMerged(i int, n record.CheckpointID) (more bool, err error) {
	st := &s.steps[i]
	if st.merger == nil {
		return false, nil
	}

	err = st.call(func(verb.Operator) (err error) {
		more, err = st.merger.Barrier(n, &st.owed)
		return err
	})
	if err != nil {
		return false, err
	}
	return more, s.passOwed(i, s.passResults)
}

// markMerged sets RecordError.Merged in an error of step i. It does so only if the step may handle
// merged rows. Such a row has the Kafka position of its last change, but an earlier change may have
// caused the error. The position is therefore cleared, so that the error does not advise skipping
// the wrong record.
func markMerged(s *Subtask, i int, err error) error {
	bad, ok := errors.AsType[*RecordError](err)
	if ok && handlesMerged(s, i) {
		bad.Merged = true
		bad.Source, bad.Topic, bad.Partition, bad.Offset = "", "", 0, 0
	}
	return err
}

func handlesMerged(s *Subtask, i int) bool {
	return topology.HandlesMerged(s.opts.Plan, i, s.opts.Alignment.never())
}

// refuseToStoreMerged ends the attempt if step i holds the error of a merged row that could stop
// the job. Once a checkpoint had stored that error, an attempt without merging would restore it,
// and blame the last change of the row. It is enough to check on_error for the oldest held error,
// because all sources of a step with merged rows have the same policy.
func refuseToStoreMerged(s *Subtask, i int) error {
	planned, oldest := &s.opts.Plan.Steps[i], s.steps[i].failing.Oldest()
	rejection := planned.Rejection(oldest.Record.Source)
	if rejection.Policy != topology.Fail || !handlesMerged(s, i) {
		return nil
	}

	bad := recordError(s.opts.Plan, planned.Name, &oldest.Record, oldest.Cause)
	return markMerged(s, i, withRow(bad, rejection.Rows, &oldest.Record, oldest.Cause))
}
