package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/internal/report/verified"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir acknowledge. It leaves a note in the checkpoint store for each acknowledged
// entry, which the job's coordinator reads; see package damage. The differences of weir verify
// belong to no checkpoint, so the command also accepts those in the note of package verified.

type acknowledgeCommand struct{ savepointCommand }

// acknowledgeReport is the JSON output.
type acknowledgeReport struct {
	Acknowledged []jobstatus.Damage `json:"acknowledged"`
	Remaining    []jobstatus.Damage `json:"remaining"`
}

func newAcknowledge() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "acknowledge FILE [ID...]",
		Short: "Accept known damage to the results, so that the job is healthy again",
		Long: `A job remembers each accepted loss, skipped or late record and incomplete output. It has the verdict damaged
until a repair has covered that. This command accepts the damage with the given IDs instead, and corrects no
result. weir status prints the IDs. Without an ID, the command only lists the damage in the last checkpoint.

The command also ends the warning about a field that has disappeared, a join that has stopped matching,
or the differences that one run of weir verify has found.
The job may be stopped. A running job follows within five seconds.`,
		Example: `  weir acknowledge job.sql
  weir acknowledge job.sql 3f9a1c07`,
		Args: cobra.ArbitraryArgs,
	}
	a := &acknowledgeCommand{savepointCommand{changes: true}}
	return a.bind(cmd, a.run)
}

func (a *acknowledgeCommand) run(ctx context.Context) error {
	settings, err := a.settings()
	if err != nil {
		return err
	}
	last, err := sidecar.LastCommitted(ctx, settings, a.catalog)
	if err != nil {
		return err
	}
	outcomeNotes := a.catalog.Notes(verified.NoteKind)
	outcomes, err := verified.Read(ctx, outcomeNotes)
	if err != nil {
		return err
	}
	list := slices.Concat(last.Damage, differencesOf(outcomes))
	for _, r := range last.Rates.Stopped() {
		list = append(list, damage.Entry{ID: r.ID(), Time: last.Created, Text: r.Describe(r.Node)})
	}
	if err := a.checkIDs(ctx, list); err != nil {
		return err
	}

	report := acknowledgeReport{Acknowledged: []jobstatus.Damage{}, Remaining: []jobstatus.Damage{}}
	for _, e := range list {
		if err := a.settle(ctx, e, &report); err != nil {
			return err
		}
	}
	accept := func(earlier []verification.Outcome) []verification.Outcome {
		return verification.Accept(earlier, a.names)
	}
	if err := verified.Update(ctx, outcomeNotes, accept); err != nil {
		return err
	}

	if *a.output == "json" {
		return writeJSON(a.cmd.OutOrStdout(), report)
	}
	return a.write(report)
}

// checkIDs refuses an ID that is neither in the list nor acknowledged already.
func (a *acknowledgeCommand) checkIDs(ctx context.Context, list damage.List) error {
	for _, id := range a.names {
		note, err := a.catalog.Notes(damage.Acknowledgements).Get(ctx, id)
		if err != nil {
			return err
		}
		if note == "" && !list.Has(id) {
			return usageError{fmt.Errorf("the last checkpoint has no damage with the ID %q; "+
				"run the command without an ID for a list, or repeat it after the next checkpoint", id)}
		}
	}
	return nil
}

// settle acknowledges e if the arguments name it, and adds it to the report unless it was
// acknowledged before.
func (a *acknowledgeCommand) settle(ctx context.Context, e damage.Entry, report *acknowledgeReport) error {
	notes := a.catalog.Notes(damage.Acknowledgements)
	if note, err := notes.Get(ctx, e.ID); err != nil || note != "" {
		return err
	}

	shown := jobstatus.Damage{ID: e.ID, Time: e.Time, Text: e.Text, Topics: e.Topics}
	if !slices.Contains(a.names, e.ID) {
		report.Remaining = append(report.Remaining, shown)
		return nil
	}
	report.Acknowledged = append(report.Acknowledged, shown)
	if err := a.noteCount(ctx, e); err != nil {
		return err
	}
	return notes.Create(ctx, e.ID, time.Now().UTC().Format(time.RFC3339)+" "+shown.Describe())
}

// noteCount limits the acknowledgement of late records to those that e has now. The count of an
// interrupted command stays, because it is not greater.
func (a *acknowledgeCommand) noteCount(ctx context.Context, e damage.Entry) error {
	if e.Kind != damage.Late {
		return nil
	}

	counts := a.catalog.Notes(damage.AcknowledgedCounts)
	if note, err := counts.Get(ctx, e.ID); err != nil || note != "" {
		return err
	}
	return counts.Create(ctx, e.ID, strconv.FormatInt(e.Late.Count, 10))
}

func (a *acknowledgeCommand) write(report acknowledgeReport) error {
	var text strings.Builder
	for _, d := range report.Acknowledged {
		fmt.Fprintln(&text, "acknowledged", printable.Text(d.Describe()))
	}
	for _, d := range report.Remaining {
		fmt.Fprintln(&text, "damage", printable.Text(d.Describe()))
	}
	if len(report.Remaining) == 0 {
		fmt.Fprintf(&text, "job %s has no unacknowledged damage\n", a.conf.Job)
	}
	_, err := fmt.Fprint(a.cmd.OutOrStdout(), text.String())
	return err
}

// differencesOf returns an entry for each outcome of weir verify in which an output differs.
func differencesOf(outcomes []verification.Outcome) (list damage.List) {
	for _, o := range outcomes {
		if len(o.Differing) > 0 {
			text := "weir verify has found " + verification.Findings(o)
			list = append(list, damage.Entry{ID: o.ID(), Time: o.Time, Text: text})
		}
	}
	return list
}
