package cli

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/view"
)

// This file is weir state, which reads operator state from a checkpoint or a savepoint. A running
// job may delete the checkpoint during the read. sidecar.LookInto then calls the command's function
// again, with a newer checkpoint.

func newState() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "state",
		Short: "Inspect the state of a job's operators",
		Long: `Shows what keyed operators keep, as lines of JSON: of the last committed checkpoint, whether the job runs or not, or of
another checkpoint or a savepoint. A running job is not disturbed. The brokers tell which checkpoint is the last committed one; for
--checkpoint and --savepoint they are not needed.`,
		Example: `  weir state get job.sql per_page /a
  weir state dump job.sql --operator per_page`,
		Args: arguments(onlySubcommands),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newStateGet(), newStateDump())
	return cmd
}

// stateCommand holds what the state commands share: which checkpoint or savepoint to inspect (of),
// and the arguments that follow the pipeline file (names).
type stateCommand struct {
	cmd      *cobra.Command
	of       sidecar.StateOf
	settings sidecar.Settings
	names    []string
}

// bind gives cmd its flags and its RunE, which opens the selected state and calls look with it.
func (s *stateCommand) bind(cmd *cobra.Command, look func(context.Context, *view.View) error) *cobra.Command {
	s.cmd = cmd
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	number := cmd.Flags().Int64("checkpoint", 0, "number of a checkpoint, instead of the last committed one")
	cmd.Flags().StringVar(&s.of.Savepoint, "savepoint", "",
		"a savepoint instead: its name, JOB/NAME, or the path of its directory")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s.of.Checkpoint = record.CheckpointID(*number)
		if err := s.whose(); err != nil {
			return err
		}
		file, names, err := fileAndNames(cmd, args)
		if err != nil {
			return err
		}
		c, err := load(cmd, file)
		if err != nil {
			return err
		}
		s.names = names
		if s.settings, err = sidecar.FromConfig(c, programOf(cmd.Context()).Version,
			newLogger(c.Log, cmd.ErrOrStderr())); err != nil {
			return err
		}
		catalog, err := openCatalog(c)
		if err != nil {
			return err
		}
		defer catalog.Close()
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		// Signals is set only by tests, which run several commands in one process. The signal
		// handlers of that process must then not be changed.
		if programOf(ctx).Signals == nil {
			signal.Ignore(syscall.SIGPIPE) // exit cleanly if a reader such as head closes the pipe
			defer signal.Reset(syscall.SIGPIPE)
		}
		return s.verdict(sidecar.LookInto(ctx, s.settings, catalog, s.of, look))
	}
	return cmd
}

// whose checks the flags that select the checkpoint or the savepoint to read.
func (s *stateCommand) whose() error {
	switch {
	case s.cmd.Flags().Changed("checkpoint") && s.of.Checkpoint < 1:
		return usageError{
			fmt.Errorf("--checkpoint %d is not a checkpoint number; weir checkpoint list shows them", s.of.Checkpoint),
		}
	case s.of.Checkpoint > 0 && s.of.Savepoint != "":
		return usageError{errors.New("--checkpoint and --savepoint exclude each other")}
	}
	return nil
}

// errReaderGone means that the reader of standard output has closed it. It is distinct from EPIPE,
// which a broken network connection also returns and which is a failure then.
var errReaderGone = errors.New("the output is closed")

// stdout is standard output, with errReaderGone in place of EPIPE.
type stdout struct{ io.Writer }

// Write implements io.Writer.
func (o stdout) Write(p []byte) (int, error) {
	n, err := o.Writer.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		err = errReaderGone
	}
	return n, err
}

// verdict turns an unknown operator or an invalid key into a usage error, and ignores
// errReaderGone.
func (s *stateCommand) verdict(err error) error {
	var operator *view.OperatorError
	var key *view.KeyError
	switch {
	case errors.Is(err, errReaderGone):
		return nil
	case errors.As(err, &operator), errors.As(err, &key):
		return usageError{err}
	}
	return err
}

func newStateGet() *cobra.Command {
	var s stateCommand
	cmd := &cobra.Command{
		Use:   "get FILE OPERATOR KEY...",
		Short: "Show an operator's state for some keys",
		Long: `Shows what an operator keeps for a key, as a line of JSON that says which checkpoint it is of. KEY is the text of the
record's key: a string as it is, all else as in JSON, such as '["ann","/a"]' for two fields. Several keys are read from
one checkpoint, and each has a line. The exit status is 1 if the operator keeps nothing for one of the keys.

In a SQL job, OPERATOR may be a view or a table that keeps state. An INSERT has the name of its target.
KEY is then the value of the key's column, or an object such as '{"shop":7,"day":"2026-03-07"}'.

OPERATOR may also be a table source, or a stage such as totals.order, which holds the records that wait for the watermark.
A key with more than 16 MiB of windows, join sides, buffered records or timers needs weir state dump.`,
		Example: `  weir state get job.sql per_page /a
  weir state get job.sql per_page /a /b --savepoint before-the-change`,
		Args: arguments(cobra.MinimumNArgs(2)),
	}
	binary := cmd.Flags().
		Bool("base64", false, "each KEY is base64, for one that is no text: what weir state dump shows as key_base64")
	return s.bind(cmd, func(ctx context.Context, v *view.View) error {
		if len(s.names) < 2 {
			return usageError{errors.New("which operator and key? weir state get FILE OPERATOR KEY")}
		}
		keys := slices.Clone(s.names[1:])
		for i := 0; *binary && i < len(keys); i++ {
			decoded, err := base64.StdEncoding.DecodeString(keys[i])
			if err != nil {
				return usageError{fmt.Errorf("--base64: key %q: %w", keys[i], err)}
			}
			keys[i] = string(decoded)
		}
		return s.get(ctx, v, s.names[0], keys)
	})
}

// get prints a line for each of keys that has state, and returns an error that names the other
// keys. It prints nothing until it has read all keys, because a read may begin again with a newer
// checkpoint.
func (s *stateCommand) get(ctx context.Context, v *view.View, operator string, keys []string) error {
	var lines []byte
	var absent []error
	err := v.GetEach(ctx, operator, keys, func(i int, row *view.Row) error {
		if row == nil {
			absent = append(absent, v.Absent(operator, keys[i]))
		} else {
			lines = append(row.AppendJSON(lines), '\n')
		}
		return nil
	})
	if err == nil && lines != nil {
		_, err = stdout{s.cmd.OutOrStdout()}.Write(lines)
	}
	return cmp.Or(err, errors.Join(absent...))
}

func newStateDump() *cobra.Command {
	var s stateCommand
	cmd := &cobra.Command{
		Use:   "dump FILE",
		Short: "Show the state of all keys",
		Long: `Shows what operators keep, with a line of JSON for each key, as weir state get does. Each window,
buffered record and timer has a line of its own. The lines come in no particular order.
The state of one subtask at a time is put together in state.dir, or in the directory for temporary files; that of a savepoint needs no space.`,
		Example: `  weir state dump job.sql > state.jsonl
  weir state dump job.sql --operator per_page --savepoint before-the-change`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	operators := cmd.Flags().StringSlice("operator", nil, "only these operators, views or tables, with their stages")
	return s.bind(cmd, func(ctx context.Context, v *view.View) error {
		if len(*operators) == 0 {
			*operators = v.Operators()
		}
		return s.dump(ctx, v, v.WithStages(*operators))
	})
}

// dump prints a line for each row of the operators. If dump fails because the checkpoint was
// deleted, sidecar.LookInto calls it again with a newer one, which would print rows twice. So once
// rows are printed, dump formats the error with %v instead of wrapping it, and LookInto does not
// recognize it.
func (s *stateCommand) dump(ctx context.Context, v *view.View, operators []string) error {
	out := bufio.NewWriterSize(stdout{s.cmd.OutOrStdout()}, outputBuffer)
	p := render.NewProgress(s.cmd.ErrOrStderr())
	var line []byte
	rows := int64(0)
	err := sidecar.DumpState(ctx, s.settings, v, operators, func(r *view.Row) error {
		rows++
		if rows%(1<<10) == 0 {
			p.Show(fmt.Sprintf("%s: operator %s, %s keys", v.Origin, r.Operator, humanize.Comma(rows)))
		}
		line = append(r.AppendJSON(line[:0]), '\n')
		_, err := out.Write(line)
		return err
	})
	p.End()
	if flushed := out.Flush(); err == nil {
		err = flushed
	}
	if err != nil && rows > 0 && !errors.Is(err, errReaderGone) {
		//nolint:errorlint // begun anew, it would repeat them
		return fmt.Errorf("%s: the dump ends after %s keys: %v", v.Origin, humanize.Comma(rows), err)
	}
	return err
}
