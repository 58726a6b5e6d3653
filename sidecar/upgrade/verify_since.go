package upgrade

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// weir verify --since checks a recent period. A window needs only the input shortly before it. A total,
// a session or a deduplication needs all input, or the state of a savepoint. This file chooses that
// savepoint if an output cannot be checked without one.

// maxTrials limits the savepoints with which a verification is planned.
const maxTrials = 4

// startAtSavepoint plans the verification again from a savepoint, if that lets it check more outputs.
func (r *Rebuild) startAtSavepoint(ctx context.Context, last *checkpoint.Manifest) error {
	if r.options.Since.IsZero() || r.countLeftOut() == 0 {
		return nil
	}
	candidates := r.savepointsForPeriod(ctx, last)
	for _, c := range candidates[:min(len(candidates), maxTrials)] {
		trial := Rebuild{
			Revision: r.Revision, job: r.job, options: r.options, instances: r.instances, standIn: c.saved,
			reloads: r.reloads, verified: last,
		}
		trial.options.From = c.name
		if trial.plan(ctx, last) != nil || trial.countLeftOut() >= r.countLeftOut() {
			continue
		}

		saved, err := r.job.openSavepoint(ctx, c.name)
		if err != nil { // as for a user who may not write the files of an automatic savepoint
			continue
		}
		r.options.From, r.saved = c.name, saved
		r.Upserts, r.Appends, r.Added, r.Decisions = nil, nil, nil, nil
		return r.plan(ctx, last)
	}
	return context.Cause(ctx)
}

// countLeftOut returns the number of topics of which no row is compared, although their calls are allowed.
func (r *Rebuild) countLeftOut() (n int) {
	for _, topic := range r.options.Also {
		if r.forbiddenCall(topic) == "" && r.whyLeftOut(topic) != "" {
			n++
		}
	}
	return n
}

// savepointsForPeriod returns the savepoints from which the job has continued with the present queries.
// Those before the period come first, the newest first. Each later one would check less of it.
func (r *Rebuild) savepointsForPeriod(ctx context.Context, last *checkpoint.Manifest) []candidate {
	all := slices.DeleteFunc(r.readCandidates(ctx), func(c candidate) bool {
		isReplaced := func(topic string) bool {
			_, isRepaired := last.Written.Query(topic).RepairOf(c.checkpoint)
			return isRepaired
		}
		return c.checkpoint > last.Checkpoint || last.Written.ChangedAfter(c.checkpoint) ||
			slices.ContainsFunc(r.options.Also, isReplaced)
	})

	var before, within []candidate
	for _, c := range all {
		if c.taken.After(r.options.Since) {
			within = append(within, c)
		} else {
			before = slices.Insert(before, 0, c)
		}
	}
	return slices.Concat(before[:min(len(before), maxTrials/2)], within)
}

// lacksRowsOfPeriod reports whether the horizon of an upsert topic leaves out rows that the user asks for.
func (r *Rebuild) lacksRowsOfPeriod(d Decision) bool {
	if d.Treatment != checkpoint.FromHorizon || r.isAppended(d.Topic) {
		return false
	}
	floor := record.NoTime
	if !r.options.Since.IsZero() {
		floor = r.options.Since.UnixMilli() - 1
	}
	excluded := topology.ReachOf(r.job.Settings.Graph, d.Topic, nil, floor)
	return excluded == nil || d.Horizon.IsZero() || d.Horizon.UnixMilli() > excluded.Time+1
}

// shortfallsOfSavepoint says which part of the period a replay from a savepoint leaves out of an upsert
// topic. It takes the rows that the topic had at the savepoint for right.
func (r *Rebuild) shortfallsOfSavepoint(topic string) []string {
	if r.saved == nil || r.isAppended(topic) || !r.saved.Taken.After(r.options.Since) {
		return nil
	}
	return []string{"the replay starts at savepoint " + r.saved.Name + ", which is later than --since"}
}
