package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/store/absence"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/topology"
)

// This file is weir verify. It compares each topic with a replay of the input, which is the dry run
// of a rebuild (verify_topics.go), and each destination with its topic (package tablecheck).

// verifyCommand is one run of weir verify.
type verifyCommand struct {
	rebuildCommand
	// wait is how long a table may take to catch up with its topic.
	wait                          time.Duration
	ignoreForeign, allowUnchecked bool
	// allowedDoubts names the outputs whose rows in doubt count as not checked.
	allowedDoubts []string
	// lateTopics are the topics whose rows lack late records, and lateBy is the --count-late for them.
	lateTopics []string
	lateBy     time.Duration
	// damaged has the labels of the outputs that are known to be wrong, although this run may find no difference.
	damaged []string
	// lacksState is true if the job's last checkpoint is lost.
	lacksState bool
	// differences are those of the upsert topics.
	differences []upgrade.Difference
}

// verifyConsents are the values of --accept.
var verifyConsents = []string{
	acceptCalls, "late", "timing", "redriven", "earlier-start", "unknown-history", "snapshot",
}

func newVerify() *cobra.Command {
	c := new(verifyCommand)
	c.cmd = &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that the results of a job are right",
		Long: `Computes the results of FILE again from the input, and compares them with each output topic.
It also compares database tables, files and Iceberg tables with their topics. It prints the missing, extra, repeated
and different rows. For upserted rows, it also prints the command that repairs them.

The job keeps running, and no result is changed. A row that is still on its way is never reported. The
command lists what it could not check, and stores its outcome for weir status. --since checks only a recent period,
for a job whose older input or output Kafka has deleted.

The replay needs the memory of one instance, and disk space for the whole state. --tables-only needs no replay.

Exit status: 0 all rows are right, 5 rows are wrong, 6 no row differs but some were not checked,
7 rows differ but are in doubt, because a cause such as timing can explain them.`,
		Example: `  weir verify job.sql
  weir verify job.sql --since 1d
  weir verify job.sql --tables-only --output json`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: c.runE,
	}

	f := c.cmd.Flags()
	fileFlag(c.cmd)
	settingFlags(f)
	clientFlags(c.cmd)
	f.StringSliceVar(&c.addresses, "address", nil,
		"addresses of instances, for the command that repairs (default http.listen)")
	f.BoolVar(&c.tablesOnly, "tables-only", false, "only compare the database tables with their topics")
	f.StringSliceVar(&c.options.Accepted, "accept", nil, acceptCalls+" lets the replay call services and databases; "+
		"late takes rows without their late records as right; "+
		strings.Join(verifyConsents[2:], ", ")+" rule out this cause of doubt")
	f.Var(duration.NewFlag(&c.wait, tablePatience), "wait", "time allowed for a table to catch up with its topic")
	f.StringVar(&c.since, "since", "", "check only the results from this time on, such as 2026-01-31 or 1d")
	countLateFlag(f, &c.options.CountLate)
	f.BoolVar(&c.ignoreForeign, "ignore-foreign", false, "do not report the rows of a table whose keys its topic lacks")
	f.BoolVar(&c.allowUnchecked, "allow-unchecked", false, "exit with status 0 instead of 6, unless damage is known")
	f.StringSliceVar(&c.allowedDoubts, "allow-doubt", nil, "topics or tables whose rows in doubt count as not checked")
	c.output = outputFlag(c.cmd, "text", "json")
	return c.cmd
}

func (c *verifyCommand) runE(cmd *cobra.Command, args []string) error {
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	err := errors.Join(checkChoices("accept", c.options.Accepted, verifyConsents), checkCountLate(c.options.CountLate),
		c.readSince())
	if err != nil {
		return usageError{err}
	}
	if err := c.loadJob(ctx, args); err != nil {
		return err
	}
	if c.tablesOnly && len(tablecheck.Sinks(c.conf.Graph)) == 0 {
		return errNoTables
	}
	sidecar.LimitMemory(c.job.Settings.Memory)

	report, err := c.compare(ctx)
	if err != nil {
		return err
	}
	if !c.lacksState { // the store may not be the job's
		c.storeOutcomes(ctx, func(earlier []verification.Outcome) []verification.Outcome {
			outcomes := verification.Add(earlier, report)
			c.noteUnrepaired(&outcomes[len(outcomes)-1])
			return outcomes
		})
	}

	if *c.output == "json" {
		err = writePrintableJSON(cmd.OutOrStdout(), report)
	} else {
		err = render.Verification(c.text, report)
	}
	if err != nil {
		return err
	}
	return c.verdictOf(report)
}

// compare checks all outputs, and finds the command that repairs their differences.
func (c *verifyCommand) compare(ctx context.Context) (_ *verification.Report, err error) {
	report := &verification.Report{
		Job: c.conf.Job, Began: time.Now().UTC(), TablesOnly: c.tablesOnly, IgnoresForeign: c.ignoreForeign,
		Since: c.options.Since,
	}
	if !c.tablesOnly {
		if c.job.Catalog, err = openCatalogFor(c.conf, false); err == nil {
			defer c.job.Catalog.Close()
			report.Outputs, err = c.compareTopics(ctx)
		}
		if (absence.OfStore(err) || absence.OfCheckpoint(err)) && c.isStopped(ctx) {
			c.skipForLostState(report)
		} else if err != nil {
			return nil, err
		}
	}

	all := func(*topology.SinkNode) bool { return true }
	tables, err := c.compareTables(ctx, all, c.destinationOptions())
	if err != nil {
		return nil, err
	}
	for i := range tables {
		if c.ignoreForeign {
			tables[i].DropForeign()
		}
	}
	report.Outputs = append(report.Outputs, tables...)

	if err := c.noteDamage(ctx, report.Outputs); err != nil {
		return nil, err
	}
	for i := range report.Outputs {
		if o := &report.Outputs[i]; slices.Contains(c.allowedDoubts, o.Name) {
			o.AllowDoubts()
		}
	}
	report.Conclude()
	if !c.lacksState {
		c.adviseRepair(ctx, report)
	}
	return report, nil
}

// verdictError is a verdict other than verification.Right, with its exit status.
type verdictError struct {
	error
	status int
}

func (c *verifyCommand) verdictOf(r *verification.Report) error {
	switch {
	case r.Verdict == verification.Differs:
		outputs := strings.Join(r.Labels(verification.Differs), " and ")
		return verdictError{fmt.Errorf("rows differ in %s", outputs), exitDiffers}
	case r.Verdict == verification.InDoubt:
		outputs := strings.Join(r.Labels(verification.InDoubt), " and ")
		return verdictError{fmt.Errorf("rows differ in %s, and may be wrong", outputs), exitInDoubt}
	case len(c.damaged) > 0:
		outputs := strings.Join(slices.Compact(slices.Sorted(slices.Values(c.damaged))), " and ")
		return verdictError{fmt.Errorf("this run has found no difference, but damage is known in %s; "+
			"weir status shows how to repair or acknowledge it", outputs), exitUnchecked}
	case r.Verdict == verification.Unchecked && !c.allowUnchecked:
		return verdictError{errors.New("no difference was found, but not all results were checked"), exitUnchecked}
	}
	return nil
}
