package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// A step may have stored records that still wait, for example for the watermark. If an edit removes
// or changes that step, they must not be lost. This file sends them on as in-flight records of the
// new attempt. Some belong to a former output: a topic that the new pipeline no longer writes. The
// attempt then opens that topic, which means that it adds the topic to its transactions and writes
// those records to it.

// forwarder turns the waiting records that have no place in the new state into in-flight records.
type forwarder struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	txns     *txsink.Transactions
	finder   formerFinder

	run         string
	plan        *topology.Plan
	entries     stored.Entries
	transitions []topology.Transition
	// cursors are the restored cursors of the sinks that deliver.
	cursors []record.Position
}

// forward stores the waiting records in files of in-flight records, and appends those files to
// inFlight. It also returns the former outputs to which some of the records go.
func (f forwarder) forward(
	ctx context.Context, inFlight []record.InFlight,
) ([]record.InFlight, FormerOutputs, error) {
	records := 0
	keep := func(h record.InFlight, file []byte) (err error) {
		name := fmt.Sprintf("%s/in-flight-forwarded-%d", f.run, len(inFlight))
		if h.Blob, err = f.catalog.Put(ctx, name, file); err != nil {
			return fmt.Errorf("storing the waiting records of changed steps: %w", err)
		}
		inFlight = append(inFlight, h)
		for _, c := range h.Channels {
			records += c.Records
		}
		return nil
	}

	// addFormerOutputs must precede Forward. It adds the former outputs to the plan, and marks the rows
	// that Forward is to discard or to compare with newer ones.
	former := f.plan.FormerRows(f.transitions)
	opened, err := f.addFormerOutputs(ctx, former)
	if err != nil {
		return nil, nil, f.worded(err)
	}
	if err := f.entries.Forward(ctx, f.settings, f.plan, f.transitions, keep); err != nil {
		return nil, nil, f.worded(err)
	}
	for _, rows := range former {
		// Replaced counts the rows that Forward has left out because of later upserts in the topic.
		f.warnOfUnwritten(rows, rows.Replaced, "it already has those rows, or newer ones for their keys")
	}
	if records > 0 {
		f.settings.Logger.Info("forwarding the waiting records of changed steps", "records", records)
	}
	return inFlight, opened, nil
}

func (f forwarder) worded(err error) error {
	return stored.InScript(f.settings, stored.EditOf(f.settings, f.entries.State), f.transitions, err)
}

// addFormerOutputs lets the attempt write the rows in list, or discards them with a warning.
func (f forwarder) addFormerOutputs(ctx context.Context, list []*topology.FormerRows) (FormerOutputs, error) {
	opened := FormerOutputs{}
	for _, rows := range list {
		if err := f.placeFormerRows(ctx, rows, opened); err != nil {
			return nil, wrapFormer(err, rows.Topic, rows.Step)
		}
	}
	f.plan.SetFormerOutputs(opened.Widths())
	return opened, nil
}

// placeFormerRows decides on the records that wait in one step for a removed topic. If there are
// none, or if formerFinder.find calls them obsolete, it marks rows as discarded and leaves the
// topic alone. Otherwise it opens the topic and adds it to opened. For an upsert topic it also sets
// rows.Later, so that a waiting row does not overwrite a newer one; see former_writers.go.
func (f forwarder) placeFormerRows(ctx context.Context, rows *topology.FormerRows, opened FormerOutputs) error {
	count, err := rows.Count(f.entries.Steps(ctx, f.settings))
	if err != nil || count == 0 {
		rows.Discard()
		return err
	}
	found, obsolete, err := f.finder.find(ctx, rows)
	if err != nil {
		return err
	}
	if obsolete != "" {
		rows.Discard()
		f.warnOfUnwritten(rows, count, obsolete)
		return nil
	}

	if opened[rows.Topic] == nil {
		if err := f.openFormerOutput(ctx, found); err != nil {
			return err
		}
		opened[rows.Topic] = found
	}
	if o := opened[rows.Topic]; o.isTable {
		rows.Later = func(oldest int64, visit func(*record.Record, int64) error) error {
			return o.visitLater(ctx, f.settings, oldest, visit)
		}
	}
	return f.warnOfUndelivered(ctx, rows.Topic, count)
}

// openFormerOutput adds the topic to the attempt's transactions. For an upsert topic it also notes
// the present end offsets in o.seen. The restore searches the records before those offsets for
// newer rows, and CheckOrder searches the later records before the commit; see former_writers.go.
func (f forwarder) openFormerOutput(ctx context.Context, o *formerOutput) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, f.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if err := f.txns.AddOutput(ctx, outputOf(o.was), o.was.ID); err != nil || !o.isTable {
		return err
	}
	o.seen, err = o.offsets(ctx, f.kafka, kafka.Latest)
	return err
}

func (f forwarder) warnOfUnwritten(rows *topology.FormerRows, count int, reason string) {
	if count > 0 {
		names := topology.ComparedNames(f.settings.Graph, f.transitions)
		f.status.Warn(fmt.Sprintf("the former output %s does not get %d of the records that waited in %s, because %s",
			rows.Topic, count, names.Step(rows.Step), reason))
	}
}

// warnOfUndelivered reports rows that stay in their topic, because its destination has left the
// pipeline too. Either a note in the checkpoint store or a restored cursor shows
// that the topic has had a destination.
func (f forwarder) warnOfUndelivered(ctx context.Context, topic string, count int) error {
	hadDestination, err := f.catalog.Notes(stored.DestinationNotes).Texts(ctx)
	inTopic := func(c record.Position) bool { return c.Topic == topic }
	if slices.Contains(hadDestination, topic) || slices.ContainsFunc(f.cursors, inTopic) {
		f.status.Warn(fmt.Sprintf("the former output %s gets its waiting records (%d), but its destination does not, "+
			"because the pipeline no longer has that destination", topic, count))
	}
	return err
}
