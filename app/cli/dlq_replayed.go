package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/internal/broker/scan"
)

// weir dlq redrive writes the records of dead letters back to the input topic. A rebuild, or a
// rollback to an earlier state, makes the job read old input again, which is called a replay. A
// replay may already have processed the record of a dead letter, so a redrive could count it twice.
// This file finds out which input was replayed.

// addReplays sets o.Replayed and o.Rebuilding from the checkpoint store. It only warns if that
// fails, because a redrive must also work on a host that lacks the store.
func (d *dlqCommand) addReplays(ctx context.Context, o *dlq.Options, warnings io.Writer) {
	if err := d.readReplays(ctx, o); err != nil {
		fmt.Fprintf(warnings, "warning: cannot tell whether a rebuild or rollback has counted the records: %v\n", err)
	}
}

// readReplays reads whether a rebuild is requested, and then how far the last replay has read. The
// order matters: the job stores the positions of a replay before it removes the request. In the
// other order, both reads could miss a rebuild that ends between them.
func (d *dlqCommand) readReplays(ctx context.Context, o *dlq.Options) error {
	catalog, err := openCatalogFor(d.conf, false)
	if err != nil {
		return err
	}
	defer catalog.Close()

	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	request, err := catalog.Rebuild(ctx)
	if err != nil {
		return err
	}
	o.Rebuilding = request != nil

	last, err := catalog.LastReplay(ctx)
	if err != nil || last == nil {
		return err
	}
	o.Replayed = last.Positions
	return nil
}
