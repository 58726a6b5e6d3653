// Package cli holds the commands of the weir binary. They parse flags, call the packages that do
// the work, and print the outcome. Run is the entry point, and root.go lists the commands.
//
// Most files are named after a command. newX builds the cobra command weir X, whose Long text
// describes the behavior. A file X_text.go prints that command's reports.
//
// These terms occur in several files:
//
//   - The pipeline file is a YAML file or a SQL script. The setting flags, such as --brokers,
//     override its settings; see config.Keys.
//   - The catalog is a job's checkpoints and savepoints in the checkpoint store; see
//     checkpoint.Catalog.
//   - To drain a job is to stop it gracefully, with a last committed checkpoint. A job that has
//     stopped without that checkpoint is undrained.
//   - An edit is a change of the pipeline after which the job continues with its stored state.
//   - A release is a pipeline together with a binary. A roll restarts the instances with another
//     release.
//   - A refusal is an error that protects data, and that an administrator must resolve. Many can
//     be overridden with an option, such as --accept-loss; see override.
//   - A trial is a run of weir dev or weir playground, which uses no real Kafka cluster.
//   - Package sidecar runs an instance of a job, and has the operations on its state.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/version"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
)

// Program describes the binary that the commands run in.
type Program struct {
	// Version and Commit are those of Weir's own source if they are empty.
	Version, Commit string
	// Verbs are the verbs that pipelines may use; nil stands for the built-in ones.
	Verbs *topology.Registry
	// Network and Signals, unless they are nil, replace those of the operating system. A test can
	// then run several programs in one process, and in virtual time.
	Network tcp.Network
	Signals <-chan os.Signal
}

type programKey struct{}

// programOf returns the program of the command that ctx belongs to.
func programOf(ctx context.Context) Program {
	p, _ := ctx.Value(programKey{}).(Program) // the zero value if a test runs one command alone
	return p
}

// Run executes one command line and returns the exit status.
func Run(ctx context.Context, p Program, args []string, out, errOut io.Writer) int {
	p.Version, p.Commit = version.Resolve(p.Version, p.Commit)
	ctx = context.WithValue(ctx, programKey{}, p)
	root := newRoot(p)
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Fprint(out, helpText(cmd, helpWidth(out))) })
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitFine
	}
	report(errOut, err, args)
	return status(err)
}

// report prints an error. Each validation error gets its own line, which starts with its position.
// If an option overrides the error, the full command with that option follows. args is the command
// line without the program's name.
func report(w io.Writer, err error, args []string) {
	var invalid *config.InvalidError
	text := "weir: " + err.Error()
	if errors.As(err, &invalid) {
		text = invalid.Error()
	}
	command := ""
	if len(args) > 0 {
		command = args[0]
	}
	// If the edited pipeline cannot use the stored state, suggest weir rebuild, which computes the
	// state again. The advice is useless if the failed command is itself a rebuild or a rollback.
	if command != "rollback" && command != "rebuild" && refusesEdit(err) {
		text += "\nweir: to compute the state from the input again and correct the outputs: weir rebuild FILE"
	}
	if option := override(command, err); option != "" {
		text += "\nweir: to continue anyway: " + continueHint(args, option)
	}
	// A failed write cannot be reported anywhere. The exit status still shows that the command
	// failed.
	_, _ = fmt.Fprintln(w, text)
}

// continueHint says how to repeat the command line args with further options. option has one of
// them on each line. If args has a command after --, the hint names only the options, because that
// command's arguments may hold secrets.
func continueHint(args []string, option string) string {
	options := strings.Split(option, "\n")
	if dash := slices.Index(args, "--"); dash >= 0 && dash < len(args)-1 {
		return "run the same command with " + commandLine(options) + " before the --"
	}
	return commandLine(slices.Concat([]string{"weir"},
		slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == "--" }), options))
}

// plainWord matches a word that needs no quotes in a shell.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9_./:=,@%+-]+$`)

// commandLine joins words into a command line, with shell quoting.
func commandLine(words []string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = w
		if !plainWord.MatchString(w) {
			quoted[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// given returns the setting flags that were passed to cmd. A suggested command for the same job
// needs them too.
func given(cmd *cobra.Command) (flags []string) {
	for _, k := range config.Keys() {
		if f := cmd.Flags().Lookup(k.Flag); f != nil && f.Changed {
			flags = append(flags, "--"+k.Flag+"="+f.Value.String())
		}
	}
	return flags
}

// sameJob returns the arguments that make another command refer to the same job as cmd.
func sameJob(cmd *cobra.Command, file string) []string { return append([]string{file}, given(cmd)...) }

// The exit statuses.
const (
	exitFine = iota
	// exitFailed: the command failed at run time.
	exitFailed
	// exitUsage: the command line or the configuration is wrong.
	exitUsage
	// exitDecide: an administrator must decide how to continue.
	exitDecide
	// exitUndrained: the job stopped as asked, but without a last checkpoint, or before the end of
	// a bounded run.
	exitUndrained
	// exitDiffers: weir verify has found a missing, extra or different row.
	exitDiffers
	// exitUnchecked: weir verify has found no difference, but could not check everything.
	exitUnchecked
	// exitInDoubt: weir verify has found rows that differ, and a possible cause for each that is no error.
	exitInDoubt
)

// usageError is a wrong command line.
type usageError struct{ error }

// Unwrap returns the wrapped error.
func (e usageError) Unwrap() error { return e.error }

// status returns the exit status for an error. An error with a method OperatorDecides that returns
// true needs an administrator's decision. The failed job of weir dev or weir playground gives the
// status of its cause.
func status(err error) int {
	var usage usageError
	var invalid *config.InvalidError
	var decide interface{ OperatorDecides() bool }
	var stop *sidecar.StopError
	var hang *sidecar.HangError
	var undrained undrainedError
	var job *dev.JobError
	var verdict verdictError
	switch {
	case errors.As(err, &job):
		return status(job.Cause)
	case errors.As(err, &verdict):
		return verdict.status
	case errors.As(err, &usage), errors.As(err, &invalid):
		return exitUsage
	case errors.As(err, &decide) && decide.OperatorDecides():
		return exitDecide
	case errors.As(err, &stop), errors.As(err, &undrained), errors.Is(err, errHurried),
		errors.As(err, &hang) && hang.StopTimedOut():
		return exitUndrained
	}
	return exitFailed
}
