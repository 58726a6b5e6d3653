package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/config"
)

// This file marks the flags that many commands share, so that the help describes them only once.

// sharedMark is the annotation of a shared flag. The page "weir help flags" describes such a flag,
// and the help of a command lists only its name.
const sharedMark = "shared"

// addShared adds all flags in shared to a command's flag set, and annotates them with sharedMark.
func addShared(to, shared *pflag.FlagSet) {
	shared.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{sharedMark: nil}
		to.AddFlag(f)
	})
}

// settingFlags adds the flags that override the settings of a job.
func settingFlags(to *pflag.FlagSet) {
	settings := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(settings)
	addShared(to, settings)
}

// splitFlags returns a command's own flags, and the names of its shared ones. A hidden shared flag
// must not appear in the help, so it goes into own, whose FlagUsages method omits hidden flags.
func splitFlags(cmd *cobra.Command) (own *pflag.FlagSet, shared []string) {
	own = pflag.NewFlagSet("", pflag.ContinueOnError)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, isShared := f.Annotations[sharedMark]; isShared && !f.Hidden {
			shared = append(shared, "--"+f.Name)
		} else {
			own.AddFlag(f)
		}
	})
	return own, shared
}

// newFlagsTopic returns the page of weir help flags.
func newFlagsTopic() *cobra.Command {
	var settings, client cobra.Command
	settingFlags(settings.Flags())
	clientFlags(&client)
	return &cobra.Command{
		Use:   "flags",
		Short: "The flags that several commands share",
		Long: "These flags override the settings of a job's file and of the environment:\n" + flagUsages(settings.Flags()) +
			"\nThese flags are for the commands that call a running instance:\n" + flagUsages(client.Flags()),
	}
}
