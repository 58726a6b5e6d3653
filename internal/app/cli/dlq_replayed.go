package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/internal/app/dlq"
	"github.com/weirstream/weir/internal/broker/scan"
)

// addReplays sets o.Replayed and o.Rebuilding. A redrive must also work on a host that lacks the
// checkpoint store.
func (d *dlqCommand) addReplays(ctx context.Context, o *dlq.Options, warnings io.Writer) {
	if err := d.readReplays(ctx, o); err != nil {
		fmt.Fprintf(warnings, "warning: cannot tell whether a rebuild or rollback has counted the records: %v\n", err)
	}
}

// readReplays reads the request first, because the job stores the replay before it removes that.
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
