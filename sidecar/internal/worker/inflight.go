package worker

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// keepInFlight stores what the barrier of checkpoint n has overtaken in a subtask.
func (dep *Deployment) keepInFlight(ctx context.Context, subtask int, n record.CheckpointID, overtaken []task.Overtaken) (record.InFlight, error) {
	h := record.InFlight{Subtask: subtask, Format: exchange.FileFormat, Subtasks: dep.plan.Subtasks}
	for _, src := range dep.plan.Sources {
		h.Sources = append(h.Sources, src.Name)
	}
	var file []byte
	for _, o := range overtaken {
		c := record.Channel{From: o.From, To: o.To, Into: dep.plan.Destinations(o.Targets), Records: len(o.Records)}
		if o.Edge != task.NoEdge {
			c.Edge = dep.plan.Edges[o.Edge].Name
		}
		var err error
		if file, err = exchange.AppendRecords(file, uint32(addChannel(&h, c)), o.Records); err != nil { //nolint:gosec // a number of channels
			return h, err
		}
	}
	what := fmt.Sprintf("the in-flight records of subtask %d at checkpoint %d", subtask, n)
	err := dep.env.Writes.Write(ctx, what, func(ctx context.Context) (err error) {
		h.Blob, err = dep.env.Catalog.Put(ctx, fmt.Sprintf("%s/in-flight-%d-%d", dep.deploy.Run, n, subtask), file)
		return err
	})
	return h, err
}

// addChannel adds the records of c to its channel in h, and returns the number of that.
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

// replaying gathers what was in flight for the subtasks of this instance. What a subtask had received comes before what others still had
// for it, so there are two lists.
type replaying struct {
	deployment *Deployment
	// own and others are by subtask.
	own, others map[int][]task.Restored
}

// restoreInFlight reads what was in flight at the checkpoint, and returns the part of each subtask of this instance.
func (dep *Deployment) restoreInFlight(ctx context.Context) (map[int][]task.Restored, error) {
	r := &replaying{dep, map[int][]task.Restored{}, map[int][]task.Restored{}}
	for _, h := range dep.deploy.InFlight {
		if h.Format != exchange.FileFormat {
			return nil, fmt.Errorf("the in-flight records of subtask %d have format %d: %w", h.Subtask, h.Format, statestore.ErrFormat)
		}
		file, err := dep.env.Catalog.Content(ctx, h.Blob)
		if err != nil {
			return nil, err
		}
		if err := r.file(h, file); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", statestore.ErrCorrupt, h.Blob.Name, err)
		}
	}
	for subtask, rest := range r.others {
		r.own[subtask] = append(r.own[subtask], rest...)
	}
	for _, all := range r.own {
		slices.SortStableFunc(all, furtherFirst)
	}
	return r.own, nil
}

// furtherFirst orders records by how far they have got, for those are older. With other subtasks than before, one chain may have what several had.
func furtherFirst(a, b task.Restored) int {
	step := func(t topology.Target) int {
		if t.Kind == topology.ToOutput {
			return math.MaxInt
		}
		return t.Index // steps are in the order in which records pass them
	}
	return cmp.Compare(step(b.Target), step(a.Target))
}

// file takes the records of one file.
func (r *replaying) file(h record.InFlight, file []byte) error {
	sources := make([]int32, len(h.Sources))
	for i, name := range h.Sources {
		sources[i] = int32(plans.SourceIndex(r.deployment.plan, name)) //nolint:gosec // there are few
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
					continue // its source is gone, which inFlightFits has settled
				}
			}
			there = append(there, rec)
		}
		for _, name := range h.Channels[number].Into {
			if d, ok := r.deployment.plan.Destination(name); ok {
				r.place(h, h.Channels[number], &d, there)
			}
		}
		return nil
	})
}

// place gives records to the subtasks in which they reach a destination. With other subtasks than those of the checkpoint, or another
// number of partitions, that need not be the one that they were on their way to.
func (r *replaying) place(h record.InFlight, c record.Channel, d *topology.Destination, records []record.Record) {
	to := r.own
	if c.To != h.Subtask {
		to = r.others
	}
	for i := range records {
		subtask, sure := d.Subtask(&records[i])
		if !sure && h.Subtasks == r.deployment.plan.Subtasks {
			subtask = c.To
		}
		if r.deployment.wakers[subtask] == nil {
			continue // it is another instance's
		}
		list := to[subtask]
		if last := len(list) - 1; i > 0 && last >= 0 && list[last].Target == d.Target && list[last].From == c.From && len(list[last].Records) < maxRestored {
			list[last].Records = append(list[last].Records, records[i])
			continue
		}
		to[subtask] = append(list, task.Restored{Chain: d.Chain, Target: d.Target, From: c.From, Records: []record.Record{records[i]}})
	}
}

// maxRestored bounds the records that are processed at once.
const maxRestored = 1000
