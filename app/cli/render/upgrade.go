package render

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file prints the plans and the outcomes of weir upgrade and weir rollback. An upgrade takes a
// savepoint. A rollback returns to it and processes the input since then again, so some results are
// written twice.

// UpgradePlan says what an upgrade changes.
func UpgradePlan(w io.Writer, u *upgrade.Upgrade) {
	switch {
	case u.Unchanged:
		fmt.Fprintf(w, "Job %s already runs %s. There is no roll to watch, and no savepoint is taken.\n", u.Job, u.To)
	case u.Resumed:
		fmt.Fprintf(w, "Resuming the upgrade of job %s from %s to %s.\n", u.Job, u.From, u.To)
	default:
		fmt.Fprintf(w, "Upgrade of job %s, %s, from %s to %s.\n", u.Job, Count(u.Instances, "instance"), u.From, u.To)
	}
}

// WayBack names the savepoint of an upgrade and the command that returns to it.
func WayBack(w io.Writer, u *upgrade.Upgrade, command string) {
	if u.Savepoint != nil {
		fmt.Fprintf(w, "The way back is %s. With the file that the job ran before, run:\n  %s\n",
			savepointText(u.Savepoint), command)
	}
}

func savepointText(s *upgrade.Savepoint) string {
	return fmt.Sprintf("savepoint %s (checkpoint %d, %s)", s.Name, s.Checkpoint, s.Taken.UTC().Format(time.RFC3339))
}

// RollbackPlan says what a rollback would write twice.
func RollbackPlan(w io.Writer, r *upgrade.Rollback) error {
	fmt.Fprintf(w, "Rollback of job %s to %s and %s.\n", r.Job, r.To, savepointText(r.Savepoint))
	chosenSavepoint(w, r)
	fmt.Fprint(w, "\nThis input is processed again, and its appended results are written twice:\n\n")
	if err := Table(w, repeatedInputRows(r, true)); err != nil {
		return err
	}
	repeatedInFlight(w, r)
	fmt.Fprintf(w, "\nThese figures are as of checkpoint %d. They grow until the old release runs.\n\n", r.Until)
	if err := Table(w, repeatedOutputRows(r)); err != nil {
		return err
	}
	fmt.Fprint(w, "\nOffsets include transaction markers and other producers' records. Wrong appended records stay.\n")
	for _, o := range r.Outputs {
		if o.NotKept != "" {
			fmt.Fprintf(w, "The query of topic %s is unchanged, but cannot be kept, because %s.\n", o.Topic, o.NotKept)
		}
		if o.Uncorrected != "" {
			fmt.Fprintf(w, "Wrong rows may stay in topic %s: %s.\n", o.Topic, o.Uncorrected)
		}
	}
	for _, name := range r.Calls {
		fmt.Fprintf(w, "Operator %s calls its service again for this input.\n", name)
	}
	risks(w, r.Risks)
	switch {
	case len(r.Warnings) > 0:
		fmt.Fprint(w, "\nThe old pipeline can also continue from the current state, but with these effects:\n")
		ChangeWarnings(w, r.Warnings, r.Names)
	case r.CanContinue:
		fmt.Fprint(w, "\nThe old pipeline can also continue from the current state. If that state is right, roll the old\n"+
			"release out without this command: that repeats nothing.\n")
	default:
		fmt.Fprintf(w, "\nThe old pipeline cannot continue from the current state, "+
			"so rolling it out alone is no way back:\n  %s\n", r.WhyNot)
	}
	return nil
}

// chosenSavepoint says which binary restores the savepoint, and which others the user could choose.
func chosenSavepoint(w io.Writer, r *upgrade.Rollback) {
	switch {
	case r.ToEarlierRelease:
		fmt.Fprintln(w, "This returns to the earlier release of Weir, so the instances need its binary.")
	case slices.ContainsFunc(r.Alternatives, func(a upgrade.Alternative) bool { return a.ToEarlierRelease }):
		fmt.Fprintln(w, "The instances keep this release of Weir. The earlier one cannot carry out this rollback.")
	}
	if r.IsUnrecognized {
		fmt.Fprintln(w, "This release cannot tell whether the job ran this file at that savepoint. Make sure that it did.")
	}
	if len(r.Alternatives) > 0 {
		fmt.Fprintln(w, "The job also ran this file before other changes. To undo one of those, add:")
	}
	for _, a := range r.Alternatives {
		fmt.Fprintln(w, " ", a)
	}
}

// StartOldBinary prints the last step of a rollback that is requested for a stopped job.
func StartOldBinary(w io.Writer, job string) {
	fmt.Fprintf(w, "No instance answers. Start every instance with the old binary, which needs no flags:\n"+
		"  weir run %s\nIf you have edited the file for the upgrade, undo that first.\n"+
		"Run this command again to follow the corrections.\n", job)
}

// repeatedInputRows lists the offsets of each partition that a rollback reads again. If the
// parameter retention is true, a last column says whether Kafka still has them.
func repeatedInputRows(r *upgrade.Rollback, retention bool) [][]string {
	rows := [][]string{{"SOURCE", "PARTITION", "FROM", "UP TO", "OFFSETS", "RETAINED"}}
	for _, in := range r.Inputs {
		last, retained := fmt.Sprint(in.To-1), "yes"
		if in.To == in.From {
			last = "-"
		}
		if in.Gone {
			retained = "NO"
		}
		rows = append(rows, []string{
			in.Source, fmt.Sprintf("%s-%d", in.Topic, in.Partition), fmt.Sprint(in.From), last,
			fmt.Sprint(in.To - in.From), retained,
		})
	}
	if !retention {
		for i, row := range rows {
			rows[i] = row[:len(row)-1]
		}
	}
	return rows
}

// repeatedOutputRows lists what a rollback does to each output. A kept topic has an unchanged
// query, which keeps its state and repeats nothing. A corrected topic gets only the rows that
// differ. The other topics get their results again, and so do their destinations, unless the old
// pipeline does not write them.
func repeatedOutputRows(r *upgrade.Rollback) [][]string {
	rows := [][]string{{"OUTPUT TOPIC", "OFFSETS SINCE", "RESULTS"}}
	for _, o := range r.Outputs {
		offsets, results := "unknown", "written again"
		if o.Offsets != nil {
			offsets = fmt.Sprint(*o.Offsets)
		}
		switch {
		case o.Kept:
			results = "kept: the query is unchanged; --also includes it"
		case o.Corrected && o.Delivered:
			results = correctedResults + " and delivered"
		case o.Corrected:
			results = correctedResults
		case o.AppendedTo != "" && o.RunsStatement:
			results = "written again, and applied a second time by the statement for table " + o.AppendedTo
		case o.AppendedTo != "":
			results = "written again, and appended again to table " + o.AppendedTo
		case o.Delivered:
			results = "written again, and delivered again under new IDs"
		case !o.Rewritten:
			results = "not written by the old pipeline"
		}
		rows = append(rows, []string{o.Topic, offsets, results})
	}
	return rows
}

// RolledBack says what a rollback has written twice.
func RolledBack(w io.Writer, r *upgrade.Rollback) error {
	if len(r.Inputs) == 0 {
		fmt.Fprintf(w,
			"Job %s runs %s from %s.\nThe results up to checkpoint %d are written twice; their offsets are unknown.\n",
			r.Job, r.To, savepointText(r.Savepoint), r.Until)
		repeatedInFlight(w, r)
		return nil
	}
	fmt.Fprintf(w, "Job %s runs %s from %s.\n"+
		"The appended results of this input, up to checkpoint %d, are written twice:\n\n",
		r.Job, r.To, savepointText(r.Savepoint), r.Until)
	if err := Table(w, repeatedInputRows(r, false)); err != nil {
		return err
	}
	repeatedInFlight(w, r)
	if len(r.Kept) > 0 {
		fmt.Fprintf(w, "\nThe queries of these topics keep their state, and repeat nothing: %s.\n",
			strings.Join(r.Kept, ", "))
	}
	return nil
}

// repeatedInFlight adds what a rollback repeats beyond the input offsets.
func repeatedInFlight(w io.Writer, r *upgrade.Rollback) {
	if r.InFlight > 0 {
		fmt.Fprintf(w, "\nThe savepoint also holds %s from earlier offsets. In-flight records are processed again too,\n"+
			"so their results and calls may be repeated.\n", Count(r.InFlight, "in-flight record"))
	}
}

// ManualRollback prints the steps of a rollback by hand. They are needed if a rollback request
// cannot address the old binary. job is the pipeline file with its flags, quoted for a shell.
func ManualRollback(w io.Writer, r *upgrade.Rollback, job string) {
	fmt.Fprint(w, strings.Join([]string{
		"",
		"A rollback request cannot address the old binary, so the job must stop:",
		"1. Stop all instances.",
		"2. Run this command again, because --replay must name the last checkpoint.",
		"3. Start every instance with the old binary:",
		fmt.Sprintf("     weir run %s --from-savepoint=%s --replay=%d", job, r.Savepoint.Name, r.Until),
		"",
	}, "\n"))
	if slices.ContainsFunc(r.Outputs, func(o upgrade.Output) bool { return o.Uncorrected != "" }) {
		fmt.Fprintf(w, "4. Correct the upsert topics, with the old binary too. Releases before 0.5.0 cannot do that.\n"+
			"     weir rebuild %s\n", job)
	}
	// An instance that is killed can leave manifests that were never committed. The old binary
	// reads them when it starts, and stops if it does not know their version. The user needs
	// further steps only if there are any.
	if len(r.Uncommitted) == 0 {
		return
	}

	fmt.Fprint(w, strings.Join([]string{
		"",
		"The manifests below are not committed. If step 2 lists any, run weir txn abort --yes and repeat step 2.",
		"If the old binary then stops at the version of a listed file, move that file out of the checkpoint store.",
		"  " + strings.Join(r.Uncommitted, "\n  "),
		"",
	}, "\n"))
}

// Canceled says what weir rollback --cancel has done.
func Canceled(w io.Writer, c *upgrade.Cancellation) {
	switch {
	case c.Damaged:
		fmt.Fprintf(w, "The rollback request of job %s could not be read, and is removed.\n", c.Job)
	case c.Withdrawn:
		fmt.Fprintf(w, "The request for savepoint %s is withdrawn. If a coordinator with %s has started already, "+
			"its restore may still commit.\n",
			c.Request.Savepoint, c.Request.For)
	case c.Restored:
		fmt.Fprintf(w, "It is too late to cancel: job %s has restored savepoint %s already, "+
			"and writes the results since a second time.\n",
			c.Job, c.Request.Savepoint)
	default:
		fmt.Fprintf(w, "Job %s has no pending rollback request.\n", c.Job)
	}
}
