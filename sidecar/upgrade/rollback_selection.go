package upgrade

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A rollback leaves a query alone, with its state and its rows, if that query has not changed since
// the savepoint. This file selects those kept queries, and finds the risks of replaying the others.

// RollbackOptions are the user's choices for a rollback.
type RollbackOptions struct {
	// Savepoint selects the change, or is empty for the newest one.
	Savepoint string
	// Also are output topics that are rolled back although their queries are unchanged.
	Also []string
	// Accepted has the values of --accept. RollbackRiskKinds lists the possible ones.
	Accepted []string
	// Exceptions finds the parts of the pipeline whose results can differ in a replay. If it is
	// nil, no risks of timing are reported.
	Exceptions Exceptions
}

// RollbackRiskKinds returns the values of Risk.Kind in a rollback.
func RollbackRiskKinds() []string {
	return []string{repair.Timing, repair.LaterRepair, repair.LostHistory, repair.ParkedDeletes, repair.Statements}
}

// repairJob returns the repair.Job for running the savepoint's pipeline after the last checkpoint.
// Its outputs are those of both. It does not use Kafka.
func (r *Rollback) repairJob() *repair.Job {
	s := r.job.Settings
	s.UseVariant(topology.GraphFor(s.Graph, r.saved.Plan))
	outputs := slices.Clone(r.last.Outputs)
	for _, saved := range r.saved.Outputs {
		if !slices.ContainsFunc(outputs, func(t checkpoint.Topic) bool { return t.Topic == saved.Topic }) {
			outputs = append(outputs, saved)
		}
	}
	return &repair.Job{Settings: &s, Last: r.last, Outputs: outputs, Catalog: r.job.Catalog}
}

// selectQueries decides which queries the rollback keeps, and finds the risks of replaying the others.
func (r *Rollback) selectQueries(ctx context.Context) error {
	job := r.repairJob()
	r.selection = job.SelectForRollback(r.saved.Savepoint, r.options.Also)
	// No query is kept if the rollback must be done by hand, as for an old binary that knows no
	// requests (Manual), or if the stored request keeps none. The last condition is a bug that
	// tests plant on purpose.
	if r.Stage == Manual || r.Stage == Requested && r.pending.Keep == nil || planted.Is(planted.RollBackAllQueries) {
		r.selection.Keep = nil
		return nil
	}
	if err := r.dropUnkeepable(ctx, job); err != nil {
		return err
	}

	r.Kept, r.Risks = r.selection.Keep, r.risksWithout(job, r.selection.Keep)
	if len(r.selection.Keep) > 0 {
		// Keeping these queries is Required if replaying them too would have risks that the user
		// has not accepted.
		needsConsent := len(r.unaccepted(r.risksWithout(job, nil))) > 0
		r.keep = &checkpoint.KeptQueries{Topics: r.selection.Keep, Required: needsConsent}
	}
	return nil
}

// keptBy returns the topics that the job has in fact kept in the rollback with the given ID.
func (r *Rollback) keptBy(ctx context.Context, id string) []string {
	outcome := r.last.Repair
	if outcome == nil || outcome.ID != id {
		outcome, _ = r.job.Catalog.Repaired(ctx, id) // AwaitCorrections reports the error
	}
	if outcome == nil {
		return nil
	}
	return outcome.Kept
}

// dropUnkeepable removes from the selection the queries that cannot continue from the last
// checkpoint. A failed check names such queries, and selection.Avoid removes them. The checks are
// then repeated for the remaining ones.
func (r *Rollback) dropUnkeepable(ctx context.Context, job *repair.Job) error {
	from, to := r.upgrade.From.Version, r.upgrade.To.Version
	// The older binary may be unable to read the state that a kept query has in the last
	// checkpoint, and that state may not fit the savepoint's.
	if to != "" && from != to || stored.IsOutdated(stored.Savepoint{Saved: r.saved}) {
		r.selection.GiveUp("the savepoint is from another release of Weir", r.selection.Keep...)
	}

	for len(r.selection.Keep) > 0 {
		err := job.CheckRollback(r.selection.Keep)
		// A kept query would miss the records that are in flight in the last checkpoint. A running
		// job will still process them when it stops, so only a stopped job is checked.
		if err == nil && !r.job.isRunning(ctx) {
			err = job.CheckDrained(ctx, r.selection.Keep)
		}
		if !r.selection.Avoid(err) {
			return err
		}
	}
	return nil
}

// risksWithout returns the risks of a rollback that keeps the given topics and replays the others.
// The existing rows of an unchanged query are correct, so it is a risk if timing can make its
// replay differ in any way. In a changed query only a lookup is a risk, because its replay gives
// each record the current row of the table. Only upsert topics are checked for that. Appended results
// are written twice in any case, which is a risk only if a database runs the user's SQL for them.
func (r *Rollback) risksWithout(job *repair.Job, kept []string) []Risk {
	risks := append(job.RepairsUndoneBy(r.saved.Savepoint, kept), statementRisks(r.job.Settings.Graph, kept)...)
	if r.options.Exceptions == nil {
		return risks
	}

	g := r.job.Settings.Graph
	for _, topic := range g.Outputs(nil) {
		if slices.Contains(kept, topic) || !topology.UseOf(g, topic).Upserts {
			continue
		}
		isUnchanged := slices.Contains(r.selection.Unchanged, topic)
		if isUnchanged {
			risks = append(risks, lastRecordRisks(g, topic)...)
		}
		others := slices.DeleteFunc(g.Outputs(nil), func(other string) bool { return other == topic })
		for _, e := range r.options.Exceptions(others) {
			if e.IsLookup() || isUnchanged {
				text := fmt.Sprintf("right rows of topic %s can change: %s: %s", topic, e.Path, e.Text)
				risks = append(risks, Risk{Kind: repair.Timing, Text: text})
			}
		}
	}
	return risks
}

// previewCompaction adds a risk for each input stream from which log compaction has removed records
// that the replay needs, and for each table that may have lost changes. An error is only logged,
// since it must not keep a rollback from starting.
func (r *Rollback) previewCompaction(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.job.Settings.Timeouts.Start)
	defer cancel()
	risks, err := r.job.compactedInputs(ctx, r.Inputs, r.saved.Taken)
	if err != nil {
		r.job.Settings.Logger.Warn("cannot tell whether compaction has removed input of the rollback", "error", err)
	}
	r.Risks = append(r.Risks, risks...)
}

// unaccepted returns the kinds among risks that the user has not accepted, each once.
func (r *Rollback) unaccepted(risks []Risk) (kinds []string) {
	for _, risk := range risks {
		if !slices.Contains(r.options.Accepted, risk.Kind) && !slices.Contains(kinds, risk.Kind) {
			kinds = append(kinds, risk.Kind)
		}
	}
	return kinds
}

// IsNew reports whether Request has work to do. That is so if the rollback is only planned, or if
// the pending request is for another binary, or keeps some queries, but not as this plan does.
func (r *Rollback) IsNew() bool {
	if r.Stage != Requested {
		return r.Stage == Planned
	}
	return r.pending.For != r.To || r.pending.Keep != nil && !reflect.DeepEqual(r.pending.Keep, r.keep)
}

// CheckConsent fails unless all risks of a new request are accepted.
func (r *Rollback) CheckConsent() error {
	kinds := r.unaccepted(r.Risks)
	if len(kinds) == 0 || !r.IsNew() {
		return nil
	}
	return &consentError{RefusedError{"nothing is changed, because the rollback has risks that need consent"}, kinds}
}

func (j *Job) isRunning(ctx context.Context) bool {
	s, _ := j.status(ctx)
	return s != nil && s.State == jobstatus.Running
}
