package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir dlq. To redrive a dead letter is to write its input record to the input topic
// again, so that the job processes it once more. Package dlq does the work.

func newDLQ() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "dlq",
		Short:   "List and redrive the dead letters of a job",
		Example: "  weir dlq list job.sql",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newDLQList(), newDLQRedrive())
	return cmd
}

// dlqCommand is what the subcommands of dlq share.
type dlqCommand struct {
	// topics is the value of --topic. chooseTopics replaces it by the topics to read.
	topics []string
	// sink is the value of --sink. It names a database sink whose table of rejects, which holds the
	// records that the database has refused, is to be redriven; see dlq_rejects.go.
	sink     string
	output   *string
	conf     *config.Config
	progress *render.Progress
	out      io.Writer
}

// bind gives cmd its flags and its RunE. That loads the pipeline, calls check to validate the
// subcommand's own flags, connects to Kafka and calls do.
func (d *dlqCommand) bind(
	cmd *cobra.Command, check func() error, do func(context.Context, *dlq.Queue) error,
) *cobra.Command {
	cmd.Args = arguments(cobra.MaximumNArgs(1))
	cmd.Flags().StringSliceVar(&d.topics, "topic", nil, "only these dead-letter or late topics of the pipeline")
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if d.conf, _, err = loadNamed(cmd, args); err != nil {
			return err
		}
		if err := errors.Join(d.choose(cmd), check()); err != nil {
			return usageError{err}
		}
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		client, err := scan.Open(ctx, sidecar.Connection(d.conf))
		if err != nil {
			return err
		}
		defer client.Close()
		d.out, d.progress = cmd.OutOrStdout(), render.NewProgress(cmd.ErrOrStderr())
		return do(ctx, &dlq.Queue{Client: client, Graph: d.conf.Graph, Topics: d.topics, Show: d.progress.Show})
	}
	d.output = outputFlag(cmd, "text", "json")
	return cmd
}

// choose checks the flags that select the records.
func (d *dlqCommand) choose(cmd *cobra.Command) error {
	if cmd.Flags().Changed("sink") {
		return d.checkSink(cmd)
	}
	return d.chooseTopics()
}

// chooseTopics checks --topic, and sets d.topics to the dead-letter topics and the topics for late
// records that it selects. Without the flag, those are all that the pipeline has.
func (d *dlqCommand) chooseTopics() error {
	all := dlq.Topics(d.conf.Graph)
	if sinks := sinksWithRejects(d.conf.Graph); len(all) == 0 && len(sinks) > 0 {
		return fmt.Errorf("the pipeline has no dead-letter topic; "+
			"for a table of rejects, use weir dlq redrive --sink %s", sinks[0])
	}
	if len(all) == 0 {
		return errors.New("the pipeline has no dead-letter topic; on_error: dead_letter and on_late: dead_letter use one")
	}
	for _, topic := range d.topics {
		if !slices.Contains(all, topic) {
			return fmt.Errorf("--topic %s is not a dead-letter or late topic of the pipeline, expected %s",
				topic, strings.Join(all, ", "))
		}
	}
	if len(d.topics) > 0 {
		all = slices.DeleteFunc(all, func(topic string) bool { return !slices.Contains(d.topics, topic) })
	}
	d.topics = all
	return nil
}

func newDLQList() *cobra.Command {
	var d dlqCommand
	cmd := &cobra.Command{
		Use:   "list FILE",
		Short: "Group the dead letters of a job by cause",
		Long: `Reads the committed records of the pipeline's dead-letter and late topics, and groups them by cause: the operator,
and the error without its numbers and quoted values. weir dlq redrive --cause takes the ID of a cause.`,
		Example: `  weir dlq list job.sql
  weir dlq list job.sql --topic page-views-dead --output json`,
	}
	return d.bind(cmd, func() error { return nil }, func(ctx context.Context, q *dlq.Queue) error {
		listing, err := q.List(ctx)
		d.progress.End()
		if err != nil {
			return err
		}
		if *d.output == "json" {
			return writePrintableJSON(d.out, listing)
		}
		return writeListing(d.out, listing)
	})
}

func newDLQRedrive() *cobra.Command {
	var d dlqCommand
	var o dlq.Options
	cmd := &cobra.Command{
		Use:   "redrive FILE",
		Short: "Write the input records of dead letters to their topic again, exactly once",
		Long: `Fetches the input record of each dead letter and writes it to its topic again. Other consumers of that topic see the
record a second time. Records and progress are committed together, so the command can be killed and repeated.
The progress is kept in the compacted topic JOB-weir-redrive.

The command refuses, with exit status 3, unless --accept names each risk that applies or --to names another topic:

  duplicates   another branch, a stateful operator, a service or a replay may have processed the record already
  dropped      deduplicate will drop the record, or a table will if its row is unchanged
  overwrites   the record or its result reaches a compacted topic or a table, where it can replace a newer row
  expired      the record's group may have outlived a TTL, so its result may replace the former total
  late         the record keeps its event time, so on_late will probably apply to it

--accept copies sends a dead letter in place of an input record that is gone, if the pipeline has not changed it.
--again also writes the records that count as redriven. It needs --to, and starts over if it is repeated.
The exit status is 1 if some selected dead letters could not be redriven.

With --sink, the command moves the records in the table of rejects to the table of that sink instead. It leaves out a
record if a newer one has its key. If the topic cannot tell that any more, the record needs --accept overwrites.`,
		Example: `  weir dlq redrive job.sql --dry-run
  weir dlq redrive job.sql --cause 3f9a1c07e2
  weir dlq redrive job.sql --to page-views-retry
  weir dlq redrive job.sql --sink totals`,
	}
	cmd.Flags().StringSliceVar(&o.Causes, "cause", nil,
		"only the dead letters with these causes, by their IDs in weir dlq list")
	cmd.Flags().StringVar(&o.To, "to", "", "write the records to this topic instead; they then count as redriven")
	cmd.Flags().StringVar(&d.sink, "sink", "", "redrive the table of rejects of this database sink instead")
	cmd.Flags().BoolVar(&o.Again, "again", false,
		"also write the records that count as redriven; needs --to with a topic that the job does not read")
	cmd.Flags().StringSliceVar(&o.Accept, "accept", nil, "risks to accept: "+strings.Join(dlq.Risks(), ", "))
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "report what would be written, and write nothing")
	cmd.Flags().IntVar(&o.Batch, "batch", dlq.MaxBatch, "dead letters per transaction")
	return d.bind(cmd, func() error { return checkRedrive(cmd, d.conf, &o) },
		func(ctx context.Context, q *dlq.Queue) error {
			if d.sink != "" {
				return d.redriveRejects(ctx, cmd, o)
			}
			d.addReplays(ctx, &o, cmd.ErrOrStderr())
			report, err := d.redriveLetters(ctx, cmd, q, o)
			d.progress.End()
			if errors.As(err, new(*dlq.UnknownCauseError)) {
				return usageError{err}
			} else if report == nil {
				return err
			}
			if *d.output == "json" {
				return errors.Join(outcome(report, o.Again, err), writePrintableJSON(d.out, report))
			}
			return errors.Join(outcome(report, o.Again, err), writeRedrive(d.out, report, o.To))
		})
}

// redriveLetters runs a redrive without --sink.
func (d *dlqCommand) redriveLetters(
	ctx context.Context, cmd *cobra.Command, q *dlq.Queue, o dlq.Options,
) (report *dlq.Report, err error) {
	d.countRedrive(ctx, cmd, o, func() redriveOutcome {
		report, err = q.Redrive(ctx, o)
		if report == nil {
			return redriveOutcome{}
		}
		isWhole := err == nil && len(o.Causes) == 0 && len(d.topics) == len(dlq.Topics(d.conf.Graph))
		return redriveOutcome{cleared: report.Redriven, isWhole: isWhole, waiting: report.Refused + skipped(report)}
	})
	return report, err
}

func skipped(r *dlq.Report) (count int) {
	for _, s := range r.Skipped {
		count += s.Count
	}
	return count
}

// checkRedrive validates the flags of weir dlq redrive. It refuses an empty --cause, --to or
// --topic, which an unset shell variable gives: the command would otherwise select all dead
// letters, or write to the input topics.
func checkRedrive(cmd *cobra.Command, c *config.Config, o *dlq.Options) error {
	for _, risk := range o.Accept {
		if !slices.Contains(dlq.Risks(), risk) {
			return fmt.Errorf("--accept %s is not a risk, expected %s", risk, strings.Join(dlq.Risks(), ", "))
		}
	}
	for _, name := range []string{"cause", "to", "topic"} {
		// An empty list flag prints as "[]".
		if f := cmd.Flags().Lookup(name); f.Changed && strings.Trim(f.Value.String(), "[]") == "" {
			return fmt.Errorf("--%s is empty, expected a value", name)
		}
	}
	// Graph.Outputs and Graph.Inputs match each topic_pattern against the topics in their argument.
	// Passing o.To thus reveals whether the job would write or read it through a pattern.
	written := c.Graph.Outputs([]string{o.To})
	switch {
	case o.Batch < 1 || o.Batch > dlq.MaxBatch:
		return fmt.Errorf("--batch %d is out of range, expected 1 to %d", o.Batch, dlq.MaxBatch)
	case slices.Contains(append(written, c.LedgerTopic(), dlq.ProgressTopic(c.Job)), o.To):
		return fmt.Errorf("--to %s is a topic that the job writes, expected another", o.To)
	case o.Again && (o.To == "" || slices.Contains(c.Graph.Inputs([]string{o.To}), o.To)):
		return errors.New("--again can write a record twice, so it needs --to with a topic that the job does not read")
	}
	return nil
}

// outcome returns the error that decides the exit status of a redrive.
func outcome(r *dlq.Report, again bool, err error) error {
	switch risks := r.Unaccepted(); {
	case err != nil && again:
		return fmt.Errorf("%w; with --again, another run repeats the records that were written, "+
			"so give it an empty topic", err)
	case err != nil:
		return fmt.Errorf("%w; running the command again continues without repeating a record", err)
	case len(risks) > 0:
		return refuse("nothing was written; add --accept %s, select other dead letters with --cause or --topic, "+
			"or send the records elsewhere with --to",
			strings.Join(risks, ","))
	case skipped(r) > 0:
		return fmt.Errorf("%s could not be redriven", render.Count(skipped(r), "dead letter"))
	}
	return nil
}
