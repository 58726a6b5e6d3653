package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
)

// This file is weir playground, which runs a real job on an embedded broker. playground_job.go runs
// the job, playground_feed.go generates its input, and playground_results.go prints its output.

// maxRate limits the generated records per second and topic.
const maxRate = 10_000

// playgroundCommand holds the flags of weir playground. trial has those that it shares with weir
// dev.
type playgroundCommand struct {
	trial               devFlags
	rate                int
	port, webPort       uint16
	quiet, callServices bool
}

func newPlayground() *cobra.Command {
	p := playgroundCommand{trial: devFlags{playground: true}}
	cmd := &cobra.Command{
		Use:   "playground [FILE]",
		Short: "Run a pipeline on an embedded broker, with sample or generated records",
		Long: `Starts a broker on 127.0.0.1, creates the topics of a pipeline, and runs the job with its web page. A pipeline with
schemas also gets a registry. Results are printed as they are committed. Other Kafka clients can use the printed
address. Ctrl-C stops everything and deletes all data.

--input and --records read the same files as in weir dev. Without them, records are generated from the fields or
the schema of each source.

The brokers, the registry and the checkpoint store that the file or the environment names are never used.
Without a file, only an empty broker and an empty registry start.`,
		Example: `  weir init job.sql
  weir playground job.sql
  weir playground job.sql --input views=views.jsonl --port 19092`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: p.run,
	}
	p.trial.addShared(cmd)
	f := cmd.Flags()
	f.IntVar(&p.rate, "rate", 2, "generated records a second for each source without records; 0 if a file is given")
	f.Uint16Var(&p.port, "port", 0, "port of the broker (default: a free one)")
	f.Uint16Var(&p.webPort, "web-port", 0, "port of the web page and the HTTP API (default: a free one)")
	f.BoolVarP(&p.quiet, "quiet", "q", false, "do not print results")
	f.BoolVar(&p.callServices, "call-services", false,
		"let call and deliver send records to the services that the file names")
	return cmd
}

// run reads the pipeline, its schemas and the input files before it starts the broker and the job.
// Without a pipeline file it runs no job.
func (p *playgroundCommand) run(cmd *cobra.Command, args []string) (err error) {
	if len(args) == 0 && p.trial.file == "" {
		return p.runEmpty(cmd)
	}
	local, err := p.load(cmd, args)
	if err != nil {
		return usageError{err}
	}
	schemas, err := p.trial.startSchemas(cmd.Context(), local)
	if err != nil {
		return err
	}
	defer schemas.Close()
	o, err := p.trial.options(cmd, local, schemas)
	if err != nil {
		return err
	}
	return p.withBroker(cmd, func(ctx context.Context, b *embedded.Broker) error {
		return p.runJob(ctx, cmd, b, local, o)
	})
}

// load checks the flags and loads the pipeline file. Input files turn the generated records off,
// unless --rate is given. A pipeline that sends records to a service needs --call-services.
func (p *playgroundCommand) load(cmd *cobra.Command, args []string) (local *config.Local, err error) {
	switch {
	case p.rate < 0 || p.rate > maxRate:
		return nil, fmt.Errorf("--rate %d is out of range, expected 0 to %d", p.rate, maxRate)
	case p.trial.partitions > dev.MaxPartitions:
		return nil, fmt.Errorf("--partitions %d is too many, expected at most %d", p.trial.partitions, dev.MaxPartitions)
	case len(p.trial.inputs)+len(p.trial.records) > 0 && !cmd.Flags().Changed("rate"):
		p.rate = 0
	}
	if p.trial.file, err = namedFile(cmd, args); err != nil {
		return nil, err
	}
	if local, err = p.trial.loadPipeline(programOf(cmd.Context()).Verbs); err != nil {
		return nil, err
	}
	if keys := serviceKeys(local.Config.Graph); len(keys) > 0 && !p.callServices {
		return nil, fmt.Errorf("%s would send the playground's records to a real service; --call-services allows that",
			strings.Join(keys, " and "))
	}
	return local, nil
}

// serviceKeys returns the YAML paths, such as sinks.NAME.deliver, at which the pipeline sends
// records to an external service.
func serviceKeys(g *topology.Graph) (keys []string) {
	services := g.Services()
	for _, o := range g.Operators {
		if slices.ContainsFunc(services, func(s topology.Service) bool { return s.Call && s.Name == o.Name }) {
			keys = append(keys, "operators."+o.Name+"."+o.Verb)
		}
	}
	for _, s := range g.Delivering() {
		keys = append(keys, "sinks."+s.Name+".deliver")
	}
	return keys
}

// withBroker runs the broker for the duration of use, whose context ends at a signal.
func (p *playgroundCommand) withBroker(cmd *cobra.Command, use func(context.Context, *embedded.Broker) error) error {
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	// Without a handler, a closed standard output would end the process before it cleans up.
	_, restore := signal.NotifyContext(ctx, syscall.SIGPIPE)
	defer restore()
	b, err := embedded.StartAt(p.port)
	if err != nil {
		return fmt.Errorf("%w; choose another --port", err)
	}
	defer b.Close()
	return use(ctx, b)
}

const playgroundReady = "Ctrl-C stops the playground and deletes its data."

// runEmpty runs a broker and a registry without a job.
func (p *playgroundCommand) runEmpty(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Name != "port" {
			err = usageError{fmt.Errorf("--%s needs a pipeline file; see weir playground --help", f.Name)}
		}
	})
	if err != nil {
		return err
	}
	registry, err := embedded.StartRegistry()
	if err != nil {
		return err
	}
	defer registry.Close()
	return p.withBroker(cmd, func(ctx context.Context, b *embedded.Broker) error {
		fmt.Fprintf(cmd.ErrOrStderr(), "broker    %s\nregistry  %s\nNo pipeline file is given, so no job runs.\n%s\n",
			b.Brokers()[0], registry.URL(), playgroundReady)
		<-ctx.Done()
		return nil
	})
}

// runJob starts the job on the broker b, feeds it, and prints its results until the job or ctx
// ends.
func (p *playgroundCommand) runJob(
	ctx context.Context, cmd *cobra.Command, b *embedded.Broker, local *config.Local, o dev.Options,
) error {
	c := local.Config
	client, err := scan.Open(ctx, kafka.Options{
		Brokers: b.Brokers(), DialTimeout: scan.Patience, ControlTimeout: scan.Patience,
	})
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer client.Close()
	results := liveResults{client, c.Spec, o, cmd.OutOrStdout(), cmd.ErrOrStderr(), map[kafka.TopicPartition]int64{}}
	if p.quiet {
		results.options.Outputs = nil
	}
	feed := newFeed(c, o, p.rate, cmd.ErrOrStderr())
	job, err := startLiveJob(ctx, b, local, o, p.webPort)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	writeAddresses(cmd.ErrOrStderr(), c, b.Brokers()[0], job)
	err = job.follow(ctx, b, feed.next, results.show)
	if errors.As(err, new(*dev.JobError)) && len(feed.sources) > 0 {
		err = fmt.Errorf("%w\nweir: if the generated records do not suit the pipeline, "+
			"give your own with --input SOURCE=PATH", err)
	}
	return errors.Join(unlessStopped(ctx, err), job.close())
}

// unlessStopped returns err, or nil if the user has sent a signal or closed the standard output.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() == nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	return nil
}

// writeAddresses prints the addresses of the playground, and example commands that write to it and
// read from it. The commands name the playground's own copy of the pipeline file, because the
// original may have TLS and SASL settings that the embedded broker does not use.
func writeAddresses(w io.Writer, c *config.Config, broker string, job *liveJob) {
	flags := []string{"--brokers", broker}
	fmt.Fprintf(w, "web page  http://%s/\nbroker    %s\n", job.address, broker)
	for _, url := range c.SchemaRegistry.URL {
		fmt.Fprintf(w, "registry  %s\n", url)
		flags = append(flags, "--schema-registry", url)
	}
	file := []string{job.file}
	command := func(verb, name string) string {
		return commandLine(slices.Concat([]string{"weir", verb}, file, []string{name}, flags))
	}
	source := firstTopicSource(c).Name
	if firstTopicSource(c).TopicPattern != "" {
		source += "/TOPIC"
	}
	// If a source reads another Kafka cluster, the copy is invalid, because it lacks the section
	// kafka_clusters. The commands then name a topic and no file.
	if slices.ContainsFunc(c.Spec.Sources, func(s topology.SourceSpec) bool {
		return subscription.IsRemote(s.Topic + s.TopicPattern)
	}) {
		file, source = nil, cmp.Or(firstTopicSource(c).Topic, "TOPIC")
	}
	fmt.Fprintf(w, "log       %s\nwrite     %s\n", job.log.Name(), command("produce", source))
	if len(c.Graph.Sinks) > 0 {
		fmt.Fprintf(w, "read      %s\n", command("tail", cmp.Or(c.Graph.Sinks[0].Topic, "TOPIC")))
	}
	if slices.ContainsFunc(c.Spec.Sources, func(s topology.SourceSpec) bool { return s.Time.Given() }) {
		fmt.Fprintln(w, "Windows and joins wait until event time has passed; weir dev shows all results of a file at once.")
	}
	fmt.Fprintln(w, playgroundReady)
}
