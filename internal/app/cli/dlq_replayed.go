package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// replayedInput returns dlq.Options.Replayed. A redrive must also work on a host that lacks the
// checkpoint store.
func (d *dlqCommand) replayedInput(ctx context.Context, warnings io.Writer) []record.Position {
	ends, err := d.readReplayed(ctx)
	if err != nil {
		fmt.Fprintf(warnings, "warning: cannot tell whether a rebuild or rollback has counted the records: %v\n", err)
	}
	return ends
}

func (d *dlqCommand) readReplayed(ctx context.Context) ([]record.Position, error) {
	catalog, err := openCatalogFor(d.conf, false)
	if err != nil {
		return nil, err
	}
	defer catalog.Close()

	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	last, err := catalog.LastReplay(ctx)
	if err != nil || last == nil {
		return nil, err
	}
	return last.Positions, nil
}
