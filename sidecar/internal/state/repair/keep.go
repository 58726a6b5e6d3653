package repair

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A repair need not replay every query. A kept query takes its state from the last checkpoint
// before the repair, and its topic is not corrected. This file checks that this is safe: the stored
// state must fit the new pipeline, and it must stand for exactly the input at which the replay
// ends. A topology.Division lists the kept topics and the operators whose state is kept for them
// (Owners). A topology.Transition says how the stored state of one operator carries over to the new
// pipeline.

// KeepError is the refusal of a repair because a query cannot keep its state.
type KeepError struct {
	*RefusedError
	// Topic is empty if no query can be kept.
	Topic, Cause string
	// Consent is the value of --accept that computes the topic from the remaining input instead, or "".
	Consent string
}

// Unwrap returns the refusal.
func (e *KeepError) Unwrap() error { return e.RefusedError }

// DivisionOf returns the topics and operators that the replay r does not compute, because they keep
// their state. It is empty if r is nil or in another phase.
func DivisionOf(r *checkpoint.Repair) topology.Division {
	if !r.In(checkpoint.Replaying) {
		return topology.Division{}
	}
	return topology.Division{Topics: r.Kept, Owners: r.KeptSteps}
}

// Keep adds to plan the operators whose state is kept, and the pause that they need. It returns a
// *RefusedError if state that the replay cannot compute would be lost.
func (j *Job) Keep(plan *Rebuild, request *checkpoint.Rebuild) error {
	d := topology.Divide(j.Settings.Graph, plan.Kept, plan.Incomplete)
	now := j.Settings.Graph.Blueprint()
	// A step whose results reach no topic belongs to no kept query, so it would be computed from
	// incomplete input.
	if step := d.Uncovered(now, plan.Incomplete); step != "" && !slices.Contains(request.Accepted, LostHistory) {
		return refuse("part of the input of %s is gone, and a rebuild keeps only state whose results go to a topic; "+
			"first deploy a sink for it, or compute it from the remaining input alone with --accept=%s",
			topology.ScriptNames(j.Settings.Graph).Subject(step), LostHistory)
	}
	if len(d.Topics) == 0 {
		return nil
	}

	for _, topic := range d.Topics {
		// A kept query and a replayed one may read the same aggregate. The replay could give that
		// aggregate other totals, with which the rows of the kept topic would disagree. The exception
		// (isCovered) is a query that is kept because part of its input is gone: Divide keeps every
		// step of it that reads such input, even a shared one.
		isCovered := !slices.Contains(request.Keep, topic) && j.readsAny(topic, plan.Incomplete)
		if reason := d.SharedTotals(now, topic); reason != "" && !isCovered {
			return cannotKeep(topic, reason)
		}
	}
	if err := j.checkKept(d); err != nil {
		return j.withOpenWindow(err, plan.Scope)
	}
	plan.KeptSteps = d.Owners
	err := j.requirePause(plan, request, d.SharesState(now))
	if refusal, found := errors.AsType[*RefusedError](err); found {
		return &KeepError{RefusedError: refusal, Cause: CannotPause}
	}
	return err
}

// withOpenWindow extends the reason of a *KeepError if waiting would solve the problem. An edited
// query needs to keep its state only while a window that lacks input is open. scope has the plan's
// decision for each topic, whose reason says for how long that is.
func (j *Job) withOpenWindow(err error, scope *checkpoint.Scope) error {
	refusal, found := errors.AsType[*KeepError](err)
	if found && refusal.Consent != "" && scope != nil && !j.edit().unchanged[refusal.Topic] {
		refusal.Reason += "; " + scope.Of(refusal.Topic).Reason
	}
	return err
}

// CannotPause is the reason against keeping any query if the former pipeline does not finish its work.
const CannotPause = "the former pipeline cannot pause"

// stillRepairs reports whether the earlier repair r still has work to do for a topic. If r corrects
// the topic, that is so until the corrections are done. If r keeps the topic, it is so until the
// replay has ended. r may be nil.
func stillRepairs(r *checkpoint.Repair, topic string) bool {
	corrects := slices.ContainsFunc(r.Corrected(), func(c checkpoint.Correction) bool { return c.Topic == topic })
	return r.In(checkpoint.Replaying) && (corrects || slices.Contains(r.Kept, topic)) || corrects && !r.Done
}

// checkKept fails unless the queries of the kept topics can continue from the last checkpoint.
func (j *Job) checkKept(d topology.Division) error {
	for _, t := range j.sinkTopics() {
		name := t.written.Topic
		if slices.Contains(d.Topics, name) && j.Last.Written.Topic(name).Timing != t.written.Timing {
			return cannotKeep(name, "a window or a watermark has changed")
		}
	}
	for _, topic := range d.Topics {
		if stillRepairs(j.Last.Repair, topic) {
			refusal := refuse("another repair is still correcting topic %s; run the same command again when "+
				"weir status shows no repair", topic)
			return &KeepError{RefusedError: refusal, Topic: topic, Cause: "another repair is under way"}
		}
	}
	_, err := KeptTransitions(j.Settings, j.Last, d)
	return err
}

// requirePause makes the former pipeline finish its work at the cut. A kept step would otherwise
// lose its in-flight records, and a shared step could be at another point than its readers.
// sharesState is true if a step with state serves both a kept and a replayed query.
//
// Unlike for an append topic, the user cannot waive this pause with --accept=unfinished.
func (j *Job) requirePause(plan *Rebuild, request *checkpoint.Rebuild, sharesState bool) error {
	// These risks concern every exact repair. A plan that is exact already has them.
	if !plan.Exact {
		plan.Risks = append(plan.Risks, j.sharedTableRisks()...)
	}
	plan.Exact = true

	// plan.Unfinished means that the job must pause first to write its due results. An append topic
	// may have set it already. checkPause gets a copy of the plan, so that it cannot clear that.
	ofKept := *plan
	if err := j.checkPause(&ofKept, sharesState); err != nil || !ofKept.Unfinished {
		return err
	}
	if slices.Contains(request.Accepted, Unfinished) {
		return refuse("the query of topic %s keeps its state, so the running job must first finish the records "+
			"that it has read; run the job with its current pipeline, and rebuild without --accept=%s",
			plan.Kept[0], Unfinished)
	}
	plan.Unfinished = true
	return nil
}

// KeptTransitions returns how the kept steps continue from the checkpoint before the rebuild, or a
// *RefusedError.
func KeptTransitions(
	s *settings.Settings, former *checkpoint.Manifest, d topology.Division,
) ([]topology.Transition, error) {
	before, err := topology.ParseBlueprint([]byte(former.Plan))
	if err != nil {
		return nil, err
	}

	list, err := formerTransitions(s, former, d)
	if err != nil {
		return nil, err
	}
	if topic, reason := d.Obstacle(before, s.Graph.Blueprint(), list); topic != "" {
		return nil, cannotKeep(topic, reason)
	}
	list, _ = d.Split(list)
	return list, nil
}

// formerTransitions compares the kept queries, with their shared steps, with the former checkpoint.
func formerTransitions(
	s *settings.Settings, former *checkpoint.Manifest, d topology.Division,
) ([]topology.Transition, error) {
	part := *s
	kept, _ := topology.DividedGraphs(s.Graph, d)
	part.UseVariant(kept)
	return stored.Transitions(&part, stored.Checkpoint{Manifest: former})
}

// NeededTransitions filters list, the transitions from a savepoint to the pipeline g. It leaves out
// those that only the kept topics need, because the replay does not use their state.
func NeededTransitions(
	g *topology.Graph, from stored.State, kept []string, list []topology.Transition,
) []topology.Transition {
	if len(kept) == 0 {
		return list
	}
	saved, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return list
	}
	return topology.Division{Topics: kept}.Needed(saved, g.Blueprint(), list)
}

// cannotKeep returns the *KeepError for a topic whose query cannot keep its state.
func cannotKeep(topic, reason string) error {
	refusal := refuse("part of the input for topic %s is gone, and its query cannot keep its current state either: %s",
		topic, reason)
	consent := Risk{Kind: LostHistory, Topic: topic}.Consent()
	return &KeepError{RefusedError: refusal, Topic: topic, Cause: reason, Consent: consent}
}
