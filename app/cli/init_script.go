package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/config"
)

// This file is the part of weir init --from-topic that writes a SQL job.

// initScript writes a SQL job for the table of a topic.
func initScript(cmd *cobra.Command, t *scaffold.Table, c scaffold.Connection, file string, asJSON bool) error {
	job, err := writeScript(t, c, file)
	if err != nil {
		return err
	}
	for _, w := range t.Warnings() {
		writeWarning(cmd.ErrOrStderr(), w.String())
	}

	if asJSON {
		return writePrintableJSON(cmd.OutOrStdout(),
			map[string]any{"file": job, "script": file, "source": t.Source, "columns": t.Columns()})
	}
	written := file + " with " + render.Count(len(t.Columns()), "column")
	if job != file {
		written += ", and " + job + ", which decodes the topic"
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "wrote %s; next: %s\n", written,
		commandLine([]string{"weir", "validate", job}))
	return err
}

// writeScript writes the SQL script to file. If the topic cannot be decoded by SQL alone, it also
// writes a pipeline file beside it. It returns the file that other commands take, which is then the
// pipeline file. After an error it leaves no file behind.
func writeScript(t *scaffold.Table, c scaffold.Connection, file string) (job string, err error) {
	job, text := file, t.Script(c)
	if err := writeNew(file, text); err != nil {
		return "", err
	}
	if t.NeedsPipeline() {
		job = strings.TrimSuffix(file, filepath.Ext(file)) + ".yaml"
		text = t.PipelineFor(filepath.Base(file), c)
	}

	if _, err = config.Parse(job, text, nil); err != nil {
		err = fmt.Errorf("the job for topic %s would not be valid: %w", t.Topic, err)
	} else if job != file {
		err = writeNew(job, text)
	}
	if err != nil {
		os.Remove(file)
	}
	return job, err
}
