package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/textfile"
)

// This file has weir config, and the functions with which the commands find and load their pipeline
// file.

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config FILE",
		Short: "Show the effective settings and where each comes from",
		Long: `Shows every setting with its value and where it comes from: a flag, the environment (WEIR__KAFKA__BROKERS for
kafka.brokers), the file with the line, or the default. Secrets show as stars.`,
		Example: `  weir init job.sql
  WEIR__CHECKPOINT__INTERVAL=250ms weir config job.sql`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, _, err := loadNamed(cmd, args)
		if err != nil {
			return err
		}
		if *output == "json" {
			return writeJSON(cmd.OutOrStdout(), c.Settings())
		}
		var table strings.Builder
		table.WriteString("KEY\tVALUE\tORIGIN\n")
		for _, s := range c.Settings() {
			fmt.Fprintf(&table, "%s\t%s\t%s\n", s.Key, shownValue(s), s.Origin)
		}
		w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
		_, err = io.WriteString(w, table.String())
		return errors.Join(err, w.Flush())
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// shownValue returns the value of a setting for people. The JSON output has durations in Go's form.
func shownValue(s config.Setting) string {
	isDuration := func(k config.Key) bool { return k.Path == s.Key && k.Type == config.Duration }
	if d, err := time.ParseDuration(s.Value); err == nil && slices.ContainsFunc(config.Keys(), isDuration) {
		return duration.Format(d)
	}
	return s.Value
}

// needsSecrets is the annotation of the commands for which load reads the secrets that the
// pipeline's expressions refer to. Other commands skip them, and so work on a machine without those
// secrets.
const needsSecrets = "needs-secrets"

// requireSecrets makes load fail for cmd if an expression's secret is missing.
func requireSecrets(cmd *cobra.Command) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[needsSecrets] = "true"
}

// load calls loadWith with the command's own flags, which must include the setting flags.
func load(cmd *cobra.Command, file string) (*config.Config, error) {
	return loadWith(cmd, file, cmd.Flags())
}

// loadWith loads a pipeline file. The environment and flags override its settings. Every error is a
// usage error. If the user cannot create the default state.dir, one in the home directory is used.
func loadWith(cmd *cobra.Command, file string, flags *pflag.FlagSet) (*config.Config, error) {
	c, err := config.Load(config.Options{
		File: file, Flags: flags, Verbs: programOf(cmd.Context()).Verbs,
		SkipSecrets: cmd.Annotations[needsSecrets] == "", Network: programOf(cmd.Context()).Network,
		Bounded: cmd.Flags().Changed("until"),
	})
	if err != nil {
		return nil, usageError{err}
	}
	useHomeForState(c, canCreate)
	return c, nil
}

// loadNamed loads the file that the arguments name, and returns its name too.
func loadNamed(cmd *cobra.Command, args []string) (c *config.Config, file string, err error) {
	if file, err = namedFile(cmd, args); err == nil {
		c, err = load(cmd, file)
	}
	return c, file, err
}

// fileFlag adds the flag that names the pipeline file, for namedFile.
func fileFlag(cmd *cobra.Command) {
	cmd.Flags().StringP("file", "f", "", "SQL script or pipeline file, instead of the argument")
}

// namedFile is the pipeline file that the argument, or else the flag --file, names. Without either,
// it is the script in the environment.
func namedFile(cmd *cobra.Command, args []string) (string, error) {
	file, _ := cmd.Flags().GetString("file") // fileFlag has added it
	if file != "" && len(args) > 0 {
		return "", usageError{fmt.Errorf("the pipeline file is named twice, %s and --file %s", args[0], file)}
	}
	if len(args) > 0 {
		file = args[0]
	}
	file = cmp.Or(file, textfile.Default())
	if file == "" {
		return "", usageError{fmt.Errorf("which pipeline? name its file; see %s --help", cmd.CommandPath())}
	}
	return file, nil
}
