package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/weirstream/weir/app/demo"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
)

// This file is the command line of weir demo. Package demo does the work.

func newDemo() *cobra.Command {
	o := demo.Options{}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "See a job survive being killed, and the proof that nothing is lost or duplicated",
		Long: `Generates page views and orders, and runs a pipeline with aggregates, a join and a window on them. The job's process
is killed with SIGKILL every few seconds. A checker compares what a read_committed reader sees with a plain fold
over the input. The demo prints the address of the job's web page. It uses an embedded broker, unless --brokers
names a cluster.`,
		Example: `  weir demo
  weir demo --duration 20s --rate 10000 --kill-every 2s
  weir demo --brokers localhost:9092`,
		Args: arguments(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runDemo(cmd, o) },
	}
	f := cmd.Flags()
	f.Var(duration.NewFlag(&o.Duration, 45*time.Second), "duration", "how long views are generated")
	f.IntVar(&o.Rate, "rate", 2000, "views a second")
	f.Var(duration.NewFlag(&o.KillEvery, 4*time.Second), "kill-every", "about how often the process is killed")
	f.StringSliceVar(&o.Brokers, "brokers", nil,
		"a cluster to use, host:port; topics of its own are created there, and deleted at the end")
	f.BoolVar(&o.Keep, "keep", false, "leave pipeline file, checkpoints and log of the process behind")
	return cmd
}

// runDemo checks the flags, runs the demo with this binary as the job's process, and prints what
// the checker has found. It fails if the results are wrong.
func runDemo(cmd *cobra.Command, o demo.Options) error {
	if o.Duration <= 0 || o.Rate <= 0 || o.KillEvery <= 0 {
		return usageError{errors.New("--duration, --rate and --kill-every must be above 0")}
	}
	for _, b := range o.Brokers {
		if !config.IsAddress(b) {
			return usageError{fmt.Errorf("--brokers %s: expected host:port", b)}
		}
	}
	for _, variable := range os.Environ() { // the user's WEIR__ variables must not configure the demo
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "WEIR__") {
			if err := os.Unsetenv(name); err != nil {
				return err
			}
		}
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program to run it again: %w", err)
	}
	o.Command, o.Out = []string{exe, "run"}, cmd.OutOrStdout()
	o.Live = isTerminal(o.Out)
	o.Color = o.Live && os.Getenv("NO_COLOR") == ""
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	r, err := demo.Run(ctx, o)
	// Verdict is the check of the page views, and Sales that of the join and the window. A demo
	// that ended early may have checked nothing.
	if r.Verdict.Input > 0 {
		fmt.Fprintf(o.Out, "\n%v\n", r.Verdict)
		if r.Sales.Windows > 0 {
			fmt.Fprintln(o.Out, r.Sales)
		}
		fmt.Fprintf(o.Out, "%d times the process was killed with SIGKILL\n", r.Kills)
	}
	if r.Dir != "" {
		fmt.Fprintf(o.Out, "pipeline file, checkpoints and log: %s\n", r.Dir)
	}
	if ctx.Err() != nil {
		return errors.Join(errInterrupted, err)
	}
	if err == nil && !r.OK() {
		err = errors.New("the results are wrong")
	}
	return err
}

// isTerminal says whether what is written to w is shown on a terminal.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
