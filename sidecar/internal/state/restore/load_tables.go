package restore

import (
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A rebuild usually starts without state. But it may take the rows of some tables from the job's
// last checkpoint instead of reading their topics again. This file restores only those tables.

// storedTables are the sources whose rows a replay takes from last, the job's last checkpoint.
type storedTables struct {
	sources []string
	last    *checkpoint.Manifest
	// catalog has the files of last. A replay beside the job (round.go) writes to another catalog.
	catalog *checkpoint.Catalog
}

// tables adds the stored rows and the input positions of the sources in t to the draft at. A draft
// is the restore point that the phases are building, and this one has no state yet. at.continuing
// has the settings with the graph that the job will run, which is adapted to the stored state.
func (l *loader) tables(ctx context.Context, at *draft, t storedTables) error {
	from, err := stored.Checkpoint{Manifest: t.last}.OnlyTables(t.sources)
	if err != nil {
		return err
	}
	// In-flight records are stored with their key group numbers, so the plan must use the
	// checkpoint's number of key groups.
	if len(from.InFlight) > 0 {
		at.Plan, err = topology.NewPlanWithWidths(
			at.continuing.Graph, at.Partitions, at.Widths, at.Plan.Subtasks, from.Groups)
		if err != nil {
			return &failure.PlanError{Cause: err}
		}
	}

	at.Transitions, err = stored.RebuildTransitions(at.continuing, from)
	if err != nil {
		return err
	}
	if err := stored.CheckLoss(at.continuing, from, at.Transitions); err != nil || l.isDryRun() {
		return err
	}

	at.entries, at.Edit = stored.CheckpointEntries(from, l.settings, t.catalog), stored.EditOf(l.settings, from)
	// An edit between topic and topic_pattern changes the name of a source in the plan. The stored
	// positions and records have the former name, so the plan must keep it.
	at.Plan.KeepSourceNames(from.Positions)
	inFlight := from.InFlightRecords(t.catalog, at.Transitions)
	// The first result lists input records to read again from Kafka, in place of in-flight records
	// that do not fit the plan. It is empty here, because only a stream can be read again in that way
	// (Blueprint.Rereadable), and all of these sources are tables.
	if _, err := inFlight.Check(ctx, l.settings, at.Plan); err != nil {
		return err
	}
	return l.writer.copyState(ctx, at, inFlight)
}
