package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/internal/report/verified"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/topology"
)

// The corrections of a rebuild reach a database through its topic. They do not restore a row that
// somebody has deleted or changed in the table, because that row is right in the topic. So the
// command ends by comparing the tables with their topics, and repairs them itself.

const tablesOnlyFlag = "--tables-only"

// tablePatience is how long a comparison waits for a table that is behind its topic.
const tablePatience = 30 * time.Second

var errNoTables = usageError{errors.New(tablesOnlyFlag + ": no sink of this pipeline writes a database table")}

// rebuildReport is the document of weir rebuild --output json.
type rebuildReport struct {
	*upgrade.Rebuild
	Tables []verification.Output `json:"tables,omitempty"`
}

// withTables repairs the tables at the end of the rebuild r, or only compares them in a dry run. It
// leaves a table alone unless all its rows are computed again. A changed pipeline may not fit its
// tables before the roll, so a dry run and --request-only then compare none.
func (c *rebuildCommand) withTables(ctx context.Context, r *upgrade.Rebuild) (any, error) {
	var repaired []verification.Output
	for _, topic := range r.Corrected {
		if topic.Left == 0 {
			repaired = append(repaired, verification.Output{Kind: verification.Topic, Name: topic.Topic})
		}
	}
	isIncluded := func(topic string) bool {
		corrects := func(t upgrade.Corrected) bool { return t.Topic == topic }
		return c.recomputes(r, topic) && (r.Unchanged || slices.ContainsFunc(r.Corrected, corrects))
	}

	tables, err := c.repairTables(ctx, isIncluded, repaired)
	isLeftOut := func(s *topology.SinkNode) bool { return upsertsRows(s) && !isIncluded(s.Topic) }
	if slices.ContainsFunc(tablecheck.Sinks(c.conf.Graph), isLeftOut) {
		fmt.Fprintf(c.text, "\nNot every database table was compared with its topic. Once the job runs this pipeline, "+
			"weir verify %s does that.\n", tablesOnlyFlag)
	}
	return rebuildReport{r, tables}, err
}

// recomputes reports whether the rebuild r may change any row of a topic. A horizon or --since
// protects the earlier rows, and a row of a table does not tell its time.
func (c *rebuildCommand) recomputes(r *upgrade.Rebuild, topic string) bool {
	return c.options.Since.IsZero() && slices.ContainsFunc(r.Decisions, func(d upgrade.Decision) bool {
		return d.Topic == topic && (d.Treatment == checkpoint.Complete || d.Treatment == checkpoint.Lossy)
	})
}

func upsertsRows(s *topology.SinkNode) bool { return topology.DestinationOf(s).Table.Upserts() }

// runOnTables is weir rebuild --tables-only.
func (c *rebuildCommand) runOnTables(ctx context.Context) (any, error) {
	others := []string{"from", "since", "also", "stored-rows", "reload", "in-job", "cancel", "request-only"}
	for _, flag := range others {
		if c.cmd.Flags().Changed(flag) || len(c.roll) > 0 {
			return nil, usageError{fmt.Errorf("%s needs no replay and no roll, so it takes no --%s or command",
				tablesOnlyFlag, flag)}
		}
	}
	if len(tablecheck.Sinks(c.conf.Graph)) == 0 {
		return nil, errNoTables
	}
	r := &upgrade.Rebuild{Job: c.conf.Job}
	if !c.dryRun {
		if err := c.confirm(ctx, r, "Overwrite the rows that differ from their topics?"); err != nil {
			return nil, err
		}
	}

	sidecar.LimitMemory(c.job.Settings.Memory)
	tables, err := c.repairTables(ctx, func(string) bool { return true }, nil)
	if c.dryRun {
		fmt.Fprintln(c.text, dryRunEnd)
	}
	// The tables are all that this command is for.
	for _, t := range tables {
		switch {
		case err != nil:
		case len(t.Unchecked) > 0:
			err = &upgrade.RefusedError{Reason: "not all rows of " + t.Label() + " were compared"}
		case !c.dryRun && t.Doubted()+t.Merged > 0:
			err = &upgrade.RefusedError{Reason: "no repair can correct some rows of " + t.Label()}
		}
	}
	return map[string]any{"job": r.Job, "tables": tables}, err
}

// repairTables repairs the upserted tables whose topics are included, and shows the result. It
// then takes them, and the outputs in repaired, off the differences in the status.
func (c *rebuildCommand) repairTables(
	ctx context.Context, isIncluded func(topic string) bool, repaired []verification.Output,
) ([]verification.Output, error) {
	c.noteStatements()
	isRepaired := func(s *topology.SinkNode) bool { return upsertsRows(s) && isIncluded(s.Topic) }
	tables, err := c.compareTables(ctx, isRepaired, tablecheck.Options{Patience: tablePatience, Repair: !c.dryRun})
	if err != nil {
		return nil, err
	}
	report := verification.Report{Outputs: tables}
	report.Conclude()
	if c.dryRun {
		return tables, render.Comparisons(c.text, tables)
	}

	var left []string
	for _, t := range tables {
		r := t.Repair
		if r == nil {
			continue
		}
		if r.Refused > 0 && c.failsAtRefusal(t.Topic) {
			left = append(left, fmt.Sprintf("refused %d rows of %s", r.Refused, t.Label()))
		}
		if r.Altered > 0 && !c.requestOnly {
			left = append(left, fmt.Sprintf("changed %d repaired rows of %s again", r.Altered, t.Label()))
		}
		if r.Refused+r.Altered+t.Doubted()+t.Merged == 0 {
			repaired = append(repaired, t)
		}
	}
	c.storeOutcomes(ctx, func(earlier []verification.Outcome) []verification.Outcome {
		return verification.Repaired(earlier, repaired)
	})

	if err := render.RepairedTables(c.text, tables); err != nil || len(left) == 0 {
		return tables, err
	}
	return tables, &upgrade.RefusedError{Reason: "the database has " + strings.Join(left, " and ") +
		"; fix the cause, and run the command with " + tablesOnlyFlag}
}

// failsAtRefusal reports whether the command fails if the table of a topic refuses a row. Refusals
// are routine for a sink with a table of rejects. And after --request-only, a failure would stop the
// deployment although the request is stored.
func (c *rebuildCommand) failsAtRefusal(topic string) bool {
	hasRejects := func(s *topology.SinkNode) bool {
		return s.Topic == topic && topology.DestinationOf(s).Table.HasRejects()
	}
	return c.tablesOnly || !c.requestOnly && !slices.ContainsFunc(tablecheck.Sinks(c.conf.Graph), hasRejects)
}

// compareTables compares the tables of the included sinks. It completes the options.
func (c *rebuildCommand) compareTables(
	ctx context.Context, isIncluded func(*topology.SinkNode) bool, o tablecheck.Options,
) ([]verification.Output, error) {
	conf := c.conf
	included := func() []*topology.SinkNode {
		isLeftOut := func(s *topology.SinkNode) bool { return !isIncluded(s) }
		return slices.DeleteFunc(o.Sinks(conf.Graph), isLeftOut)
	}
	// The graph in c.conf cannot decode records, because loadSchemas has closed its schema lookups.
	if len(included()) > 0 && conf.Graph.UsesSchemas() {
		var err error
		if conf, err = load(c.cmd, c.file); err != nil {
			return nil, err
		}
		defer conf.CloseSchemas()
		if err := conf.LoadSchemas(ctx, slog.New(slog.DiscardHandler)); err != nil {
			return nil, err
		}
	}

	o.Kafka, o.Dir, o.Progress = c.job.Settings.Kafka, c.job.Settings.State.Dir, c.showProgress
	return tablecheck.Compare(ctx, included(), o)
}

// storeOutcomes changes the outcomes of weir verify that the job's status shows. A user who may only
// read the checkpoint store can still verify, so a failure is only noted.
func (c *rebuildCommand) storeOutcomes(
	ctx context.Context, change func([]verification.Outcome) []verification.Outcome,
) {
	catalog, err := openCatalogFor(c.conf, true)
	if err == nil {
		defer catalog.Close()
		err = verified.Update(ctx, catalog.Notes(verified.NoteKind), change)
	}
	if err != nil {
		c.showProgress("the job's status will not show this outcome: " + err.Error())
	}
}
