package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology"
)

// This file is weir dev, which runs a pipeline on files. It reads the flags and the input files,
// also for weir playground. dev_job.go runs the job, and dev_output.go prints the results.

// devFlags is the command line of weir dev. The flags are described in newDev and addShared.
type devFlags struct {
	file            string
	inputs, records []string
	schemas         []string
	topics          []string
	showSchema      string
	partitions      int32
	within, advance time.Duration
	// playground is true for weir playground. It needs no input, never reads the configured
	// registry, and partitions keys as weir produce does.
	playground bool
}

func newDev() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dev FILE --input SOURCE=PATH...",
		Short: "Try a pipeline on files, without Kafka",
		Long: `Checks a pipeline, runs it in memory until it has read its inputs, and prints its output.
The end of the input closes all windows. Warnings and the reason for each dead letter and late record go
to standard error, with file and line. A summary follows if records were late, dropped, unmatched or cut
by a limit.

--input reads one value per line. In a .tsv file, a key and a tab come first. JSON values may be
pretty-printed, and a .json file may hold an array of them. For a source with topic_pattern, write
SOURCE/TOPIC=PATH for each topic.

--records reads whole records, one JSON object each, and also the output of kcat -J:
  {"key":"k", "value":{"a":1}, "timestamp":"2026-01-31T00:00:00Z", "headers":{"h":"v"}, "partition":0}
Only value is required. A string stands for its content, and "value":null is a tombstone.

With a schema or a key_format, values are JSON and keys are text, in inputs and in results. A schema
comes from schema.file, from --schema, or from the configured registry, which is only read.

The PATH - is standard input. Files are UTF-8 or UTF-16.
The limits are 1GiB and 10 million lines per file, and 16MiB per record.`,
		Example: `  weir init job.sql
  weir dev job.sql --input views=views.jsonl`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	var o devFlags
	f := cmd.Flags()
	o.addShared(cmd)
	f.StringVar(&o.showSchema, "show-schema", "", "print the schema that a sink derives and exit, SINK or SINK.key")
	f.Var(duration.NewFlag(&o.within, time.Minute), "within", "how long the pipeline may take")
	f.Var(duration.NewFlag(&o.advance, 100*time.Millisecond), "advance",
		"how far the clock moves after the last record, to fire processing-time timers")
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			o.file = args[0]
		}
		return runDev(cmd, o, *output)
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// addShared adds the flags that weir dev and weir playground have in common.
func (f *devFlags) addShared(cmd *cobra.Command) {
	set := cmd.Flags()
	set.StringVarP(&f.file, "file", "f", "", "pipeline file, instead of the argument")
	set.StringArrayVar(&f.inputs, "input", nil, "file with the values of a source, SOURCE=PATH")
	set.StringArrayVar(&f.records, "records", nil, "file with whole records of a source, SOURCE=PATH")
	set.StringArrayVar(&f.schemas, "schema", nil, "schema file to use instead of the registry, NAME=PATH or NAME.key=PATH")
	set.StringSliceVar(&f.topics, "topics", nil, "topics that exist for the topic_pattern of a sink")
	set.Int32Var(&f.partitions, "partitions", 1, "partitions of each topic; results keep their order only for each key")
}

// runDev loads the pipeline and its schemas, and runs it. With --show-schema it only prints a
// schema. output is the value of --output.
func runDev(cmd *cobra.Command, flags devFlags, output string) error {
	local, err := flags.loadPipeline(programOf(cmd.Context()).Verbs)
	if err != nil {
		return usageError{err}
	}
	schemas, err := flags.startSchemas(cmd.Context(), local)
	if err != nil {
		return err
	}
	defer schemas.Close()
	if flags.showSchema != "" {
		return writeDerivedSchema(cmd.OutOrStdout(), schemas, flags.showSchema)
	}
	return flags.run(cmd, local, schemas, output)
}

// options reads the input files, writes the warnings about them and about the pipeline file, and
// returns the options of the run. It also checks --topics against the sinks.
func (f devFlags) options(cmd *cobra.Command, local *config.Local, schemas *trialschema.Schemas) (dev.Options, error) {
	inputs, err := f.readInputs(cmd, local.Config, schemas)
	if err == nil {
		err = local.Config.CheckFiles()
	}
	if err != nil {
		return dev.Options{}, usageError{err}
	}
	writeFileWarnings(cmd.ErrOrStderr(), local, inputs)
	g := local.Config.Graph
	if i := slices.IndexFunc(f.topics, func(topic string) bool { return g.SinkOf(topic) == nil }); i >= 0 {
		return dev.Options{}, usageError{
			fmt.Errorf("--topics %s: no sink may write this topic; check topic_pattern", f.topics[i]),
		}
	}
	if g.HasSinkPatterns() && f.topics == nil {
		writeWarning(cmd.ErrOrStderr(),
			"the topic_pattern of a sink matches only topics that exist; name them with --topics A,B")
	}
	outputs := g.Outputs(f.topics)
	return dev.Options{
		Inputs: inputs, Outputs: outputs, Partitions: f.partitions, Schemas: schemas, Advance: f.advance,
	}, nil
}

// run runs the pipeline on the input files, and writes the results.
func (f devFlags) run(cmd *cobra.Command, local *config.Local, schemas *trialschema.Schemas, output string) error {
	c := local.Config
	o, err := f.options(cmd, local, schemas)
	if err != nil {
		return err
	}
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	result, err := runOnFiles(ctx, c, o, f.within)
	if ctx.Err() != nil {
		return errInterrupted
	}
	if ended := new(dev.JobError); errors.As(err, &ended) {
		writeSummary(cmd.ErrOrStderr(), ended.Summary)
	}
	if err != nil {
		return err
	}
	for topic, records := range result.Records {
		o.Decode(ctx, topic, records)
	}
	err = writeResults(cmd.OutOrStdout(), c.Spec, o.Outputs, result.Records, output)
	writeDeadLetters(cmd.ErrOrStderr(), c.Spec, o, result.Records)
	writeWarnings(cmd.ErrOrStderr(), result.Warnings)
	writeSummary(cmd.ErrOrStderr(), result.Summary)
	if isTerminal(cmd.ErrOrStderr()) {
		cmd.PrintErr(devNote(c.Graph))
	}
	return err
}

// loadPipeline checks the flags, and loads the pipeline without the sections that a trial run must
// not use, such as cluster and kafka.tls; see config.Local.
func (f devFlags) loadPipeline(verbs *topology.Registry) (*config.Local, error) {
	if f.advance < 0 {
		return nil, fmt.Errorf("--advance is %v, expected a duration of at least 0s", duration.Format(f.advance))
	}
	if f.file == "" {
		return nil, errors.New("which pipeline file? see weir dev --help")
	}
	if f.partitions < 1 {
		return nil, fmt.Errorf("--partitions %d is too few, expected at least 1", f.partitions)
	}
	return config.LoadLocalWith(f.file, verbs)
}

// readInputs reads the input of each source topic. The path - stands for stdin. A topic without a
// file stays empty, unless its source has the option fill, by which the job writes initial rows to
// the topic before it reads it (Graph.Fills). It then gets those rows. Except in the playground, a
// datagen table without a file gets generated rows.
func (f devFlags) readInputs(
	cmd *cobra.Command, c *config.Config, schemas *trialschema.Schemas,
) (map[string]*dev.Input, error) {
	files, err := f.inputFiles(c, schemas)
	if err == nil && !f.playground {
		err = addGenerated(files, c, cmd.ErrOrStderr())
	}
	if err != nil {
		return nil, err
	}
	piped := slices.DeleteFunc(slices.Sorted(maps.Keys(files)),
		func(topic string) bool { return files[topic].Path != "-" })
	if len(piped) > 1 {
		return nil, fmt.Errorf("standard input can be read only once, and the topics %s have the path -; "+
			"use files for all but one",
			strings.Join(piped, " and "))
	}
	inputs, fills := map[string]*dev.Input{}, c.Graph.Fills()
	for _, topic := range c.Graph.Inputs(slices.Collect(maps.Keys(files))) {
		inputs[topic] = &dev.Input{}
		if file, given := files[topic]; given {
			if file.Path == "-" {
				file.Path, file.Stream = "<stdin>", cmd.InOrStdin()
			}
			inputs[topic], err = dev.Read(file, f.partitions)
		} else if rows := fills[topic]; rows != nil {
			inputs[topic], err = dev.ReadFill(cmd.Context(), rows, f.partitions)
		}
		if err != nil {
			return nil, err
		}
	}
	return inputs, nil
}

// inputFiles returns the file that --input or --records names for each topic.
func (f devFlags) inputFiles(c *config.Config, schemas *trialschema.Schemas) (map[string]dev.File, error) {
	sources, names := c.Spec.Sources, sourceNames(c)
	// Without an input file, weir dev has nothing to read unless the pipeline makes its own rows:
	// in a datagen table, or in a topic that the job fills itself. The playground generates
	// records.
	if len(f.inputs)+len(f.records) == 0 && !f.playground && len(datagenTables(c, time.Time{}))+len(c.Graph.Fills()) == 0 {
		return nil, fmt.Errorf("no input: give records to sources of the pipeline (%s), as in --input %s=FILE.jsonl",
			strings.Join(names, ", "), firstTopicSource(c).Name)
	}
	files := map[string]dev.File{}
	for n, argument := range slices.Concat(f.inputs, f.records) {
		flag, envelopes := "--input", n >= len(f.inputs)
		if envelopes {
			flag = "--records"
		}
		name, path, found := strings.Cut(argument, "=")
		name, topic := subscription.Split(name)
		i := slices.Index(names, name)
		if !found || i < 0 {
			return nil, fmt.Errorf("%s %s names no source of the pipeline, expected SOURCE=PATH with one of %s",
				flag, argument, strings.Join(names, ", "))
		}
		if file := c.Graph.Sources[i].File; file != nil {
			return nil, fmt.Errorf("%s %s: source %s reads %s and takes no input", flag, argument, name, file.Path)
		}
		topic = cmp.Or(topic, c.Graph.Sources[i].Topic)
		if !c.Graph.Sources[i].Reads(topic) {
			return nil, fmt.Errorf("%s %s names no topic of the source, expected %s/TOPIC=PATH with a topic that matches %s",
				flag, argument, name, cmp.Or(sources[i].TopicPattern, sources[i].Topic))
		}
		if other, taken := files[topic]; taken {
			return nil, fmt.Errorf("%s %s: topic %s already has the records of %s; put both into one file",
				flag, argument, topic, other.Path)
		}
		encoder := schemas.Encoder(name)
		files[topic] = dev.File{
			Path: path, JSON: sources[i].Format == "json" || encoder.TakesJSON(), Table: c.Graph.Sources[i].Shape.Table,
			Envelopes: envelopes, Encoder: encoder, ByKey: f.playground,
		}
	}
	// Only the files say which topics exist, so each topic_pattern must match one of them.
	for _, s := range c.Graph.Sources {
		if s.TopicPattern != "" && len(s.Matching(slices.Collect(maps.Keys(files)))) == 0 {
			return nil, fmt.Errorf("source %s has a topic pattern and needs a topic, as in --input %[1]s/TOPIC=PATH; "+
				"the file may be empty", s.Name)
		}
	}
	return files, nil
}

// firstTopicSource returns the first source without a file. Every valid pipeline has one.
func firstTopicSource(c *config.Config) *topology.SourceNode {
	return &c.Graph.Sources[slices.IndexFunc(c.Graph.Sources, func(s topology.SourceNode) bool { return s.File == nil })]
}

func sourceNames(c *config.Config) (names []string) {
	for _, s := range c.Spec.Sources {
		names = append(names, s.Name)
	}
	return names
}

// writeFileWarnings writes the warnings about the pipeline file and the input files.
func writeFileWarnings(w io.Writer, local *config.Local, inputs map[string]*dev.Input) {
	// members has, by source, the names of the top-level JSON members that occur in its input.
	members := map[string][]string{}
	var ofInputs []string
	for _, s := range local.Config.Graph.Sources {
		for _, topic := range slices.Sorted(maps.Keys(inputs)) {
			if s.Reads(topic) {
				members[s.Name] = append(members[s.Name], inputs[topic].Members()...)
				ofInputs = append(ofInputs, inputs[topic].Warnings...)
			}
		}
	}
	for _, f := range local.Warnings(members) {
		writeWarning(w, f.String())
	}
	writeWarnings(w, ofInputs)
}

var errInterrupted = errors.New("interrupted")

// interruptible returns a context that ends at SIGINT, SIGTERM or SIGHUP. SIGHUP is left alone if
// it is ignored, as under nohup.
func interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	signals := []os.Signal{syscall.SIGTERM, syscall.SIGINT}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return untilSignal(ctx, signals...)
}
