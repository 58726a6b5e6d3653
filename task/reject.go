package task

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file applies on_error and on_late to the records that a step or an output rejects.

// reject deals with a record that step i cannot process, by the policy of the source that it comes
// from. That is on_late for a late record, and on_error for any other. If a backfill sends the step
// a stored row for the second time, the policy was applied the first time, and the error is
// ignored; see step.repeats.
func (s *Subtask) reject(i int, r *record.Record, cause error) error {
	if s.steps[i].repeats {
		return nil
	}
	st := &s.opts.Plan.Steps[i]
	rejection, counter, count := st.RejectionFor(r.Source, cause), &s.stats.Steps[i].Rejected, countError
	if errors.As(cause, new(deadletter.LateError)) {
		rejection, counter, count = st.Late(r.Source), &s.stats.Steps[i].Late, countLate
	}
	rejected := rejectedRecord{s.opts.Plan, st.Name, r, cause}
	// The plan has two copies of this step, one for input sorted by event time and one for unsorted
	// input. Only the other copy applies the policy, so that the record is not reported twice.
	if rejection.LeftToCopy {
		countRejected(s.steps[i].notices, notice.FailedInCopy, rejected)
		return nil
	}

	counter.Add(1)
	count(s.steps[i].notices, rejection.Policy, rejected)
	// The decoder has skipped fields that no step needs, but a dead letter must have them all.
	// gate.behind returns the decoder of the record's source.
	if st.Partial && rejection.Policy == topology.DeadLetter {
		r = s.gate.behind(r.Source).Complete(r)
	}
	// If r may combine several changes (merge.go), markMerged removes its Kafka position from the
	// error, which could otherwise advise the user to skip the wrong record.
	return markMerged(s, i, s.applyPolicy(st.Chain, st.Name, rejection, r, cause))
}

// rejectedRecord is a record with the error of a step or a sink.
type rejectedRecord struct {
	plan *topology.Plan
	step string
	*record.Record
	cause error
}

func countLate(to *notice.Counters, policy topology.Policy, r rejectedRecord) {
	if policy == topology.Drop {
		to.Add(notice.LateDropped, 1)
		to.Miss(notice.LateDropped, r.Source, r.Timestamp, r.Due())
	}
	countRejected(to, notice.Late, r)
}

// countError counts nothing for the policy fail, whose error ends the job.
func countError(to *notice.Counters, policy topology.Policy, r rejectedRecord) {
	switch policy {
	case topology.Drop:
		countRejected(to, notice.Dropped, r)
	case topology.DeadLetter:
		countRejected(to, notice.DeadLetter, r)
	}
}

// countRejected counts r under the given cause, and keeps it as an example if the counters ask for
// one.
func countRejected(to *notice.Counters, as notice.Cause, r rejectedRecord) {
	if !to.Count(as) {
		return
	}

	names := topology.PlannedNames(r.plan)
	to.Keep(as, notice.Example{
		Source: r.Source, Partition: r.Partition, Offset: r.Offset,
		Text: names.Explain(r.step, r.cause).Error(), Location: names.Locate(r.step, r.cause),
	})
}

// applyPolicy carries out on_error for a record that the operator or sink called name has rejected.
func (s *Subtask) applyPolicy(
	chain int, name string, rejection topology.Rejection, r *record.Record, cause error,
) error {
	switch rejection.Policy {
	case topology.Drop:
		s.stats.Dropped.Add(1)
		return nil
	case topology.DeadLetter:
		s.stats.DeadLetters.Add(1)
		dead := record.Batch{Records: []record.Record{s.opts.Plan.DeadLetter(name, r, cause)}}
		return s.deliver(chain, rejection.To, &dead)
	}
	// The policy is to fail. But if an administrator has skipped the input record, failing again
	// would leave no way past it. Source is negative for a result of several records.
	if r.Source >= 0 && s.opts.Skipped != nil && s.opts.Skipped(r) {
		s.stats.Dropped.Add(1)
		s.opts.Logger.Warn("dropping a failed record because of --seek", "operator", name,
			"topic", s.opts.Plan.Sources[r.Source].Topic, "partition", r.Partition, "offset", r.Offset)
		return nil
	}

	err := recordError(s.opts.Plan, name, r, cause)
	err.Overridden = rejection.Overridden
	err.FailingSources = rejection.FailingSources
	return withRow(err, rejection.Rows, r, cause)
}

// recordError returns the error with which the job fails because of r. The error names the input
// record that r came from, if there is a single one.
func recordError(plan *topology.Plan, name string, r *record.Record, cause error) *RecordError {
	names := topology.PlannedNames(plan)
	e := &RecordError{Operator: name, Cause: names.Explain(name, cause), Location: names.Locate(name, cause)}
	// The error has a line of a SQL script. ofStep keeps the wording in terms of the plan's step, for
	// RecordError.InSteps.
	if e.Location.Line > 0 {
		e.Place = fmt.Sprintf("%s:%d", names.File, e.Location.Line)
		e.ofStep = &RecordError{Place: plan.Place(name), Cause: names.Failure(name, cause)}
	}
	if r.Source >= 0 {
		src := &plan.Sources[r.Source]
		e.Source, e.Topic = subscription.SourceOf(src.Name), src.Topic
		e.Partition, e.Offset = r.Partition, r.Offset
	}
	return e
}
