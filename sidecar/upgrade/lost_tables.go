package upgrade

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/sidecar/internal/state/reload"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// The topic of a table can have rows that the job has deleted: those from before a reload, and those
// that have outlived their tombstones in another partition. A rebuild normally learns that from the job's
// last checkpoint. If that is lost, the rows would come back, so this file asks the user.

// forgetsReloads reports whether m is a substitute from the ledger, which has neither a plan nor the
// starts of earlier reloads.
func forgetsReloads(m *checkpoint.Manifest) bool { return m.Lost != nil && m.Plan == "" }

// findIncident is reload.Find for a rebuild that follows the checkpoint m. A job with a lost checkpoint
// cannot read on. So if it has not read the latest incident, an earlier one takes its place.
func findIncident(
	ctx context.Context, client *scan.Client, in reload.Input, m *checkpoint.Manifest,
) (*reload.Finding, error) {
	latest, err := reload.Find(ctx, client, in)
	if err != nil || latest == nil || m.Lost == nil || latest.Recreated || latest.IsReadAt(m.Positions) {
		return latest, err
	}

	in.Ends = map[int32]int64{}
	for _, p := range m.Positions {
		if p.Topic == in.Topic && subscription.SourceOf(p.Source) == in.Table {
			in.Ends[p.Partition] = p.Offset
		}
	}
	if earlier, err := reload.Find(ctx, client, in); err != nil || earlier != nil {
		return earlier, err
	}
	return latest, nil
}

// findRevivedRows adds a risk for each table whose deleted rows a rebuild after the checkpoint last may
// bring back, because the job's own rows are lost.
func (r *Rebuild) findRevivedRows(ctx context.Context, plan *repair.Rebuild, last *checkpoint.Manifest) error {
	if !r.LostState {
		return nil
	}
	former, err := restore.BeforeReplay(ctx, r.job.Catalog, last)
	if err != nil {
		return err
	}
	if forgetsReloads(former) {
		r.findForgottenReloads()
	}
	return r.findMovedKeys(ctx, plan, former)
}

func (r *Rebuild) findForgottenReloads() {
	r.Incidents = slices.DeleteFunc(r.Incidents, r.isReloadedInSavepoint)
	for _, f := range r.Incidents {
		// Without a start, the job cannot have reloaded the table either.
		if f.Start != nil && !slices.Contains(r.options.Reload, f.Table) {
			r.addRisk(repair.LaterRepair, "%s, and only the lost checkpoint could tell whether table %s was reloaded "+
				"since; without --reload %[2]s, all rows from before come back", f.Incident, f.Table)
		}
	}
}

// isReloadedInSavepoint reports whether the rebuild starts from a savepoint that has the reload for f.
func (r *Rebuild) isReloadedInSavepoint(f reload.Finding) bool {
	if r.saved == nil || r.saved.Written == nil || f.Start == nil {
		return false
	}
	start, found := r.saved.Written.TableStarts.Of(f.Topic, f.Start.TopicID)
	for p := range int32(len(f.Start.Offsets)) {
		found = found && start.Offset(p) >= f.Start.Offset(p)
	}
	return found
}

// findMovedKeys adds a risk for each table whose keys have moved to other partitions of a topic that
// compaction has cleaned. A savepoint has the job's own rows, and a reload reads only recent ones.
func (r *Rebuild) findMovedKeys(ctx context.Context, plan *repair.Rebuild, former *checkpoint.Manifest) error {
	var topics []string
	for _, p := range former.Positions {
		node := inputs.Node(r.job.Settings.Graph, p.Source)
		if _, isReloaded := plan.TableStarts[p.Topic]; node != nil && node.Shape.Table && p.Partition == 1 && !isReloaded {
			topics = append(topics, p.Topic)
		}
	}
	if len(topics) == 0 || r.saved != nil {
		return nil
	}

	client, err := scan.Open(ctx, r.job.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		mayRevive, err := repair.MayOutliveTombstones(ctx, client, topic)
		if err != nil {
			return fmt.Errorf("checking topic %s for moved keys: %w", topic, err)
		}
		if mayRevive {
			r.addRisk(repair.LostHistory, "keys of topic %s have moved to other partitions, where compaction may have "+
				"removed their tombstones, so deleted rows can come back; a backup with --from avoids that", topic)
		}
	}
	return nil
}
