package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file prints the plan and the outcome of weir rebuild, which computes the state of a job
// again from its input and corrects the outputs. The former pipeline is the one that the job ran
// before the rebuild. The history is the input that Kafka still has. A repair is a rebuild or a
// rollback. A shortfall is a reason why wrong rows may stay in a topic.

const correctedResults = "corrected: only the rows that differ are written"

// RebuildPlan says what a rebuild does to each output, and names its risks.
func RebuildPlan(w io.Writer, r *upgrade.Rebuild) error {
	if r.Resumed {
		fmt.Fprintf(w, "Resuming the rebuild of job %s with revision %s.\n", r.Job, r.Revision)
		return nil
	}

	from := "the beginning of its input"
	if r.Savepoint != nil {
		from = savepointText(r.Savepoint)
	}
	fmt.Fprintf(w, "Rebuild of job %s with revision %s, from %s.\n", r.Job, r.Revision, from)
	if len(r.StoredTables) > 0 {
		fmt.Fprintf(w, "The rows of %s come from the job's state.\n", strings.Join(r.StoredTables, ", "))
	}
	ReplayPlace(w, r)
	fmt.Fprintln(w)

	if err := decisions(w, r); err != nil {
		return err
	}

	risks(w, r.Risks)
	return nil
}

func risks(w io.Writer, list []upgrade.Risk) {
	if len(list) > 0 {
		fmt.Fprint(w, "\nRisks:\n")
	}
	for _, risk := range list {
		fmt.Fprintf(w, "  %s: %s\n", risk.Kind, risk.Text)
	}
}

// Rebuilt says how a rebuild has ended.
func Rebuilt(w io.Writer, r *upgrade.Rebuild) {
	if r.KeepsAll() {
		fmt.Fprintf(w, "Job %s runs revision %s with its former state. No row is corrected.\n", r.Job, r.Revision)
		return
	}
	fmt.Fprintf(w, "Job %s is rebuilt, and runs revision %s.\n", r.Job, r.Revision)
}

// ReplayPlace says whether the job or this command replays the history, and when the results pause.
func ReplayPlace(w io.Writer, r *upgrade.Rebuild) {
	switch {
	case r.InJob != "":
		fmt.Fprintf(w, "The job replays the history itself, and its results pause meanwhile, because %s.\n", r.InJob)
	case r.PausesBeforeRoll():
		fmt.Fprintln(w, "This command replays the history beside the job. The results then pause for the roll.")
	default:
		fmt.Fprintln(w, "This command replays the history beside the job. The results pause while the job takes over.")
	}
	if r.PausesInRoll() {
		fmt.Fprintln(w, "The roll must restart one instance at a time, because the former pipeline has to hand over.")
	}
}

// Differences shows the result of a dry run.
func Differences(w io.Writer, r *upgrade.Rebuild) error {
	fmt.Fprintln(w)
	if r.Uncounted != "" {
		fmt.Fprintf(w, "The differences are not counted, because %s.\n", r.Uncounted)
	}
	rows := [][]string{{"OUTPUT TOPIC", "CHANGED", "ADDED", "DELETED"}}
	for _, d := range r.Differences {
		rows = append(rows, []string{d.Topic, fmt.Sprint(d.Changed), fmt.Sprint(d.Added), fmt.Sprint(d.Deleted)})
	}
	if err := Table(w, rows); err != nil {
		return err
	}

	for _, d := range r.Differences {
		differingRows(w, &d)
		for _, reason := range d.Shortfalls {
			fmt.Fprintf(w, "Topic %s might keep wrong rows: %s.\n", d.Topic, reason)
		}
	}
	return nil
}

func differingRows(w io.Writer, d *upgrade.Difference) {
	if len(d.Examples) > 0 {
		fmt.Fprintf(w, "\nExamples from %s:\n", d.Topic)
	}
	for _, e := range d.Examples {
		fmt.Fprintf(w, "  key %s\n", e.Key)
		if e.Before != nil {
			fmt.Fprintf(w, "    - %s\n", *e.Before)
		}
		if e.After != nil {
			fmt.Fprintf(w, "    + %s\n", *e.After)
		}
	}
}

// Corrected says what a repair has written, and which rows may still be wrong.
func Corrected(w io.Writer, topics []upgrade.Corrected) error {
	if len(topics) == 0 {
		return nil
	}

	rows := [][]string{{"UPSERT TOPIC", "CHANGED", "DELETED"}}
	for _, c := range topics {
		rows = append(rows, []string{c.Topic, fmt.Sprint(c.Changed), fmt.Sprint(c.Deleted)})
	}
	fmt.Fprintln(w)
	if err := Table(w, rows); err != nil {
		return err
	}

	for _, c := range topics {
		for _, reason := range c.Shortfalls {
			fmt.Fprintf(w, "Topic %s may still have wrong rows: %s.\n", c.Topic, reason)
		}
	}
	return nil
}

// RebuildCanceled says what weir rebuild --cancel has done.
func RebuildCanceled(w io.Writer, c *upgrade.RebuildCancellation) {
	if c.Withdrawn {
		fmt.Fprintf(w, "The rebuild of job %s is canceled.\n", c.Job)
	} else {
		fmt.Fprintf(w, "Job %s has no rebuild request.\n", c.Job)
	}
	if c.NeedsFormer {
		fmt.Fprint(w, "Roll the former pipeline out now. It continues where it stopped; "+
			"until then, the job writes no results.\n")
	} else if c.Withdrawn {
		fmt.Fprintln(w, "If the roll has begun, roll the former pipeline out again.")
	}
}
