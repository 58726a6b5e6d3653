package worker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/correct"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// A repair reads the input again, and then corrects the rows of the output topics that differ from
// the new results. See package repair. This file gives each subtask its corrector, which compares
// the two for the output partitions that the subtask owns.

// cut returns the positions at which the input ends for a repair, or nil without one.
func (dep *Deployment) cut() []record.Position {
	if r := dep.deploy.Repair; r != nil {
		return r.Cut
	}
	return nil
}

// delayedUntil returns task.Options.DelayedUntil. The clock runs again once the job writes results. A
// verification knows each record that the job holds, and so needs no such time.
func (dep *Deployment) delayedUntil() time.Time {
	r := dep.deploy.Repair
	if r == nil || dep.env.Verified != nil || r.In(checkpoint.Correcting) && dep.env.Bystander == nil {
		return time.Time{}
	}
	return r.DelayedUntil
}

// addCorrector restores the corrector of a subtask. It returns nil unless a repair is replaying or
// correcting. The corrector gets the topics under correction in which the subtask writes a
// partition. For every output, it also learns the horizon, the time before which rows must stay as
// they are, and whether the output is silent, so that the replay writes nothing to it.
func (dep *Deployment) addCorrector(ctx context.Context, subtask int) (_ task.Corrector, err error) {
	r := dep.deploy.Repair
	if !r.In(checkpoint.Replaying, checkpoint.Correcting) { // In is false for a nil r
		return nil, nil
	}

	o := correct.Options{
		Replays: r.In(checkpoint.Replaying), Producers: dep.deploy.Producers, Wake: dep.wakers[subtask].Wake,
		Logger: dep.env.Settings.Logger, Horizons: map[int]checkpoint.Horizon{},
		CatchesUp: r.CatchesUp(), Databases: map[int]string{},
	}
	corrected := r.Corrected()
	for index, planned := range dep.plan.Outputs {
		o.Horizons[index] = r.Horizons[planned.Topic]
		if slices.Contains(r.Silent, planned.Topic) {
			o.Silent = append(o.Silent, index)
		}
		if repair.DeletesInDatabase(dep.env.Settings.Graph, planned.Topic) {
			o.Databases[index] = planned.Topic
		}

		i := slices.IndexFunc(corrected, func(c checkpoint.Correction) bool { return c.Topic == planned.Topic })
		if i < 0 || !slices.Contains(planned.Owner, int32(subtask)) {
			continue
		}
		output, err := dep.correctedOutput(ctx, subtask, index, corrected[i])
		if err != nil {
			return nil, err
		}
		o.Outputs = append(o.Outputs, output)
	}

	dep.correctors[subtask], err = correct.New(o)
	return dep.correctors[subtask], err
}

// correctedOutput describes one topic for the corrector of a subtask, and opens the store in which
// it keeps the topic's keys. index is that of the output in the plan. The store files each key under
// its partition number in place of a key group, so the subtask restores the groups of the partitions
// that it writes.
func (dep *Deployment) correctedOutput(
	ctx context.Context, subtask, index int, c checkpoint.Correction,
) (o correct.Output, err error) {
	s, owners := dep.env.Settings, dep.plan.Outputs[index].Owner
	o = correct.Output{
		Correction: c, Index: index, Use: topology.UseOf(s.Graph, c.Topic),
		PartitionOf: s.Graph.SinkOf(c.Topic).PartitionOf,
	}
	// A replay beside the running job writes nothing. It shows its corrections to the Bystander.
	if dep.env.Bystander != nil {
		o.Preview = dep.env.Bystander.Correct
	}
	for partition, owner := range owners {
		if int(owner) == subtask {
			o.Partitions = append(o.Partitions, int32(partition))
		}
	}

	o.State, err = dep.states.openStore(ctx, subtask, correct.StateName(c.Topic), func(g record.KeyGroup) bool {
		return int(owners[int(g)%len(owners)]) == subtask
	})
	return o, err
}

// readOutputs reads the output topics back for the correctors. It returns at once unless a repair
// is correcting, and has caught up with its input.
func (dep *Deployment) readOutputs(ctx context.Context) error {
	if r := dep.deploy.Repair; !r.In(checkpoint.Correcting) || r.CatchesUp() {
		return nil
	}

	client, err := scan.Open(ctx, dep.env.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	// Lags notes since when each upsert topic has had its compaction lag, and keeps those notes in
	// the job's checkpoint store. That is JobCatalog in a replay beside the job, whose Catalog has
	// only scratch files.
	lags := correct.Lags{Kafka: client.Cluster, Catalog: cmp.Or(dep.env.JobCatalog, dep.env.Catalog)}
	fetch := correct.FetchWith(client, lags, dep.env.Settings.Logger)
	g, ctx := errgroup.WithContext(ctx)
	for _, i := range dep.local {
		g.Go(func() error { return dep.correctors[i].Read(ctx, fetch) })
	}
	return g.Wait()
}
