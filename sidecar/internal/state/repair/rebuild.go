package repair

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// [Job.PlanRebuild] turns the request of weir rebuild into a plan: the outputs to correct, the
// outputs to leave alone, and the risks that the user must accept. The package comment has an
// example.

// The kinds of risk. A rebuild needs consent to each that applies.
const (
	// LostHistory means that input is missing, so totals come out too low.
	LostHistory = "lost-history"
	// UnknownHistory means that an input topic may be compacted, and its setting cannot be read.
	UnknownHistory = "unknown-history"
	// EarlierStart means that the replay reads records from before the start of a source.
	EarlierStart = "earlier-start"
	// Timing means that a result depends on timing, so the replay can change rows that were right.
	Timing = "timing"
	// Calls means that the replay calls services again for all its input.
	Calls = "calls"
	// Deliveries means that a sink passes the rebuilt results on to its destination.
	Deliveries = "deliveries"
	// OtherWriters means that another producer has written rows which the repair would replace.
	OtherWriters = "other-writers"
	// Unfinished means that the job still holds results for an append topic that it should write
	// before the cut. The replay does not write them.
	Unfinished = "unfinished"
	// SharedTable means that a temporal join shares its table with another stream; see
	// sharedTableRisks.
	SharedTable = "shared-table"
	// LaterRepair means that going back to a savepoint would undo a repair that came after it.
	LaterRepair = "later-repair"
	// LostState means that the store lacks the last checkpoint, and that the job gives it up.
	LostState = "lost-state"
	// ParkedDeletes means that a database user lacks a privilege without which the repair deletes no row.
	ParkedDeletes = "parked-deletes"
	// Statements means that a database runs the user's SQL for replayed results, which may have had their
	// effect already.
	Statements = "statements"
)

// Risk is a way in which a rebuild may do harm.
type Risk struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
	// Topic is the output at risk, or empty if the risk concerns the whole job.
	Topic string `json:"topic,omitempty"`
	// Input, unless it is empty, is the input topic whose readers alone are at risk.
	Input string `json:"-"`
}

// Consent returns the value of --accept for only this risk.
func (r Risk) Consent() string {
	if r.Topic == "" {
		return r.Kind
	}
	return r.Kind + ":" + r.Topic
}

// AcceptedBy reports whether a request names the risk or its whole kind.
func (r Risk) AcceptedBy(request *checkpoint.Rebuild) bool {
	return slices.Contains(request.Accepted, r.Kind) || slices.Contains(request.Accepted, r.Consent())
}

// RefusedError means that the pipeline cannot carry out or continue a repair.
type RefusedError struct{ Reason string }

// Error returns the reason.
func (e *RefusedError) Error() string { return e.Reason }

// OperatorDecides reports that a restart cannot fix the error.
func (e *RefusedError) OperatorDecides() bool { return true }

func refuse(format string, args ...any) *RefusedError {
	return &RefusedError{"the job cannot be rebuilt, because " + fmt.Sprintf(format, args...)}
}

// Rebuild is a planned rebuild.
type Rebuild struct {
	*checkpoint.Repair
	// Risks lists the risks that come from the input.
	Risks []Risk
	// Scope is nil if the replay computes all outputs from all input.
	Scope *checkpoint.Scope
	// Incomplete are the sources whose history the replay lacks in part.
	Incomplete []string
	// TableStarts has the points from which the replay reads reloaded tables.
	TableStarts tablestart.Set
	// Compared are the tables whose rows after the replay are compared with those in the job's state.
	Compared []string
	// Unfinished is true if the job must pause first, because its last checkpoint may hold results
	// that are due and not yet written; see checkPause.
	Unfinished bool
}

// AllowanceOf returns the allowance for late records that a job has, or nil. w may be nil.
func AllowanceOf(w *checkpoint.Written) *allowance.Allowance {
	if w == nil {
		return nil
	}
	return w.Late
}

// PlanRebuild returns the repair for a request, or a *RefusedError. from is the savepoint at which
// the replay starts, or nil for an empty state. It decides on the scope, finds the silent topics,
// and collects the risks that come from the input. The caller checks that the user has accepted
// them.
func (j *Job) PlanRebuild(
	ctx context.Context, request *checkpoint.Rebuild, from *checkpoint.Savepoint,
) (plan *Rebuild, err error) {
	if reason := j.whyNoRebuild(from); reason != "" {
		return nil, refuse("%s", reason)
	}

	plan = &Rebuild{Repair: &checkpoint.Repair{
		ID: request.ID, Phase: checkpoint.Replaying, Outputs: j.Corrections(from), DelayedUntil: j.delayedUntil(),
		Rebuilding: &checkpoint.Rebuilding{
			Revision: request.Revision, Unchanged: j.Last.Written.Revision == request.Revision, Basis: j.basis(),
		},
	}}
	plan.TableStarts = j.tableStarts(request)
	if plan.Scope, err = j.scopeOf(ctx, request, from); err != nil {
		return nil, err
	}
	// The order matters: applyScope sets plan.Kept, which silence and the risks read, and silence
	// sets plan.Exact.
	j.applyScope(plan)
	if err := j.silence(plan); err != nil {
		return nil, err
	}
	plan.Risks = append(plan.Risks, j.historyRisks(ctx, plan, from)...)
	plan.Risks = append(plan.Risks, j.moveRisks(plan)...)
	if from != nil {
		// The 0 means that no repair is meant to be undone, as one can be in a rollback.
		plan.Risks = append(plan.Risks, j.undoneRepairs(from, plan.Kept, 0)...)
	}
	plan.Compared = j.tablesToCompare(plan, request)
	// A shared table puts appended records at risk, and Exact means that a replayed query has some.
	if plan.Exact {
		plan.Risks = append(plan.Risks, j.sharedTableRisks()...)
	}

	for i := range plan.Outputs {
		c := &plan.Outputs[i]
		if c.Skipped != "" {
			return nil, refuse("topic %s cannot be corrected: %s; give its sink a new topic", c.Topic, c.Skipped)
		}
		// With this consent, the repair treats the rows of other producers as the job's own.
		c.OwnsAll = slices.Contains(request.Accepted, OtherWriters)
	}
	return plan, nil
}

// sharedTableRisks returns a risk for each table that a temporal join shares with another stream.
// It covers both pipelines, because the previous one pauses and the new one replays.
func (j *Job) sharedTableRisks() (risks []Risk) {
	tables := slices.Concat(j.Last.Written.SharedTables, j.SharedTables)
	slices.Sort(tables)
	for _, name := range slices.Compact(tables) {
		risks = append(risks, Risk{Kind: SharedTable, Text: "a temporal join shares table " + name + " with another " +
			"stream, and may append records with an outdated version, or twice; to avoid that, stop the changes to " +
			"the table, and wait until all its streams have passed the last one"})
	}
	return risks
}

// AllowsRebuild reports whether a job with these settings can ever be rebuilt.
func AllowsRebuild(s *settings.Settings) bool { return Unsupported(s) == "" && routedSink(s) < 0 }

// routedSink returns the index of a sink that chooses its topics with topic_from, or -1.
func routedSink(s *settings.Settings) int {
	return slices.IndexFunc(s.Graph.Sinks, func(k topology.SinkNode) bool { return k.Route != nil })
}

// whyNoRebuild returns why no replay can end at the last checkpoint, or "".
func (j *Job) whyNoRebuild(from *checkpoint.Savepoint) string {
	s := j.Settings
	routed := routedSink(s)
	switch {
	case Unsupported(s) != "":
		return Unsupported(s)
	case j.Last.Bound != nil:
		return "it is a bounded run"
	case routed >= 0:
		return "sink " + s.Graph.Sinks[routed].Name + " chooses its topics with topic_from"
	case j.Last.Written == nil:
		return "its last checkpoint is from an earlier release or has no transaction; " +
			"first run its current pipeline with this release and exactly_once"
	// The kept queries of a rollback have their state in the checkpoint KeptFrom. A rebuild would
	// replace the rollback's reference to that checkpoint, whose files would then be deleted.
	case j.Last.Repair.In(checkpoint.Replaying) && j.Last.Repair.KeptFrom.Name != "":
		return "a rollback is still replaying; wait for its end"
	case from != nil && from.Job != s.Job:
		return "savepoint " + from.Name + " belongs to job " + from.Job
	}
	return ""
}

// silence lists the topics to which the replay writes nothing, because the job has already written
// their results. If such a topic holds appended records, the replay must end exactly where the job
// has stopped, and the windows must be unchanged. Otherwise records would be lost or repeated.
// plan.Exact records that demand.
func (j *Job) silence(plan *Rebuild) error {
	for _, t := range j.Outputs {
		if t.Topic != j.Settings.Ledger && includes(j.Last.Outputs, t) {
			plan.Silent = append(plan.Silent, t.Topic)
		}
	}

	waits := false
	for _, t := range j.sinkTopics() {
		name := t.written.Topic
		if t.use.Upserts || slices.Contains(plan.Kept, name) {
			continue
		}
		if !slices.Contains(plan.Silent, name) {
			// The append topic is new, so the replay fills it. Only the job can do that, so the command
			// makes no head start. The job also refuses to abandon the replay while its request stands,
			// because a second replay would append the same records again.
			plan.Rebuilding.Appends = true
			continue
		}

		was := j.Last.Written.Topic(name)
		if was.Timing != t.written.Timing {
			return refuse("a window or a watermark has changed before topic %s, or the time of a DELAY, so its appended "+
				"records would be lost or repeated; give its sink a new topic or a primary key", name)
		}
		if step := topology.VolatileDelay(j.Settings.Graph, name); step != "" {
			return refuse("%s holds records until a time that comes from the clock or from random values, so topic %s "+
				"would get the replayed ones again; give its sink a new topic or a primary key", step, name)
		}
		plan.Exact = true
		waits = waits || was.Waits
	}

	return j.checkPause(plan, waits)
}

// checkPause sets plan.Unfinished if the job must pause first, to write the records that are still
// due. It refuses a job that cannot pause. waits is true if such records can wait in the job's
// state.
func (j *Job) checkPause(plan *Rebuild, waits bool) error {
	// A job without state cannot pause. The command asks for consent to what that may lose.
	if j.Last.Lost != nil {
		return nil
	}
	// A table is loading until it has reached the end offset that it had at the job's first start.
	// The streams wait for it until then, so a pause could not finish the records that are held.
	loads := func(p record.Position) bool { return p.Offset < p.Clock.InitialEnd }
	if waits && slices.ContainsFunc(j.Last.Positions, loads) {
		return refuse("it is still loading a table; try again when it has")
	}
	// The former pipeline loops if one of its inputs is also one of its outputs. Unsupported refuses
	// that in the new pipeline. An exact repair also relies on where the former one has stopped, so
	// the same rule applies to it.
	loops := func(p record.Position) bool { return j.Last.Written.Topic(p.Topic).Topic != "" }
	if plan.Exact && slices.ContainsFunc(j.Last.Positions, loops) {
		return refuse("its former pipeline reads its own output")
	}
	paused := j.Last.Repair.In(checkpoint.Pausing) && j.Last.Repair.Done
	// Records may still be due if they can wait in state or were in flight, unless a finished pause
	// has written them.
	plan.Unfinished = plan.Exact && !paused && (waits || len(j.Last.InFlight) > 0)
	return nil
}
