package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/sidecar"
)

// The status of a job counts the records that wait for a redrive. This file tells the job what a
// redrive has taken out of that count.

// redriveOutcome is what one run has done to a queue.
type redriveOutcome struct {
	cleared int
	// isWhole is true if the run has seen every record of the queue, and has left only waiting.
	isWhole bool
	waiting int
}

// countRedrive calls redrive, and notes its outcome in the checkpoint store. It only warns if the
// store fails, because a redrive must also work on a host that lacks the store.
func (d *dlqCommand) countRedrive(
	ctx context.Context, cmd *cobra.Command, o dlq.Options, redrive func() redriveOutcome,
) {
	if o.DryRun || o.Again {
		redrive()
		return
	}

	queue := totals.Queue{Sink: d.sink}
	catalog, err := openCatalogFor(d.conf, true)
	var setAside int64
	if err == nil {
		defer catalog.Close()
		setAside, err = d.setAside(ctx, catalog, queue) // first, so that a later record counts as waiting
	}

	outcome := redrive()
	if err == nil {
		err = outcome.store(ctx, catalog.Notes(totals.Redrives), queue, setAside)
	}
	if err != nil && outcome.cleared > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: weir status still counts the redriven records: %v\n", err)
	}
}

// setAside returns the number of records that the job has put into a queue up to its last checkpoint.
func (d *dlqCommand) setAside(ctx context.Context, catalog *checkpoint.Catalog, queue totals.Queue) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	settings, err := sidecar.FromConfig(d.conf, programOf(ctx).Version, slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, err
	}
	last, err := sidecar.LastCommitted(ctx, settings, catalog)
	if errors.As(err, new(*sidecar.NothingCommittedError)) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return last.Totals.SetAside()[queue], nil
}

// store updates the note of a queue. A whole run replaces the number, which also corrects it for
// runs that were killed, and for records that have expired.
func (o redriveOutcome) store(ctx context.Context, notes totals.Notes, queue totals.Queue, setAside int64) error {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	before, err := queue.Cleared(ctx, notes)
	after := before + int64(o.cleared)
	if o.isWhole {
		after = setAside - int64(o.waiting)
	}
	if err != nil || after == before {
		return err
	}
	return queue.SetCleared(ctx, notes, after)
}
