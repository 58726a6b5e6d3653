package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
)

// Some risks cannot be seen while a rebuild is planned. The replay may drop many more records as
// late than the job did, or end with other rows in a table. Its checkpoints record such findings as
// doubts. A rebuild with doubts stops before it corrects a row, until the user accepts them or
// cancels it.

// The kinds of risk that only a replay shows.
const (
	// Late means that the replay has dropped many more records as late than the job did.
	Late = "late"
	// Redriven concerns the copies of dead letters that weir dlq redrive writes to an input. A replay
	// skips such a copy, because it also reads the original. Redriven means that it has skipped a
	// copy whose original is in another topic. That record now counts only if the pipeline accepts
	// the original.
	Redriven = "redriven"
)

// A replay may have lateFactor times as many late records as the job, plus lateMargin.
const lateFactor, lateMargin = 2, 10

// countLate adds the late records of a checkpoint to the count of the replay, or to that of the job
// if no replay is under way. During a replay, it also estimates how many late records are normal:
// if the replay covers half of what the job has read, that is half of the job's count.
//
// It changes s.written and s.repair in place, so the caller must have copied them.
func (s *summary) countLate(all *reports) {
	job, r := &s.written.Lateness, s.repair
	if !r.In(checkpoint.Replaying) {
		for _, report := range all.bySubtask {
			job.Late += report.Lateness.Late
			job.Read += report.Lateness.Read
		}
		return
	}

	for _, report := range all.bySubtask {
		r.Doubts.Late += report.Lateness.Late
		r.Doubts.Redriven = r.Doubts.Redriven || report.Redriven
	}
	if r.Doubts.Late > 0 {
		share := float64(Distance(r.Starts, r.Cut)) / float64(max(job.Read, 1))
		r.Doubts.Expected = int64(float64(job.Late) * min(share, 1))
	}
}

// replayRisks returns the risks that the replay of r has shown, without the accepted kinds.
func replayRisks(r *checkpoint.Repair, accepted []string) (risks []Risk) {
	if d := r.Doubts; d.Late > lateFactor*d.Expected+lateMargin {
		risks = append(risks, Risk{Kind: Late, Text: fmt.Sprintf("the replay has dropped %d records as late, and the "+
			"job has recorded about %d; a longer watermark delay keeps them", d.Late, d.Expected)})
	}
	if r.Doubts.Redriven {
		risks = append(risks, Risk{Kind: Redriven, Text: "the replay has left out records that were redriven to " +
			"another input topic; they count only if the pipeline now accepts their originals"})
	}
	if d := r.Doubts; d.Table != "" {
		risks = append(risks, Risk{Kind: LostHistory, Text: fmt.Sprintf("the replay has %d rows of table %s, and the "+
			"job has %d; some rows differ, so wrong results could replace right ones", d.Rows, d.Table, d.JobRows)})
	}
	return slices.DeleteFunc(risks, func(risk Risk) bool { return slices.Contains(accepted, risk.Kind) })
}

// DoubtError means that a replay has shown risks to which the user has not consented.
type DoubtError struct {
	Risks []Risk
	// Table is empty unless one of the risks is that this table differs from the job's.
	Table string
}

// CheckReplay returns a *DoubtError if the replay of r has risks beyond the accepted kinds.
func CheckReplay(r *checkpoint.Repair, accepted []string) error {
	doubt := &DoubtError{Risks: replayRisks(r, accepted)}
	if len(doubt.Risks) == 0 {
		return nil
	}
	if !slices.Contains(accepted, LostHistory) {
		doubt.Table = r.Doubts.Table
	}
	return doubt
}

// Error names the risks.
func (e *DoubtError) Error() string {
	var texts []string
	for _, risk := range e.Risks {
		texts = append(texts, risk.Text)
	}
	return strings.Join(texts, "; ")
}

// OperatorDecides reports that an administrator must act, because another replay would show the
// same risks. Package failure describes this method and Option.
func (e *DoubtError) OperatorDecides() bool { return true }

// Option is the flag of weir rebuild that accepts the risks.
func (e *DoubtError) Option() string {
	var kinds []string
	for _, risk := range e.Risks {
		kinds = append(kinds, risk.Kind)
	}
	return "--accept=" + strings.Join(kinds, ",")
}

// Doubt returns why the job must not begin the corrections after the replay r, or nil. r may be
// nil.
func (o Orders) Doubt(r *checkpoint.Repair) error {
	// Only the finished replay of the requested rebuild can be held up by doubts.
	if !r.In(checkpoint.Replaying) || !r.Done || !o.Request.Caused(r) {
		return nil
	}
	return CheckReplay(r, o.accepted())
}

// accepted returns all consents for the request, which must not be nil.
func (o Orders) accepted() []string { return slices.Concat(o.Request.Accepted, o.acceptedLater) }

// mayCorrect reports whether the corrections may begin after the replay r: it is done, it is not
// canceled, and no doubt holds it up.
func (o Orders) mayCorrect(r *checkpoint.Repair) bool {
	return r.Done && !o.cancels(r) && o.Doubt(r) == nil
}

// rollbackRisks returns the risks that the replay of a rollback has shown. A rollback cannot be
// canceled, so it goes on despite them, but deletes no row.
func rollbackRisks(r *checkpoint.Repair) []Risk {
	if r.Rebuilding != nil {
		return nil
	}
	return replayRisks(r, nil)
}

// consents returns the entries in the checkpoint store that list the risks which the user has
// accepted while the rebuild id was running. They are separate from the rebuild's stored request,
// because that cannot be changed.
func consents(catalog *checkpoint.Catalog, id string) checkpoint.Notes {
	return catalog.Notes("accepted-" + id)
}

// AcceptLater stores the consent to risks of the replay for a rebuild that is under way. It ignores
// the kinds that a replay cannot show; see replayRisks.
func AcceptLater(ctx context.Context, catalog *checkpoint.Catalog, id string, kinds []string) error {
	for _, kind := range kinds {
		if kind != Late && kind != Redriven && kind != LostHistory {
			continue
		}
		if err := consents(catalog, id).Create(ctx, kind, kind); err != nil {
			return err
		}
	}
	return nil
}
