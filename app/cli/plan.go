package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
)

// This file is weir plan. plan_against.go and plan_file.go have its flag --against, and the other
// plan_*.go files build sections of its output.
//
// The text output ends with up to three promises about the results, such as that they do not depend
// on timing. An exception is a part of the pipeline for which a promise does not hold.

// partitionsOf asks the cluster for the partition counts of topics.
type partitionsOf func(ctx context.Context, c *config.Config, topics []string) (topology.Partitions, error)

func newPlan(ask partitionsOf) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan FILE",
		Short: "Show the layout of a job, or what an edit does to its state",
		Long: `On a terminal, the plan of a SQL job begins with each query: what it stores, for how long, and when it writes.
--output queries prints only that part, and needs no brokers.

The rest is the physical plan: the chains that each subtask runs, how records move between subtasks, and who reads
and writes which partitions. The partition counts come from the brokers, unless --partitions gives them all.
It then shows the columns, the key and the order of each stream, and what the optimizer's rules did.
For a pipeline with event time or tables it also lists the exceptions: the parts whose results can depend on timing.

With --against it shows instead what becomes of each operator and its state when the job resumes from a savepoint, or from its last
committed checkpoint: kept, migrated, new, dropped or incompatible. The exit status is 3 if a start would be refused: because state would be
lost, or because a source or topic has another name.

--against OLD_FILE compares with the checkpoint that a job of that file would have. It needs neither brokers nor the
checkpoint store, and lists what it has to assume.`,
		Example: `  weir init job.sql
  weir plan job.sql --partitions page-views=8,page-view-counts=4,page-views-dead=1 --output mermaid
  weir plan job.sql --against savepoint:before-the-change`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	given := cmd.Flags().StringSlice("partitions", nil, "partition counts, TOPIC=COUNT, instead of asking the brokers")
	against := cmd.Flags().String("against", "",
		"compare with checkpoint, the last one committed, savepoint:NAME, or an older pipeline file")
	cmd.Flags().Bool("steps", false, "with --against and SQL, list every step instead of the views that change")
	var accepted consentFlags
	accepted.addFlags(cmd.Flags())
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// Flags such as --drop-state apply only to a comparison with a real checkpoint or
		// savepoint.
		if accepted.isGiven() && (*against == "" || namesFile(*against)) {
			return usageError{errors.New("a flag such as --drop-state needs --against checkpoint or savepoint:NAME")}
		}
		if namesFile(*against) {
			return planAgainstFile(cmd, args, *against, *output)
		}
		// An empty --against gets a warning instead of an error, because users' scripts may pass one.
		if *against == "" && cmd.Flags().Changed("against") {
			cmd.PrintErrln("warning: --against is empty, so nothing is compared; give checkpoint, savepoint:NAME or a file")
		}
		c, file, err := loadNamed(cmd, args)
		if err != nil {
			return err
		}
		if err := loadSchemas(cmd.Context(), c); err != nil {
			return err
		}
		if *against != "" {
			return planAgainst(cmd, c, &accepted, file, *against, *output)
		}
		partitions, err := parsePartitions(*given)
		if err != nil {
			return err
		}
		if *output == "queries" {
			assumeOnePartition(c, partitions)
		} else if err := complete(cmd.Context(), c, partitions, ask); err != nil {
			return err
		}
		plan, err := topology.NewPlan(c.Graph, partitions, plannedSubtasks(c, partitions))
		if err != nil {
			return err
		}
		return writePlan(cmd.OutOrStdout(), plan.Describe(), c, *output)
	}
	output = outputFlag(cmd, "text", "mermaid", "json", "queries")
	return cmd
}

// plannedSubtasks returns the number of subtasks that the job would have on this machine, outside a
// container. Unless parallelism is set, that is the number of cores, lowered to fit memory.limit
// and the partition counts.
func plannedSubtasks(c *config.Config, partitions topology.Partitions) int {
	if c.Parallelism > 0 {
		return c.JobSubtasks()
	}
	return min(c.Within(c.Memory.Limit).Subtasks(), config.UsefulSubtasks(partitions))
}

// writePlan prints the plan d in the form that output, the value of --output, names. The text form
// begins with the summary of the queries only on a terminal.
func writePlan(w io.Writer, d topology.Description, c *config.Config, output string) error {
	e, exceptions, tables := c.Graph.Explain(), plannedExceptions(c), plannedTables(c.Graph)
	others, net := plannedDestinations(c.Graph), plannedNetExceptions(c)
	transient := plannedTransientRows(c)
	switch output {
	case "json":
		return writeJSON(w, struct {
			topology.Description
			topology.Explanation
			Exceptions   []topology.Exception `json:"exceptions,omitzero"`
			Net          []topology.Exception `json:"net_exceptions,omitempty"`
			Transient    []topology.Exception `json:"transient_rows,omitempty"`
			Postgres     []plannedTable       `json:"postgres,omitempty"`
			MySQL        []plannedTable       `json:"mysql,omitempty"`
			Destinations []plannedDestination `json:"destinations,omitempty"`
			FileTables   []plannedFileTable   `json:"file_tables,omitempty"`
		}{
			d, e, exceptions, net, transient, tablesIn("postgres", tables), tablesIn("mysql", tables),
			others, plannedFileTables(c.Graph),
		})
	case "mermaid":
		_, err := io.WriteString(w, shownPlan(d).Mermaid()+tablesMermaid(d, tables)+destinationsMermaid(d, others))
		return err
	case "queries":
		if c.Spec.Names == nil {
			return usageError{errors.New("--output queries needs a SQL script; use --output text")}
		}
		_, err := io.WriteString(w, queriesText(d, c))
		return err
	}
	var queries string
	if isTerminal(w) {
		queries = queriesText(d, c)
	}
	connectors := fileTablesText(plannedFileTables(c.Graph)) + tablesText(tables) + destinationsText(others)
	promises := exceptionsText(exceptions) + netText(net) + transientText(transient)
	_, err := io.WriteString(w, queries+shownPlan(d).Text()+connectors+"\n"+e.Text()+promises)
	return err
}

// shownPlan returns a copy of d for people, with short durations.
func shownPlan(d topology.Description) topology.Description {
	d.Chains = slices.Clone(d.Chains)
	for i := range d.Chains {
		steps := slices.Clone(d.Chains[i].Steps)
		for j := range steps {
			steps[j].Does = duration.Shorten(steps[j].Does)
		}
		d.Chains[i].Steps = steps
	}
	return d
}

// exceptionsText returns the promise that results do not depend on timing. A nil list means that
// the pipeline makes no such promise, because it has no event time, tables or lookups. An empty
// list means that the promise holds without exceptions.
func exceptionsText(list []topology.Exception) string {
	if list == nil {
		return ""
	}
	const promise = "\nThe same input gives the same results for each key, whatever the timing"
	if len(list) == 0 {
		return promise + ". The pipeline has no exceptions.\n"
	}
	return promiseText(promise, list)
}

// netText returns the promise about sinks with net changes, followed by its exceptions. list is nil,
// and the text empty, for a pipeline whose sinks write every update.
func netText(list []topology.Exception) string {
	if list == nil {
		return ""
	}
	return promiseText("\nEach transaction moves a sink with net changes from one correct answer to the next", list)
}

// transientText returns the promise that sinks write no transient rows, followed by its exceptions.
// A transient row is one that was not true for any prefix of the input. The text is empty unless a
// sink can write such rows.
func transientText(list []topology.Exception) string {
	if list == nil {
		return ""
	}
	return promiseText("\nSinks write only rows that were true for some prefix of each input partition", list)
}

func promiseText(promise string, list []topology.Exception) string {
	var b strings.Builder
	b.WriteString(promise + ", with these exceptions:\n")
	for _, e := range list {
		fmt.Fprintf(&b, "  %s: %s\n", e.Path, e.Text)
	}
	return b.String()
}

// parsePartitions parses the values of --partitions.
func parsePartitions(given []string) (topology.Partitions, error) {
	partitions := topology.Partitions{}
	for _, g := range given {
		topic, count, _ := strings.Cut(g, "=")
		n, err := strconv.Atoi(count)
		if err != nil || n < 1 || topic == "" {
			return nil, usageError{fmt.Errorf("--partitions %s is no count, expected TOPIC=COUNT", g)}
		}
		partitions[topic] = n
	}
	return partitions, nil
}

// plannedInputs returns the input topics of the job. It asks the brokers which topics match the
// topic_pattern of a source, unless each pattern already matches a topic of --partitions.
func plannedInputs(ctx context.Context, c *config.Config, given topology.Partitions) ([]string, error) {
	unmatched := func(s topology.SourceNode) bool { return s.TopicPattern != "" && len(s.Matching(given.Topics())) == 0 }
	if !slices.ContainsFunc(c.Graph.Sources, unmatched) {
		return c.Graph.Inputs(given.Topics()), nil
	}
	inputs, err := sidecar.InputTopics(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("the topics of a pattern are unknown, give them with --partitions TOPIC=COUNT: %w", err)
	}
	return inputs, nil
}

// assumeOnePartition fills in the counts that are not given, for an output that does not depend on them.
func assumeOnePartition(c *config.Config, partitions topology.Partitions) {
	_, outputs := c.Graph.Topics()
	for _, topic := range slices.Concat(c.Graph.Inputs(partitions.Topics()), outputs) {
		partitions[topic] = max(partitions[topic], 1)
	}
	for topic := range c.Graph.Fills() { // the topics that the job creates and fills itself
		partitions[topic] = max(partitions[topic], 1)
	}
}

// complete adds to partitions the counts of the job's topics that --partitions does not give. It
// gets them from ask. A topic that the job creates and fills itself counts as one partition by
// default.
func complete(ctx context.Context, c *config.Config, partitions topology.Partitions, ask partitionsOf) error {
	inputs, err := plannedInputs(ctx, c, partitions)
	if err != nil {
		return err
	}
	for topic := range c.Graph.Fills() { // the job creates it
		partitions[topic] = max(partitions[topic], 1)
	}
	_, outputs := c.Graph.Topics()
	var missing []string
	for _, t := range append(inputs, outputs...) {
		if partitions[t] == 0 && !slices.Contains(missing, t) {
			missing = append(missing, t)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	hint := "give them with --partitions " + strings.Join(missing, "=COUNT,") + "=COUNT"
	known, err := ask(ctx, c, missing)
	if err != nil {
		return fmt.Errorf("the brokers did not tell the partition counts, %s: %w", hint, err)
	}
	for topic, n := range known {
		partitions[topic] = n
	}
	return nil
}
