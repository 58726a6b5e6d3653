package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
)

// This file is weir dlq redrive --sink. A sink that writes to PostgreSQL or MySQL may have a second
// table, the table of rejects. It receives the records that the database has refused to store in
// the sink's target table. The command tries to move those records to the target table.

// sinksWithRejects returns the names of the sinks that have a table of rejects. A database sink
// writes a Kafka topic and reads it back to fill its table, so Graph.ReadingBack includes all such
// sinks.
func sinksWithRejects(g *topology.Graph) (names []string) {
	for _, s := range g.ReadingBack() {
		if topology.DestinationOf(s).Table.HasRejects() {
			names = append(names, s.Name)
		}
	}
	return names
}

// checkSink checks the flags of a redrive with --sink.
func (d *dlqCommand) checkSink(cmd *cobra.Command) error {
	for _, name := range []string{"topic", "cause", "to", "again", "batch"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s applies only to dead letters; remove it or --sink", name)
		}
	}

	switch names := sinksWithRejects(d.conf.Graph); {
	case len(names) == 0:
		return errors.New("--sink needs a sink with postgres.rejects or mysql.rejects, and the pipeline has none")
	case !slices.Contains(names, d.sink):
		return fmt.Errorf("--sink %q is not a sink with postgres.rejects or mysql.rejects, expected %s",
			d.sink, strings.Join(names, ", "))
	}
	return nil
}

// redriveRejects runs a redrive with --sink.
func (d *dlqCommand) redriveRejects(ctx context.Context, cmd *cobra.Command, o dlq.Options) error {
	defer d.conf.CloseSchemas()
	if err := d.conf.LoadSchemas(ctx, slog.New(slog.DiscardHandler)); err != nil {
		return asUsage(err)
	}

	options := sqltable.RedriveOptions{DryRun: o.DryRun, Overwrite: slices.Contains(o.Accept, dlq.Overwrites)}
	var report sqltable.RedriveReport
	var err error
	d.countRedrive(ctx, cmd, o, func() redriveOutcome {
		report, err = sidecar.RedriveRejects(ctx, d.conf, d.sink, options)
		return redriveOutcome{
			cleared: report.Written + report.Superseded, isWhole: err == nil, waiting: report.Unverified + report.Refused,
		}
	})

	if *d.output == "json" {
		return errors.Join(rejectsOutcome(report, err), writePrintableJSON(d.out, report))
	}
	return errors.Join(rejectsOutcome(report, err), writeRejectsReport(d.out, report, o.DryRun))
}

// writeRejectsReport prints the counts of a redrive. A record is superseded if a newer record has
// its key. It is unverified, and was not written, if Weir cannot rule out that it would overwrite a
// newer row. It is refused if it still does not fit the target table.
func writeRejectsReport(out io.Writer, r sqltable.RedriveReport, dryRun bool) error {
	written := "written"
	if dryRun {
		written = "would be written"
	}

	_, err := fmt.Fprintf(out, "%d %s, %d superseded, %d unverified, %d refused\n",
		r.Written, written, r.Superseded, r.Unverified, r.Refused)
	return err
}

// rejectsOutcome returns the error that decides the exit status.
func rejectsOutcome(r sqltable.RedriveReport, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("%w; running the command again continues without repeating a record", err)
	case r.Unverified > 0:
		return refuse("the topic does not tell whether %s would replace or repeat a row; "+
			"add --accept %s to write anyway",
			render.Count(r.Unverified, "record"), dlq.Overwrites)
	case r.Refused > 0:
		return fmt.Errorf("the table still refuses %s, such as %s", render.Count(r.Refused, "record"), r.FirstRefusal)
	}
	return nil
}
