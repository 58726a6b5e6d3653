package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// An unaligned barrier overtakes the records that wait in channels and operators. These in-flight
// records belong to the checkpoint. This file writes them to the checkpoint store, one file for
// each subtask and one for each block of held rows, and reads them back at a restore.

// keepInFlight stores the in-flight records of a subtask for checkpoint n. It implements
// task.Options.Keep.
func (dep *Deployment) keepInFlight(
	ctx context.Context, n record.CheckpointID, subtask int, overtaken []task.Overtaken,
) (record.InFlight, error) {
	h, file, err := dep.encodeInFlight(subtask, overtaken)
	if err != nil {
		return h, err
	}
	what := fmt.Sprintf("the in-flight records of subtask %d at checkpoint %d", subtask, n)
	err = dep.env.Writes.Write(ctx, what, func(ctx context.Context) (err error) {
		h.Blob, err = dep.env.Catalog.Put(ctx, fmt.Sprintf("%s/in-flight-%d-%d", dep.deploy.Run, n, subtask), file)
		return err
	})
	return h, err
}

// encodeInFlight returns the description of a subtask's in-flight records, and the content of their
// file. The caller stores the file and sets the description's Blob. The file identifies sources and
// channels by number, and the description has their names.
func (dep *Deployment) encodeInFlight(subtask int, overtaken []task.Overtaken) (record.InFlight, []byte, error) {
	h := record.InFlight{Subtask: subtask, Format: exchange.FileFormat, Subtasks: dep.plan.Subtasks}
	for _, src := range dep.plan.Sources {
		h.Sources = append(h.Sources, src.Name)
	}
	var file []byte
	for _, o := range overtaken {
		c := record.Channel{
			From: o.From, To: o.To, Into: dep.plan.DestinationsOf(o.Targets, o.Records), Records: len(o.Records),
		}
		if o.Edge != task.NoEdge {
			c.Edge = dep.plan.Edges[o.Edge].Name
		}
		h.Format = max(h.Format, exchange.FormatOf(o.Records))
		var err error
		//nolint:gosec // a number of channels
		if file, err = exchange.AppendRecords(file, uint32(addChannel(&h, c)), o.Records); err != nil {
			return h, nil, err
		}
	}
	return h, file, nil
}

// addChannel counts the records of c in h.Channels, and returns the index of their entry. Records
// share an entry if they have the same edge, the same pair of subtasks, and the same receiving
// operators and topics (Into).
func addChannel(h *record.InFlight, c record.Channel) int {
	at := slices.IndexFunc(h.Channels, func(o record.Channel) bool {
		return o.Edge == c.Edge && o.From == c.From && o.To == c.To && slices.Equal(o.Into, c.Into)
	})
	if at < 0 {
		h.Channels = append(h.Channels, c)
		return len(h.Channels) - 1
	}
	h.Channels[at].Records += c.Records
	return at
}

// restoreInFlight reads the in-flight files of all subtasks of the checkpoint, and keeps the
// records that belong to the local subtasks. The resulting task.Replay is unrelated to the replay
// of a repair.
func (dep *Deployment) restoreInFlight(ctx context.Context) (*task.Replay, error) {
	replay := task.NewReplay(dep.plan, func(subtask int) bool { return dep.wakers[subtask] != nil })
	for _, h := range dep.deploy.InFlight {
		if h.Format < exchange.FileFormat || h.Format > exchange.WrittenFileFormat {
			return nil, fmt.Errorf("the in-flight records of subtask %d have format %d: %w",
				h.Subtask, h.Format, statestore.ErrFormat)
		}
		file, err := dep.env.Catalog.Content(ctx, h.Blob)
		if err != nil {
			return nil, err
		}
		// Records may spill to the local disk. A failure of that disk does not mean that the checkpoint
		// is corrupt.
		if err := dep.readInFlight(replay, &h, file); errors.As(err, new(*os.PathError)) {
			return nil, fmt.Errorf("keeping forwarded records in state.dir: %w", err)
		} else if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", statestore.ErrCorrupt, h.Blob.Name, err)
		}
	}
	return replay, nil
}

// readInFlight adds the records of one file to replay. An edit may have added or removed sources
// since the checkpoint, so it translates each record's source index to the present plan by name. A
// record with a negative index has no source, and stays as it is.
func (dep *Deployment) readInFlight(replay *task.Replay, h *record.InFlight, file []byte) error {
	sources := make([]int32, len(h.Sources))
	for i, name := range h.Sources {
		sources[i] = int32(plans.SourceIndex(dep.plan, name)) //nolint:gosec // there are few
	}
	return exchange.ReadRecords(file, func(number uint32, b *record.Batch) error {
		if int(number) >= len(h.Channels) {
			return fmt.Errorf("records of channel %d of %d", number, len(h.Channels))
		}
		var there []record.Record
		for _, rec := range b.Records {
			if rec.Source >= 0 {
				if int(rec.Source) >= len(sources) {
					return fmt.Errorf("a record of source %d of %d", rec.Source, len(sources))
				}
				rec.Source = sources[rec.Source]
				if rec.Source < 0 {
					continue // its source is gone, and stored.InFlight.Check has accepted the loss
				}
			}
			there = append(there, rec)
		}
		return replay.AddOrSpill(h, h.Channels[number], there, dep.env.Settings.State.Dir)
	})
}

// briefAlignment is how long a barrier waits before it overtakes records, if unaligned checkpoints
// are configured but an output needs settled ones; see alignment.
const briefAlignment = 50 * time.Millisecond

// alignment tells the subtasks when a barrier may overtake records.
//
// An output of net changes writes only at a settled checkpoint: one whose results reflect all input
// before it. A barrier that is unaligned from the start is never settled, even without any load. Each
// result would then wait for a second checkpoint, which pauses the sources in order to settle. A
// plan with such an output therefore aligns its barriers for a moment first. The same holds for a table
// that merges its changes by time, because an unaligned barrier leaves each of its rows in doubt.
func (dep *Deployment) alignment() task.Alignment {
	waits := func(o topology.Output) bool { return o.AwaitsSettled() || o.HoldsRows() || o.Whole }
	if dep.deploy.Alignment.Unaligned && slices.ContainsFunc(dep.plan.Outputs, waits) {
		return task.Alignment{Timeout: briefAlignment}
	}
	return dep.deploy.Alignment
}
