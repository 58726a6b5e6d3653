package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/produce"
	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
)

// This file is weir produce, which writes records to a real topic.

// produceCommand holds the flags of weir produce.
type produceCommand struct {
	inputs, records       []string
	format, keyFormat     string
	register, repartition bool
	ignoreEncryption      bool
	output                *string
}

// produced is the report of weir produce.
type produced struct {
	Topic string `json:"topic"`
	// Records counts the records of a valid input, and Written those that the brokers acknowledged.
	Records int `json:"records"`
	Written int `json:"written"`
}

func newProduce() *cobra.Command {
	var p produceCommand
	cmd := &cobra.Command{
		Use:   "produce [FILE] NAME",
		Short: "Write records from a file or standard input to a topic",
		Long: `Writes records to an existing topic, and prints how many the brokers have acknowledged. With a pipeline file, NAME
is a source, and the file gives the connection and the formats. Without a file, NAME is a topic.

--input and --records read the same files as in weir dev. The default is one value per line on standard input.
The whole input is read and checked before the first record is written. The limits are 1GiB and 10 million lines.

A key selects the same partition as in Kafka's Java client. Records without a key go round-robin.
Write Avro, Protobuf and JSON Schema values as JSON.`,
		Example: `  weir produce job.sql views --input views.jsonl
  echo '{"key":"ann","value":{"plan":"pro"}}' | weir produce users --records - --brokers localhost:9092`,
		Args: arguments(cobra.RangeArgs(1, 2)),
		RunE: p.run,
	}
	f := cmd.Flags()
	f.StringArrayVar(&p.inputs, "input", nil, "`PATH` of a file with values; - is standard input")
	f.StringArrayVar(&p.records, "records", nil, "`PATH` of a file with whole records, as from weir tail --output json")
	f.StringVar(&p.format, "format", "", "format of the values: "+strings.Join(tail.Formats(), ", "))
	f.StringVar(&p.keyFormat, "key-format", "", "format of the keys")
	f.BoolVar(&p.register, "register", false, "add the source's schema files to the registry if it lacks them")
	f.BoolVar(&p.ignoreEncryption, "ignore-encryption", false, "write clear text despite a schema's rule to encrypt")
	f.BoolVar(&p.repartition, "repartition", false, "ignore the partitions that --records names")
	connectionFlags(cmd)
	p.output = outputFlag(cmd, "text", "json")
	return cmd
}

// run writes the input to the topic that args name. Once that topic is known, it prints the count
// even after an error, because some records may have been written.
func (p *produceCommand) run(cmd *cobra.Command, args []string) error {
	if len(p.inputs)+len(p.records) > 1 {
		return usageError{errors.New("several inputs are given, expected one --input or one --records")}
	}
	if err := checkFormats(p.format, p.keyFormat); err != nil {
		return usageError{err}
	}
	c, file, name, err := loadForTopic(cmd, args, "sources")
	if err != nil {
		return err
	}
	to := destination{Stream: tail.OfTopic(name)}
	if file != "" {
		if to, err = sourceDestination(c, name); err != nil {
			return usageError{err}
		}
	}
	r, err := p.write(cmd, c, &to)
	if *p.output == "json" {
		return errors.Join(err, writeJSON(cmd.OutOrStdout(), r))
	}
	count := render.Count(r.Records, "record")
	if r.Written < r.Records {
		count = fmt.Sprintf("%d of %s", r.Written, count)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "wrote %s to %s\n", count, r.Topic)
	return err
}

// destination is the topic that weir produce writes, with the formats of its keys and values. table
// is true if the pipeline reads the topic as a table.
type destination struct {
	tail.Stream
	table bool
}

// sourceDestination resolves SOURCE, SOURCE/TOPIC or the topic of a source.
func sourceDestination(c *config.Config, name string) (to destination, err error) {
	sources := c.Graph.Sources
	source, topic := subscription.Split(name)
	i := slices.IndexFunc(sources, func(s topology.SourceNode) bool { return s.Name == source })
	if i < 0 {
		i, topic = slices.IndexFunc(sources, func(s topology.SourceNode) bool { return s.Reads(name) }), name
	}
	if i < 0 {
		return to, fmt.Errorf("%s is not a source, expected one of %s; to write to another topic, omit the pipeline file",
			name, strings.Join(sourceNames(c), ", "))
	}
	s := &sources[i]
	if s.File != nil {
		return to, fmt.Errorf("source %s has no topic; edit its file %s", s.Name, s.File.Path)
	}
	topic = cmp.Or(topic, s.Topic)
	if !s.Reads(topic) {
		return to, fmt.Errorf("%s names no topic of the source, expected %s/TOPIC with a topic that matches %s",
			name, s.Name, cmp.Or(s.TopicPattern, s.Topic))
	}
	to.Keys, to.Values = s.SchemaOptions()
	to.Keys.Topic, to.Keys.Key = topic, true
	to.Values.Topic, to.Values.Format = topic, c.Spec.Sources[i].Format
	to.table = s.Shape.Table
	return to, nil
}

// write reads, checks and writes the input. The report is valid with an error too.
func (p *produceCommand) write(cmd *cobra.Command, c *config.Config, to *destination) (r produced, err error) {
	r.Topic = to.Values.Topic
	// A topic in another Kafka cluster is named CLUSTER:TOPIC. bare is the name without that
	// prefix.
	c, bare := c.ClusterOf(r.Topic)
	to.Keys.Topic, to.Values.Topic = bare, bare
	topic, err := produce.Describe(cmd.Context(), sidecar.Connection(c), bare)
	if errors.Is(err, scan.ErrNoTopic) {
		return r, fmt.Errorf("%w; weir topics create FILE creates the topics of a pipeline", err)
	} else if err != nil {
		return r, err
	}
	encoder, err := p.encoder(cmd.Context(), c, to)
	if err != nil {
		return r, err
	}
	in, err := dev.Read(p.file(cmd, encoder, to.table), topic.Partitions)
	if err == nil {
		err = topic.Check(in, to.table)
	}
	if err != nil {
		return r, usageError{err}
	}
	writeWarnings(cmd.ErrOrStderr(), in.Warnings)
	// Signals are caught only from here on, because a read of standard input cannot be canceled.
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	r.Records = len(in.Records())
	r.Written, err = topic.Write(ctx, in)
	return r, err
}

// encoder returns the encoder for the keys and values of the topic. --format and --key-format
// override the formats of the source.
func (p *produceCommand) encoder(ctx context.Context, c *config.Config, to *destination) (*trialschema.Encoder, error) {
	client, err := c.SchemaRegistry.Client()
	if err != nil {
		return nil, err
	}
	t := trialschema.Topic{Keys: to.Keys, Values: to.Values, Registry: client, Register: p.register}
	t.Keys.Format, t.Values.Format = cmp.Or(p.keyFormat, t.Keys.Format), cmp.Or(p.format, t.Values.Format)
	t.Keys.IgnoresEncryption, t.Values.IgnoresEncryption = p.ignoreEncryption, p.ignoreEncryption

	e, err := trialschema.NewEncoder(ctx, t)
	if rule, ok := errors.AsType[*serde.EncryptionError](err); ok {
		return nil, usageError{fmt.Errorf("%w; if the values are already encrypted or need not be, "+
			"add --ignore-encryption", rule)}
	}
	if errors.Is(err, trialschema.ErrUnregistered) {
		return nil, usageError{fmt.Errorf("%w; --register adds it as the subject's latest version", err)}
	}
	return e, err
}

// file describes the input that --input or --records names, or standard input without them.
func (p *produceCommand) file(cmd *cobra.Command, e *trialschema.Encoder, table bool) dev.File {
	f := dev.File{
		Path: slices.Concat(p.inputs, p.records, []string{"-"})[0], Envelopes: len(p.records) > 0,
		JSON: e.TakesJSON(), Table: table, Encoder: e, ByKey: true, Repartition: p.repartition,
	}
	if f.Path == "-" {
		f.Path, f.Stream = "<stdin>", cmd.InOrStdin()
		if stdin, ok := f.Stream.(*os.File); ok && isTerminal(stdin) {
			fmt.Fprintln(cmd.ErrOrStderr(), "type one record on each line; Ctrl-D writes them all, and Ctrl-C writes none")
		}
	}
	return f
}
