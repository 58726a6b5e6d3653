package stored

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A rebuild may take the rows of some table sources from the job's checkpoint, instead of reading
// their topics again. This file cuts that part out of a checkpoint, and counts its rows.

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

// InFlightTo returns the number of in-flight changes of a source's table.
func (c Checkpoint) InFlightTo(source string) (records int64) {
	for _, file := range inFlightTo(c.InFlight, []string{source}) {
		for _, channel := range file.Channels {
			if len(channel.Into) > 0 {
				records += int64(channel.Records)
			}
		}
	}
	return records
}

// Counts describes the entries of a step.
type Counts struct {
	// Rows counts the rows of a table, and has a meaning only if the step stores one. Waiting
	// counts the buffered records.
	Rows, Waiting int64
}

// Count reads all entries of a stored step.
func (e Entries) Count(ctx context.Context, s *settings.Settings, step string) (n Counts, err error) {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return n, err
	}
	err = e.walkStep(ctx, step, scratch.Path("in"), func(entry statestore.Entry) error {
		if topology.IsTableRow(verb.Entry(entry)) {
			n.Rows++
		}
		waiting, err := topology.CountWaiting(verb.Entry(entry))
		n.Waiting += waiting
		return err
	})
	if err != nil {
		err = fmt.Errorf("reading the state of %s in %s: %w", step, e.State, err)
	}
	return n, errors.Join(err, scratch.Close())
}
