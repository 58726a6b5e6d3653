package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/recent"
	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir tail. Package tail decodes and prints the records, and package scan reads them.
// A scan.Span is a range of offsets in one partition.

// tailCommand holds the flags of weir tail.
type tailCommand struct {
	last              int
	from              string
	follow            bool
	partition         int32
	offset            int64
	format, keyFormat string
	output            *string
	printer           tail.Printer
	// since is the start time that --from gives. It is zero without the flag, and for earliest.
	since time.Time
}

func newTail() *cobra.Command {
	var t tailCommand
	cmd := &cobra.Command{
		Use:   "tail [FILE] NAME",
		Short: "Print the committed records of a topic, decoded",
		Long: `Prints the last committed records of a topic, one on each line. With a pipeline file, NAME is a source, a sink or
any topic, and the file gives the connection and the formats. Without a file, NAME is a topic.

Avro, Protobuf and JSON Schema are recognized by their schema ID and shown as JSON. weir dev --records reads the
output of --output json.`,
		Example: `  weir tail job.sql counts --keys
  weir tail job.sql views --from 1h --output json > sample.jsonl
  weir tail page-views --brokers localhost:9092 --follow`,
		Args: arguments(cobra.RangeArgs(1, 2)),
		RunE: t.run,
	}
	f := cmd.Flags()
	f.IntVarP(&t.last, "last", "n", 10, "start this many records before the end")
	f.StringVar(&t.from, "from", "",
		"start at earliest, at a time such as 2026-01-31T00:00:00Z, or a duration ago, such as 15m")
	f.BoolVarP(&t.follow, "follow", "f", false, "wait for new records instead of exiting at the end")
	f.IntVar(&t.printer.Limit, "count", 0,
		"exit after this many records; with --follow, wait for them; also the default of --last")
	f.Int32VarP(&t.partition, "partition", "p", 0, "read only this partition")
	f.Int64Var(&t.offset, "offset", 0, "show only the record at this offset of --partition, with its key and headers")
	f.BoolVar(&t.printer.ShowKeys, "keys", false, "show keys")
	f.BoolVar(&t.printer.ShowHeaders, "headers", false, "show headers")
	f.BoolVar(&t.printer.ShowPositions, "offsets", false, "show partitions, offsets and timestamps")
	f.StringVar(&t.format, "format", "", "format of the values: "+strings.Join(tail.Formats(), ", "))
	f.StringVar(&t.keyFormat, "key-format", "", "format of the keys")
	connectionFlags(cmd)
	f.AddFlagSet(hiddenSettingFlags())
	t.output = outputFlag(cmd, "text", "json")
	return cmd
}

// hiddenSettingFlags returns the setting flags of weir run, because a pipeline file may be valid
// only together with some of them. The help shows only --job.
func hiddenSettingFlags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) { f.Hidden = f.Name != "job" })
	return flags
}

// checkFormats checks the values of --format and --key-format.
func checkFormats(formats ...string) error {
	for _, format := range formats {
		if format != "" && !slices.Contains(tail.Formats(), format) {
			return fmt.Errorf("%q is not a format, expected %s", format, strings.Join(tail.Formats(), ", "))
		}
	}
	return nil
}

// check validates the flags, and derives t.last and t.since from them.
func (t *tailCommand) check(cmd *cobra.Command) error {
	if err := checkFormats(t.format, t.keyFormat); err != nil {
		return err
	}
	if cmd.Flags().Changed("offset") {
		return t.checkOffset(cmd.Flags())
	}
	if t.printer.Limit > 0 && t.from == "" && !cmd.Flags().Changed("last") {
		// With --count N and no start, begin N records before the end. The default of --last could
		// skip some of N records that are already in the topic, and --follow would then wait forever
		// to reach the count.
		t.last = t.printer.Limit
		if t.last > scan.MaxLast {
			return fmt.Errorf("--count above %d needs a start, such as --from earliest", scan.MaxLast)
		}
	}
	switch {
	case t.last < 0 || t.last > scan.MaxLast:
		return fmt.Errorf("--last %d is out of range, expected 0 to %d; use --from for more", t.last, scan.MaxLast)
	case cmd.Flags().Changed("count") && t.printer.Limit < 1:
		return fmt.Errorf("--count %d is too few, expected at least 1", t.printer.Limit)
	case t.from != "" && cmd.Flags().Changed("last"):
		return errors.New("both --from and --last give the start, expected one of them")
	case t.from == "", t.from == "earliest", t.from == "beginning":
		return nil
	}
	if ago, err := duration.Parse(t.from); err == nil {
		t.since = time.Now().Add(-ago.Abs())
		return nil
	}
	var ok bool
	if t.since, _, ok = timetext.Parse(t.from); !ok {
		return fmt.Errorf("--from %s is not a start, expected earliest, a time such as 2026-01-31T00:00:00Z, "+
			"or a duration such as 15m", t.from)
	}
	return nil
}

// checkOffset checks the flags beside --offset, and makes the printer show all details of the
// record.
func (t *tailCommand) checkOffset(flags *pflag.FlagSet) error {
	if !flags.Changed("partition") || slices.ContainsFunc([]string{"from", "last", "follow", "count"}, flags.Changed) {
		return errors.New("--offset selects one record; give --partition, and none of --from, --last, --follow and --count")
	}
	t.printer.ShowPositions, t.printer.ShowKeys, t.printer.ShowHeaders = true, true, true
	return nil
}

// run resolves the argument NAME to a topic with its formats, and prints the records. An interrupt,
// such as Ctrl-C, is the normal end of --follow, but an error if --count is not reached yet.
func (t *tailCommand) run(cmd *cobra.Command, args []string) error {
	if err := t.check(cmd); err != nil {
		return usageError{err}
	}
	c, file, name, err := loadForTopic(cmd, args, "sources or sinks")
	if err != nil {
		return err
	}
	stream, unknown := tail.OfTopic(name), error(nil)
	if file != "" {
		stream, unknown = tail.Named(&c.Spec, c.Graph, name)
		// A name that the pipeline does not have may still be a topic. It is reported only if the
		// brokers lack that topic too.
		if unknown != nil && !errors.As(unknown, new(*tail.UnknownError)) {
			return usageError{unknown}
		}
	}
	stream.Values.Format, stream.Keys.Format =
		cmp.Or(t.format, stream.Values.Format), cmp.Or(t.keyFormat, stream.Keys.Format)
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	switch err := t.print(ctx, cmd, c, &stream); {
	case ctx.Err() != nil && err != nil && t.printer.Limit > 0:
		return fmt.Errorf("interrupted before --count %d was reached", t.printer.Limit)
	case ctx.Err() != nil && t.follow:
		return nil
	case unknown != nil && errors.Is(err, scan.ErrNoTopic):
		return usageError{unknown}
	default:
		return err
	}
}

// print sets up the decoders, connects to the Kafka cluster that has the topic of stream, and
// prints the records that the flags select.
func (t *tailCommand) print(ctx context.Context, cmd *cobra.Command, c *config.Config, stream *tail.Stream) error {
	c, topic := c.ClusterOf(stream.Values.Topic)
	stream.Keys.Topic, stream.Values.Topic = topic, topic
	catalog, closeCatalog, err := openSchemas(c)
	if err != nil {
		return err
	}
	defer closeCatalog()
	p := &t.printer
	p.Out, p.JSON = bufio.NewWriterSize(cmd.OutOrStdout(), outputBuffer), *t.output == "json"
	p.Warn = func(text string) { writeWarning(cmd.ErrOrStderr(), text) }
	if p.Values, err = tail.NewDecoder(ctx, catalog, stream.Values); err != nil {
		return fmt.Errorf("the schema of the values: %w", err)
	}
	if p.Keys, err = tail.NewDecoder(ctx, catalog, stream.Keys); err != nil {
		return fmt.Errorf("the schema of the keys: %w", err)
	}
	progress := render.NewProgress(cmd.ErrOrStderr())
	defer progress.End()
	// With --follow, a decoder waits for a schema registry that is unavailable, and shows why.
	if t.follow {
		p.Values.Waiting = func(cause string) { progress.Show("waiting: " + oneLine(cause)) }
		p.Keys.Waiting = p.Values.Waiting
	}
	p.Printed = func(n int) {
		// Show progress only if the records are redirected, and the read has an end.
		if !t.follow && !render.NewScreen(cmd.OutOrStdout()).Terminal {
			progress.Show(render.Count(n, "record") + " so far")
		}
	}
	client, err := scan.Open(ctx, sidecar.Connection(c))
	if err != nil {
		return err
	}
	defer client.Close()
	if cmd.Flags().Changed("offset") {
		return t.printOne(ctx, client, topic)
	}
	cursor, err := t.cursor(ctx, client, stream.Values.Topic, cmd.Flags().Changed("partition"))
	if err != nil {
		return err
	}
	return p.Print(ctx, cursor)
}

// printOne prints the record that --offset selects.
func (t *tailCommand) printOne(ctx context.Context, client *scan.Client, name string) error {
	topic, err := t.describe(ctx, client, name)
	if err != nil {
		return err
	}

	printed, kept := 0, topic.Spans[t.partition]
	t.printer.Printed = func(n int) { printed = n }
	if t.offset >= kept.From && t.offset < kept.To {
		one := scan.Only(t.partition, scan.Span{From: t.offset, To: t.offset + 1})
		err = t.printer.Print(ctx, client.Cursor(topic, one))
	}
	if err == nil && printed == 0 {
		return fmt.Errorf("%s-%d has no committed record at offset %d; the partition starts at %d and ends before %d",
			name, t.partition, t.offset, kept.From, kept.To)
	}
	return err
}

// describe returns a topic with the offsets of its partitions. It fails if the topic lacks the
// partition of --partition.
func (t *tailCommand) describe(ctx context.Context, client *scan.Client, name string) (*scan.Topic, error) {
	topic, err := client.Describe(ctx, name)
	if err == nil && (t.partition < 0 || int(t.partition) >= len(topic.Spans)) {
		err = usageError{fmt.Errorf("topic %s has no partition %d, expected 0 to %d", name, t.partition, len(topic.Spans)-1)}
	}
	return topic, err
}

// cursor returns a cursor over the records that the flags select. It starts at --from, or else
// --last records before the end. onePartition is true if --partition is given.
func (t *tailCommand) cursor(
	ctx context.Context, client *scan.Client, name string, onePartition bool,
) (*scan.Cursor, error) {
	topic, err := t.describe(ctx, client, name)
	if err != nil {
		return nil, err
	}
	spans := topic.Spans
	if !t.since.IsZero() {
		if spans, err = client.Since(ctx, topic, t.since); err != nil {
			return nil, err
		}
	}
	if onePartition {
		spans = scan.Only(t.partition, spans[t.partition])
	}
	if t.from == "" {
		if spans, err = client.Last(ctx, topic, spans, t.last); err != nil {
			return nil, err
		}
	}
	// With --follow, the span of each selected partition has no end offset. The other partitions keep
	// their empty spans.
	for p := range spans {
		if t.follow && (!onePartition || p == int(t.partition)) {
			spans[p].To = scan.Forever
		}
	}
	return client.Cursor(topic, spans), nil
}

// sinkReader gives the web page the records of a job's sinks, as weir tail would print them.
func sinkReader(c *config.Config) *recent.Sinks {
	return &recent.Sinks{
		Reader: recent.NewReader(sidecar.Connection(c)), Streams: tail.OfSinks(&c.Spec, c.Graph),
		OpenSchemas: func() (*serde.Catalog, func(), error) { return openSchemas(c) },
	}
}
