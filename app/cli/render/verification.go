package render

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/internal/report/verification"
)

// This file prints the outcome of weir verify, and that of the repair of tables by weir rebuild.

// Verification prints a report: a line for each output, the details, and the way to repair.
func Verification(w io.Writer, r *verification.Report) error {
	if err := Comparisons(w, r.Outputs); err != nil {
		return err
	}

	switch {
	case r.RepairCommand != "":
		fmt.Fprintf(w, "\nTo repair the rows, run:\n  %s\n", r.RepairCommand)
		for _, risk := range r.RepairRisks {
			fmt.Fprintf(w, "That command %s\n", risk)
		}
	case r.Verdict == verification.Right && r.TablesOnly:
		fmt.Fprintf(w, "\nThe tables of job %s equal their topics. The topics were not checked.\n", r.Job)
	case r.Verdict == verification.Right && !r.Since.IsZero():
		fmt.Fprintf(w, "\nThe results of job %s since %s are right. Earlier ones were not checked.\n",
			r.Job, r.Since.Format(time.RFC3339))
	case r.Verdict == verification.Right:
		fmt.Fprintf(w, "\nThe results of job %s are right for the input that it has read. "+
			"weir status shows whether it keeps up.\n", r.Job)
	}
	return nil
}

// Comparisons prints a table of outputs, followed by their examples and by what was not checked.
func Comparisons(w io.Writer, outputs []verification.Output) error {
	if len(outputs) == 0 {
		return nil
	}

	rows := [][]string{{"OUTPUT", "COMPARED WITH", "RESULT", "MISSING", "EXTRA", "DIFFERENT"}}
	hasRepeated := slices.ContainsFunc(outputs, func(o verification.Output) bool { return o.Repeated > 0 })
	if hasRepeated {
		rows[0] = append(rows[0], "REPEATED")
	}
	for _, o := range outputs {
		row := []string{
			o.Label(), "its query", strings.ReplaceAll(string(o.Verdict), "_", " "),
			fmt.Sprint(o.Missing), fmt.Sprint(o.Extra), fmt.Sprint(o.Different), fmt.Sprint(o.Repeated),
		}
		if o.Topic != "" {
			row[1] = "topic " + o.Topic
		}
		if o.Verdict == verification.Unchecked {
			copy(row[3:], []string{"-", "-", "-", "-"})
		}
		rows = append(rows, row[:len(rows[0])])
	}
	fmt.Fprintln(w)
	if err := Table(w, rows); err != nil {
		return err
	}

	for i := range outputs {
		examples(w, &outputs[i])
		remarks(w, &outputs[i])
	}
	return nil
}

func examples(w io.Writer, o *verification.Output) {
	if len(o.Examples) > 0 {
		fmt.Fprintf(w, "\nExamples from %s:\n", o.Label())
	}
	for _, e := range o.Examples {
		if e.Key == "" {
			fmt.Fprintf(w, "  %s:\n", e.Fault)
		} else {
			fmt.Fprintf(w, "  %s: key %s\n", e.Fault, e.Key)
		}
		if e.Actual != nil {
			fmt.Fprintf(w, "    is:        %s\n", *e.Actual)
		}
		if e.Expected != nil {
			fmt.Fprintf(w, "    should be: %s\n", *e.Expected)
		}
	}
}

// remarks prints what the counts of an output do not tell.
func remarks(w io.Writer, o *verification.Output) {
	var lines []string
	if o.Foreign > 0 {
		lines = append(lines, fmt.Sprintf("foreign rows: %d. The topic has no record of their keys, so no repair "+
			"deletes them. If another program writes them, give weir verify the flag --ignore-foreign", o.Foreign))
	}
	if o.Merged > 0 {
		lines = append(lines, fmt.Sprintf("merged rows: %d. The table takes their keys for those of other rows, so no "+
			"repair can restore them. Give the key columns types that keep the keys apart, or let the query give each "+
			"key one form, as with LOWER or TRIM, and rebuild", o.Merged))
	}
	if o.Changing > 0 {
		lines = append(lines, fmt.Sprintf("rows left out because a newer result is on its way: %d", o.Changing))
	}
	lines = append(lines, o.Notes...)
	if len(o.Doubts) > 0 {
		lines = append(lines, o.Amount(o.Doubted())+" in doubt, because "+strings.Join(o.Doubts, "; and because "))
	}
	for _, reason := range o.Unchecked {
		lines = append(lines, "not checked: "+reason)
	}

	if len(lines) > 0 {
		fmt.Fprintf(w, "\nNotes on %s:\n", o.Label())
	}
	for _, line := range lines {
		fmt.Fprintf(w, "  %s\n", printable.Text(line))
	}
}

// RepairedTables says what weir rebuild has written to the database tables, and what it has left.
func RepairedTables(w io.Writer, tables []verification.Output) error {
	if len(tables) == 0 {
		return nil
	}

	rows := [][]string{{"DATABASE TABLE", "WRITTEN", "DELETED", "REFUSED"}}
	for _, t := range tables {
		row := []string{t.Name, "-", "-", "-"}
		if r := t.Repair; r != nil {
			row = []string{t.Name, fmt.Sprint(r.Written), fmt.Sprint(r.Deleted), fmt.Sprint(r.Refused)}
		}
		rows = append(rows, row)
	}
	fmt.Fprintln(w)
	if err := Table(w, rows); err != nil {
		return err
	}

	for _, t := range tables {
		t.Notes = nil
		if r := t.Repair; r != nil && r.Refused > 0 {
			t.Notes = append(t.Notes, "first refusal: "+r.FirstRefusal)
		}
		if r := t.Repair; r != nil && r.Altered > 0 {
			t.Notes = append(t.Notes, t.Amount(r.Altered)+" still wrong after the repair: "+r.FirstAlteration)
		}
		remarks(w, &t)
	}
	return nil
}

// verifications writes a line of the status for each outcome of weir verify.
func verifications(line func(name, format string, args ...any), s jobstatus.Status) {
	for _, o := range s.Verifications {
		text := "all results were right"
		switch {
		case len(o.Differing) > 0:
			text = differences(&o)
		case len(o.Accepted) > 0:
			text = "differences were accepted in " + strings.Join(o.Accepted, ", ")
		case o.Verdict == verification.Differs, o.Verdict == verification.InDoubt:
			text = "rows differed, and were repaired since"
		case o.Verdict == verification.Unchecked:
			text = "no difference was found"
		case o.TablesOnly:
			text = "the tables equaled their topics"
		}
		if len(o.Unchecked) > 0 {
			text += "; not checked: " + strings.Join(o.Unchecked, ", ")
		}

		scope := ""
		if o.TablesOnly {
			scope = ", tables only"
		}
		if !o.Since.IsZero() {
			scope += ", since " + o.Since.Format(time.RFC3339)
		}
		line("verified", "%s ago%s: %s", age(s, o.Time), scope, text)
	}
}

// differences names the outputs that still differ. One that the run has not checked has differed in
// an earlier run.
func differences(o *verification.Outcome) string {
	var labels []string
	for _, label := range o.Differing {
		switch {
		case slices.Contains(o.Unchecked, label):
			label += " (in an earlier run)"
		case slices.Contains(o.InDoubt, label):
			label += " (in doubt)"
		}
		labels = append(labels, label)
	}
	return "rows differed in " + strings.Join(labels, ", ")
}
