package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
)

// This file is weir plan --against, which predicts what a start of an edited pipeline would do with
// the stored state. weir upgrade prints the same comparison.

// refusalAheadError means that weir run would refuse to start the pipeline.
type refusalAheadError struct {
	// refusals are the errors with which the start would fail.
	refusals []error
	// from names what the pipeline was compared with. savepoint is the value for --from-savepoint,
	// or "" if the start resumes from the last checkpoint.
	from, savepoint string
	// job is the pipeline file, with the flags of settings that go with it.
	job []string
	// isAssumed is true after a comparison with a file, which cannot tell the ID of the edit.
	isAssumed bool
}

// Error lists the reasons for the refusal, and the weir run command with the options that override
// them. If that command would drop a table's rows that the job does not read again, it advises a
// rebuild instead.
func (e *refusalAheadError) Error() string {
	command := append([]string{"weir", "run"}, e.job...)
	if e.savepoint != "" {
		command = append(command, "--from-savepoint="+e.savepoint)
	}
	var reasons []string
	// rebuild and remedy are advice for the user, taken from a StateLossError. rebuild is set only if a
	// table would lose rows that the job does not read again.
	rebuild, remedy := "", ""
	for _, r := range e.refusals {
		reason := r.Error()
		if loss := (*sidecar.StateLossError)(nil); errors.As(r, &loss) {
			reason, rebuild = "it would drop state", loss.Rebuild() // the listing of the changes has the details
			remedy = loss.Remedy
		}
		if nulls, ok := errors.AsType[*sidecar.NullsError](r); ok {
			reason = nulls.Summary()
		}
		reasons, command = append(reasons, reason), append(command, override("run", r))
	}
	refused := fmt.Sprintf("a start from %s would be refused: %s. ", e.from, strings.Join(reasons, "; "))
	if rebuild != "" {
		return refused + "The job would not read the dropped rows again, so results would be missing. " +
			"Undo the change, or " + rebuild
	}
	if !slices.ContainsFunc(e.refusals, func(r error) bool { return override("run", r) != "" }) {
		return strings.TrimSuffix(refused, ". ")
	}
	if remedy != "" {
		refused += "You can " + remedy + ". "
	}
	refused += commandLine(command) + " would continue anyway"
	if e.isAssumed {
		refused += ", with the " + consent.UnknownID + " that --against checkpoint prints"
	}
	return refused
}

// OperatorDecides marks the error as a refusal. The command then exits with status 3, as the refused
// weir run would.
func (e *refusalAheadError) OperatorDecides() bool { return true }

// planAgainst shows the state compatibility of each operator with a checkpoint or savepoint.
func planAgainst(cmd *cobra.Command, c *config.Config, accepted *consentFlags, file, against, output string) error {
	settings, err := sidecar.FromConfig(c, programOf(cmd.Context()).Version, newLogger(c.Log, cmd.ErrOrStderr()))
	if err != nil {
		return err
	}
	accepted.applyTo(&settings)
	catalog, err := openCatalog(c)
	if err != nil {
		return err
	}
	defer catalog.Close()
	comparison, err := sidecar.Compare(cmd.Context(), settings, catalog, against)
	if errors.Is(err, sidecar.ErrAgainst) {
		return usageError{fmt.Errorf("--against %w", err)}
	}
	if err != nil {
		return err
	}
	return reportComparison(cmd, comparison, file, against, output)
}

// reportComparison prints a comparison, and returns an error if a start would be refused.
func reportComparison(
	cmd *cobra.Command, comparison *sidecar.Comparison, file, against, output string,
) (err error) {
	if output == "json" {
		err = writeJSON(cmd.OutOrStdout(), comparison)
	} else {
		err = writeComparison(cmd.OutOrStdout(), comparison, shownNames(cmd, comparison))
	}
	if len(comparison.Refusals) > 0 {
		savepoint, _ := strings.CutPrefix(against, "savepoint:")
		if savepoint == against {
			savepoint = ""
		}
		err = errors.Join(err, &refusalAheadError{
			comparison.Refusals, comparison.Against, savepoint, sameJob(cmd, file), namesFile(against),
		})
	}
	return err
}

// shownNames returns the names with which a SQL script refers to the steps in c. It returns nil
// with --steps, so that the steps are listed under their own names.
func shownNames(cmd *cobra.Command, c *sidecar.Comparison) *scriptnames.Names {
	if steps, _ := cmd.Flags().GetBool("steps"); steps { // only weir plan has the flag
		return nil
	}
	return c.Names
}

// writeComparison prints what becomes of each operator's state, followed by warnings, notes and
// assumptions. If a rebuild is requested for the pipeline, it prints only that, because the rebuild
// computes the state again. names is the result of shownNames.
func writeComparison(w io.Writer, c *sidecar.Comparison, names *scriptnames.Names) error {
	if c.Rebuild != "" {
		_, err := fmt.Fprintf(w, "A rebuild is requested for this pipeline, so it need not fit %s.\n", c.Against)
		return err
	}
	if _, err := fmt.Fprintf(w, "Continuing from %s:\n\n", c.Against); err != nil {
		return err
	}
	if err := render.Changes(w, c.Changes, names); err != nil {
		return err
	}
	render.ChangeWarnings(w, c.Changes, names)
	if len(c.Netted) > 0 {
		fmt.Fprintf(w, "\nThese sinks begin to write net changes: %s.\n", strings.Join(c.Netted, ", "))
		fmt.Fprintln(w, topology.NewlyNettedText)
	}
	if len(c.Unmerged) > 0 {
		fmt.Fprintln(w, "\nThe job merges no changes for these topics, which costs more CPU time:")
	}
	for _, u := range c.Unmerged {
		fmt.Fprintf(w, "  %s: %s\n", u.Topic, u.Text)
	}
	for _, note := range c.Ignored {
		fmt.Fprintf(w, "\n%s.\n", note)
	}
	if c.Conversion != "" {
		fmt.Fprintf(w, "\n%s\n", c.Conversion)
	}
	if len(c.Assumptions) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\nAssumed, because no checkpoint was read:\n  %s\n", strings.Join(c.Assumptions, "\n  "))
	return err
}
