package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file is weir rebuild --dry-run.

const dryRunEnd = "\nThis is a dry run: nothing is changed."

// runDry replays the history in this process, and shows how many rows of each topic and table the
// rebuild would write, with examples.
func (c *rebuildCommand) runDry(ctx context.Context, r *upgrade.Rebuild) (any, error) {
	if err := c.findDifferences(ctx, r); err != nil {
		return r, c.withTableAdvice(r, err)
	}
	if err := render.Differences(c.text, r); err != nil {
		return r, err
	}
	doc, err := c.withTables(ctx, r)
	fmt.Fprintln(c.text, dryRunEnd)
	return doc, err
}

// findDifferences sets r.Differences, with the examples decoded.
func (c *rebuildCommand) findDifferences(ctx context.Context, r *upgrade.Rebuild) error {
	if err := r.Count(ctx, c.showProgress); err != nil {
		return err
	}
	for i := range r.Differences {
		if err := c.decodeExamples(ctx, &r.Differences[i]); err != nil {
			return fmt.Errorf("decoding the rows of topic %s: %w", r.Differences[i].Topic, err)
		}
	}
	return nil
}

// decodeExamples sets the texts Key, Before and After of each example in d, decoded as weir tail
// does. Former is the last record of the key in the topic, and Correction is the record that the
// rebuild would write. Before stays nil for a new row, and After for a deleted one.
func (c *rebuildCommand) decodeExamples(ctx context.Context, d *upgrade.Difference) error {
	if len(d.Examples) == 0 {
		return nil
	}
	catalog, closeCatalog, err := openSchemas(c.conf)
	if err != nil {
		return err
	}
	defer closeCatalog()

	stream := tail.OfSinks(&c.conf.Spec, c.conf.Graph)[c.conf.Graph.SinkOf(d.Topic).Name]
	keys, badKeys := tail.NewDecoder(ctx, catalog, stream.Keys)
	values, badValues := tail.NewDecoder(ctx, catalog, stream.Values)
	if err := errors.Join(badKeys, badValues); err != nil {
		return err
	}

	for i := range d.Examples {
		e := &d.Examples[i]
		former := cmp.Or(e.Former, new(scan.Record))
		both := []*scan.Record{former, e.Correction}
		if err := errors.Join(keys.Prepare(ctx, both), values.Prepare(ctx, both)); err != nil {
			return err
		}
		e.Key = exampleText(keys.Decode(e.Correction))
		if former.Value != nil {
			e.Before = new(exampleText(values.Decode(former)))
		}
		if e.Correction.Value != nil {
			e.After = new(exampleText(values.Decode(e.Correction)))
		}
	}
	return nil
}

// maxExample limits the bytes of a key or a row that a dry run shows.
const maxExample = 1000

// exampleText returns a decoded key or row, cut to maxExample bytes. It escapes what a terminal
// would interpret.
func exampleText(d tail.Datum) string {
	switch {
	case len(d.Bytes) > maxExample:
		return printable.Text(string(d.Bytes[:maxExample])) + "..."
	case d.Form == tail.JSON:
		return string(printable.JSON(d.Bytes))
	}
	return printable.Text(string(d.Bytes))
}
