package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/provision"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir topics create. Package provision chooses the topics and their settings.

func newTopics() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "topics",
		Short:   "Create the topics of a pipeline",
		Example: "  weir topics create job.sql",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newTopicsCreate())
	return cmd
}

// topicsCreate is the command line of weir topics create.
type topicsCreate struct {
	options provision.Options
	configs []string
	dryRun  bool
	output  *string
}

func newTopicsCreate() *cobra.Command {
	var t topicsCreate
	cmd := &cobra.Command{
		Use:   "create FILE",
		Short: "Create the missing topics of a pipeline",
		Long: `Creates the inputs, sinks, dead-letter topics and late topics that do not exist. Existing topics are never changed.
A topic that holds only tables, or whose sink upserts a table, gets cleanup.policy=compact. A SQL table with a
PRIMARY KEY counts as a table, even if a stream feeds it. A compacted output also gets three days as its
min.compaction.lag.ms, which is the time within which weir rollback can correct all its rows.
If the cluster refuses that default, the command warns and creates the topic without it.
The topic of a checkpoint store in Kafka gets eight partitions and its own settings; of --config, only
min.insync.replicas applies to it. The same holds for the job's ledger, which has one partition.
On a cluster of three or more brokers, each topic gets at least three replicas and min.insync.replicas=2.`,
		Example: `  weir topics create job.sql --dry-run
  weir topics create job.sql --partitions 12 --config retention.ms=-1`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: t.run,
	}
	fileFlag(cmd)
	f := cmd.Flags()
	settingFlags(f)
	f.BoolVar(&t.dryRun, "dry-run", false, "list the topics and create none")
	f.Int32Var(&t.options.Partitions, "partitions", 0,
		"partitions of each new topic (default: as many as the largest input)")
	f.Int16Var(&t.options.ReplicationFactor, "replication-factor", 0,
		"replicas of each new topic (default: 3, or that of the brokers if it is higher or they are fewer)")
	f.StringArrayVar(&t.configs, "config", nil, "setting of each new topic, KEY=VALUE; may be repeated")
	t.output = outputFlag(cmd, "text", "json")
	return cmd
}

// parse checks the flags and completes t.options.
func (t *topicsCreate) parse(cmd *cobra.Command) error {
	for flag, n := range map[string]int32{
		"partitions": t.options.Partitions, "replication-factor": int32(t.options.ReplicationFactor),
	} {
		if cmd.Flags().Changed(flag) && n < 1 {
			return usageError{fmt.Errorf("--%s %d is too few, expected at least 1", flag, n)}
		}
	}
	t.options.Config = map[string]string{}
	for _, setting := range t.configs {
		key, value, found := strings.Cut(setting, "=")
		if !found || key == "" {
			return usageError{
				fmt.Errorf("--config %s is not a topic setting, expected KEY=VALUE, such as retention.ms=86400000", setting),
			}
		}
		t.options.Config[key] = value
	}
	return nil
}

// run plans the job's topics, and creates the missing ones unless this is a dry run. It prints the
// list even if the creation fails, to show which topics exist.
func (t *topicsCreate) run(cmd *cobra.Command, args []string) error {
	if err := t.parse(cmd); err != nil {
		return err
	}
	c, _, err := loadNamed(cmd, args)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), c.Kafka.StartTimeout,
		errors.New("the brokers did not respond within kafka.start_timeout"))
	defer cancel()
	cluster, err := kafka.Open(ctx, sidecar.Connection(c))
	if err != nil {
		return err
	}
	defer cluster.Close()
	t.options.CheckpointTopic, _ = c.Checkpoint.Topic()
	if c.Checkpoint.Guarantee == "exactly_once" {
		t.options.Ledger = c.LedgerTopic()
	}
	t.options.Upserts = c.ScriptUpserts()
	topics, err := provision.Plan(ctx, cluster, c.Graph, t.options)
	if err != nil {
		return err
	}
	if !t.dryRun {
		err = provision.Create(ctx, cluster, topics, t.options)
	}
	for _, topic := range topics {
		for _, warning := range topic.Warnings {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}
	}
	return errors.Join(err, t.write(cmd.OutOrStdout(), topics))
}

// write prints the topics. A count of 0 stands for the brokers' default.
func (t *topicsCreate) write(w io.Writer, topics []provision.Topic) error {
	if *t.output == "json" {
		return writeJSON(w, map[string]any{"dry_run": t.dryRun, "topics": topics})
	}
	count := func(n int) string {
		if n == 0 {
			return "default"
		}
		return strconv.Itoa(n)
	}
	rows := [][]string{{"TOPIC", "ROLE", "PARTITIONS", "REPLICAS", "STATE"}}
	for _, topic := range topics {
		state := string(topic.State)
		for _, key := range slices.Sorted(maps.Keys(topic.Config)) {
			state += " " + key + "=" + topic.Config[key]
		}
		rows = append(rows, []string{
			topic.Name, topic.Role, count(int(topic.Partitions)), count(int(topic.ReplicationFactor)), state,
		})
	}
	return render.Table(w, rows)
}
