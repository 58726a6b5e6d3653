package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/formats/tablerow"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A rebuild may take the rows of some table sources from the job's checkpoint, instead of reading
// their topics again. This file cuts that part out of a checkpoint, and reads its rows.

// OnlyTables returns the part of c that belongs to some sources: their rows, their positions, and
// the changes that were read before those positions but are still in flight to the rows.
func (c Checkpoint) OnlyTables(sources []string) (Checkpoint, error) {
	before, err := topology.ParseBlueprint(c.Blueprint())
	if err != nil {
		return c, fmt.Errorf("%s: %w", c, err)
	}

	// States keeps the handles of all steps, because the small changes of several stores share the
	// files of one statestore.Journal.
	part := *c.Manifest
	part.Plan = topology.OnlyTables(before, sources).Text()
	part.Positions = slices.DeleteFunc(slices.Clone(c.Positions), func(p record.Position) bool {
		return !slices.Contains(sources, subscription.SourceOf(p.Source))
	})
	part.InFlight = inFlightTo(c.InFlight, sources)
	return Checkpoint{Manifest: &part}, nil
}

// inFlightTo returns the files with records for the steps of the sources, without other destinations.
func inFlightTo(files []record.InFlight, sources []string) (needed []record.InFlight) {
	isOther := func(destination string) bool { return !topology.IsStepOfSources(destination, sources) }
	for _, file := range files {
		file.Channels = slices.Clone(file.Channels)
		destinations := 0
		for i := range file.Channels {
			channel := &file.Channels[i]
			channel.Into = slices.DeleteFunc(slices.Clone(channel.Into), isOther)
			destinations += len(channel.Into)
		}
		if destinations > 0 {
			needed = append(needed, file)
		}
	}
	return needed
}

// TableStep returns the step that has the rows of a source in from. It returns nil if there is
// none, or if the plan is unreadable, which a restore reports.
func TableStep(from State, source string) *topology.OperatorBlueprint {
	plan, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil
	}
	return plan.Operator(source + stepname.Rows)
}

// rowReader is the verb.State of the step that stores the rows of a table.
type rowReader interface {
	ReadRows(visit func(tablerow.Row) error) func(verb.Entry) error
}

// ReadTable visits the rows of a table source, in no particular order. It also visits the changes
// that wait or are in flight. The key of a row is valid only during the call.
func (e Entries) ReadTable(
	ctx context.Context, s *settings.Settings, source string, visit func(tablerow.Row) error,
) error {
	step := TableStep(e.State, source)
	if step == nil {
		return fmt.Errorf("%s has no table %s", e.State, source)
	}
	state, err := s.Graph.StoredState(step)
	if err != nil {
		return fmt.Errorf("%s: %w", e.State, err)
	}
	read := state.(rowReader).ReadRows(visit)
	err = e.readStep(ctx, s, step.Name, func(entry verb.Entry) error { return redact.Wrap(read(entry)) })
	if err != nil {
		return err
	}

	for _, file := range inFlightTo(e.overtaken.Files, []string{source}) {
		var visitErr error
		err := e.overtaken.read(ctx, &file, func(channel int, r *record.Record) {
			if visitErr == nil && len(file.Channels[channel].Into) > 0 {
				visitErr = visit(tablerow.Row{Key: r.Key, Unsettled: true})
			}
		})
		if err := cmp.Or(err, visitErr); err != nil {
			return err
		}
	}
	return nil
}

// CountWaiting returns the number of buffered records of a stored step. It reads all its entries.
func (e Entries) CountWaiting(ctx context.Context, s *settings.Settings, step string) (records int64, _ error) {
	err := e.readStep(ctx, s, step, func(entry verb.Entry) error {
		waiting, err := topology.CountWaiting(entry)
		records += waiting
		return err
	})
	return records, err
}

// ReadDelayed visits the key and the time of each record that a stored step holds for the wall clock.
func (e Entries) ReadDelayed(
	ctx context.Context, s *settings.Settings, step string, visit func(key []byte, until int64),
) error {
	return e.readStep(ctx, s, step, func(entry verb.Entry) error { return topology.VisitDelayed(entry, visit) })
}

// readStep visits all entries of a stored step, which it restores in a scratch directory.
func (e Entries) readStep(ctx context.Context, s *settings.Settings, step string, visit func(verb.Entry) error) error {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	err = e.walkStep(ctx, step, scratch.Path("in"), func(entry statestore.Entry) error { return visit(verb.Entry(entry)) })
	if err != nil {
		err = fmt.Errorf("reading the state of %s in %s: %w", step, e.State, err)
	}
	return errors.Join(err, scratch.Close())
}
