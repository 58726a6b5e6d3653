package task

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// step is the runtime of one operator.
type step struct {
	// settled is true if a timed operator has fired all that is due at the end of its input, and
	// has had no record or reply since. A job with finite input, or a repair, is done only when this
	// is true for all timed steps. The code in watermark.go that sets it explains what counts as the
	// end.
	settled bool
	// holdsRecords is true for a recordHolder in a job with Options.Finite. waitLogged is true once the
	// log has said that the job waits for it.
	holdsRecords, waitLogged bool
	// isStopped is true for a recordHolder in a job with Options.DelayedUntil.
	isStopped bool
	// advanced is true if a timed operator has had no record since its last call of Advance. If it
	// is false, a barrier first has Advance called, because a record may have become due (settle.go).
	// awaitsTTL and awaitsLoad are true if that call has left records that wait for a TTL or a loading
	// table. A checkpoint then reports the step as having unfinished work (delays.go).
	advanced, awaitsTTL, awaitsLoad bool
	// awaitsTable, raised and firstDue are from the verb.Progress of that call, and outputs has those
	// that the results of the step can reach (split_changes.go).
	awaitsTable      bool
	raised, firstDue int64
	outputs          outputSet
	// firedBytes is the size of the results of the last call of Advance. A barrier adds these up, to
	// limit how long it waits for due work while a state is at its dirty limit (settle.go).
	firedBytes int
	// failing has the errors that wait for a settled barrier.
	// patience limits their wait for a change that is incomplete.
	failing  *failing.Rows
	patience patience
	name     string
	operator verb.Operator
	// merges is true if the step holds its results until the barrier, and passes on only the last
	// one of each key (merge.go). merger does that for the operator. It is nil if the step does not
	// merge, or if the operator does so itself.
	merges bool
	merger verb.Operator
	// probe shows a sampling goroutine which step is running. call stores index in it, which is the
	// position of this step in the plan.
	probe *Probe
	index int
	// rest is shared by the steps of a chain. It lets a quiet chain skip the calls of Advance on
	// its timed operators. Any call of this operator may create due work, so it ends that skipping.
	rest *rest
	// notices counts the operator's events that users should know of, such as dropped records.
	notices *notice.Counters
	// parted is the operator if it has chunked output, and nil otherwise.
	parted topology.Parted
	// fused is nil unless the step is the first of several that process each record together, on a
	// fast path.
	fused *fusedRun
	// timed is the operator, if it is given watermarks. watermark is the last one that the step has
	// passed downstream.
	timed     verb.Timed
	watermark int64
	// retrier is nil unless the operator can ask for a retry.
	retrier *retrier
	// keyRetries counts the keys whose failed event waits in the operator's state for a later
	// retry; see package keyretry.
	keyRetries *keyretry.Monitor
	// scan is nil unless the step is a table with an unfinished backfill (backfill.go). A backfill
	// scans the stored rows of the table and sends them downstream again. repeats is true while
	// this step processes such rows and has processed them once before. It applied on_error the
	// first time, so their errors are now ignored.
	scan    *tableScan
	repeats bool
	// state is nil for an operator without keyed state.
	state State
	// owed is the buffer for what the operator emits at a barrier, at a watermark or after the
	// replies of a service. part holds the current chunk of results of an operator with chunked
	// output (parts.go).
	owed, part record.Batch
}

// call runs f and names the operator in its error. A panic becomes an error too.
func (st *step) call(f func(verb.Operator) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w %s: panic: %w", ErrOperator, st.name, redact.Wrap(fmt.Errorf("%v\n%s", p, debug.Stack())))
		}
	}()
	st.probe.enter(st.index)
	st.rest.disturbed = true
	if err = f(st.operator); err != nil {
		err = st.operatorError(err)
	}
	return err
}

// operatorError marks err as an ErrOperator. It names the step, unless err already names the view or
// table of a SQL script in which it occurred.
func (st *step) operatorError(err error) error {
	if bad, ok := errors.AsType[*RecordError](err); ok && bad.Location.View != "" {
		return locatedError{redact.Wrap(err)}
	}
	return fmt.Errorf("%w %s: %w", ErrOperator, st.name, redact.Wrap(err))
}

// locatedError is an ErrOperator with only the text of its cause.
type locatedError struct{ error }

func (e locatedError) Unwrap() []error { return []error{ErrOperator, e.error} }

// stateError names the operator in an error of its state.
func (st *step) stateError(err error) error {
	if err != nil {
		err = fmt.Errorf("state of operator %s: %w", st.name, err)
	}
	return err
}

// keyedSteps are the steps of a subtask that have state.
type keyedSteps []*step

// maintain lets each state do its maintenance.
func (k keyedSteps) maintain() error {
	for _, st := range k {
		if err := st.state.Tidy(); err != nil {
			return st.stateError(err)
		}
	}
	return nil
}

// warmUp lets one state load a little into its cache, and reports whether more is to come.
func (k keyedSteps) warmUp() (more bool, err error) {
	for _, st := range k {
		more, err = st.state.Refill()
		if more || err != nil {
			return more, st.stateError(err)
		}
	}
	return false, nil
}

// full reports whether a state has reached its dirty limit and needs a barrier.
func (k keyedSteps) full() bool {
	return slices.ContainsFunc(k, func(st *step) bool { return st.state.Full() })
}

// filling reports whether a state is close to its dirty limit, so that the next checkpoint should
// start early.
func (k keyedSteps) filling() bool {
	return slices.ContainsFunc(k, func(st *step) bool { return st.state.Filling() })
}
