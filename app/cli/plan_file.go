package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir plan --against OLD_FILE, which compares two pipeline files.

// namesFile reports whether the value of --against is a pipeline file.
func namesFile(against string) bool {
	return against != "" && against != "checkpoint" && !strings.HasPrefix(against, "savepoint:")
}

// planAgainstFile shows whether each operator could keep its state, if the job has been running
// oldFile. It uses neither the store nor brokers. So it cannot check that the job still finds its
// checkpoint after a change of the store, the ledger or the guarantee, and lists that as an
// assumption.
func planAgainstFile(cmd *cobra.Command, args []string, oldFile, output string) error {
	file, err := namedFile(cmd, args)
	if err != nil {
		return err
	}
	if _, err := os.Stat(oldFile); errors.Is(err, fs.ErrNotExist) {
		return usageError{fmt.Errorf("--against %q: no such pipeline file; otherwise %w", oldFile, sidecar.ErrAgainst)}
	}
	now, err := loadPipelineOnly(cmd, file)
	if err != nil {
		return err
	}
	before, err := loadPipelineOnly(cmd, oldFile)
	if err != nil {
		return err
	}
	if now.Job != before.Job {
		return fmt.Errorf("the job is called %s in %s and %s in %s, so it would start without state and offsets; "+
			"keep the name, or add --job=%[3]s to compare as for a start from a savepoint", before.Job, oldFile, now.Job, file)
	}
	comparison, err := sidecar.ComparePipelines(before.Graph, now.Graph, oldFile)
	if err != nil {
		return err
	}
	if now.Checkpoint.Store != before.Checkpoint.Store {
		comparison.Assumptions = append(comparison.Assumptions, "The changed checkpoint.store has the job's checkpoints.")
	}
	if now.LedgerTopic() != before.LedgerTopic() || now.Checkpoint.Guarantee != before.Checkpoint.Guarantee {
		comparison.Assumptions = append(comparison.Assumptions,
			"The job finds its last checkpoint, although its ledger topic or its guarantee has changed.")
	}
	return reportComparison(cmd, comparison, file, oldFile, output)
}

// loadPipelineOnly loads a pipeline with its schemas, on a machine that may lack the job's credentials.
func loadPipelineOnly(cmd *cobra.Command, file string) (*config.Config, error) {
	c, err := config.Load(config.Options{
		File: file, Flags: cmd.Flags(), Verbs: programOf(cmd.Context()).Verbs, SkipSecrets: true, PipelineOnly: true,
	})
	if err != nil {
		return nil, usageError{err}
	}
	return c, loadSchemas(cmd.Context(), c)
}
