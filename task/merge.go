package task

import (
	"slices"
	"sync"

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

// stopsJob returns topology.OperatorContext.Stops for step i. A later operator may have a stricter
// policy than the source.
func stopsJob(plan *topology.Plan, i int) func(source int32) bool {
	isOverridden := func(r topology.Rejection) bool { return r.Overridden }
	overridden := sync.OnceValue(func() bool {
		return slices.ContainsFunc(plan.Steps, func(s topology.Step) bool {
			return slices.ContainsFunc(s.Rejections, isOverridden)
		})
	})
	return func(source int32) bool {
		return plan.Steps[i].Rejection(source).Policy == topology.Fail || overridden()
	}
}
