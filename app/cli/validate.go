package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/config"
)

func newValidate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "validate FILE...",
		Short: "Check SQL scripts and pipeline files without running them",
		Long: `Checks pipeline files: keys, values, names, expressions and their types. All errors are reported at once, one
per line, with their positions. Warnings about likely mistakes go to standard error and do not change the exit
status. Kafka is not contacted. The schema registry is, unless --offline is given, and nothing is registered.`,
		Example: `  weir init job.sql
  weir validate job.sql`,
	}
	named := cmd.Flags().StringArrayP("file", "f", nil, "pipeline file, instead of an argument")
	offline := cmd.Flags().Bool("offline", false, "load no schemas and no table files, and so check no types against them")
	settingFlags(cmd.Flags())
	requireSecrets(cmd)
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		files := append(args, *named...)
		if len(files) == 0 {
			file, err := namedFile(cmd, nil)
			if err != nil {
				return err
			}
			files = []string{file}
		}
		return validate(cmd.OutOrStdout(), cmd.ErrOrStderr(), files, *output, func(file string) (*config.Config, error) {
			c, err := load(cmd, file)
			if err == nil && !*offline {
				err = loadSchemas(cmd.Context(), c)
			}
			if err == nil && !*offline {
				err = c.CheckFiles()
			}
			if config.RegistryUnavailable(err) {
				err = fmt.Errorf("%w; --offline checks the file without its schemas", err)
			}
			return c, err
		})
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// checked is the verdict on one file, as --output json prints it. Faults are its validation errors.
type checked struct {
	File   string         `json:"file"`
	Valid  bool           `json:"valid"`
	Faults []config.Fault `json:"faults"`
	// Warnings are likely mistakes in a valid file.
	Warnings []config.Fault `json:"warnings,omitempty"`
}

// validate loads each file, and prints the verdicts in the form that output names. It returns the
// errors of all files as one *config.InvalidError, which the caller prints. Any other error of
// load, such as an unavailable registry, counts as a validation error of its file.
func validate(
	out, errOut io.Writer, files []string, output string, load func(file string) (*config.Config, error),
) error {
	var all config.InvalidError
	var text strings.Builder
	verdicts := []checked{}
	for _, file := range files {
		c, err := load(file)
		verdict := checked{File: file, Valid: err == nil, Faults: []config.Fault{}}
		var invalid *config.InvalidError
		switch {
		case errors.As(err, &invalid):
			verdict.Faults = invalid.Faults
			all.Faults = append(all.Faults, invalid.Faults...)
		case err != nil:
			verdict.Faults = []config.Fault{{Place: file, Message: err.Error()}}
			all.Faults = append(all.Faults, verdict.Faults...)
		default:
			verdict.Warnings = c.Warnings
			fmt.Fprintf(&text, "%s: fine: job %s, %s, %s, %s\n", file, c.Job, render.Count(len(c.Spec.Sources), "source"),
				render.Count(len(c.Spec.Operators), "operator"), render.Count(len(c.Spec.Sinks), "sink"))
		}
		verdicts = append(verdicts, verdict)
		if output == "text" {
			for _, w := range verdict.Warnings {
				writeWarning(errOut, w.String())
			}
		}
	}
	if output == "json" {
		text.Reset()
		if err := writeJSON(&text, verdicts); err != nil {
			return err
		}
	}
	if _, err := io.WriteString(out, text.String()); err != nil {
		return err
	}
	if len(all.Faults) > 0 {
		return &all
	}
	return nil
}
