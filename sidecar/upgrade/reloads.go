package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/sidecar/internal/state/reload"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/topology"
)

// After a truncate, a new snapshot or a recreated topic, the job may have rows that a table has lost.
// --reload is the user's consent to delete them; see package reload. This file finds those incidents,
// and puts the reloads into the request. A verification tries each reload that has no obstacle.

// findIncidents sets r.Incidents and r.reloads. A rebuild that only corrects edited queries does not
// ask whether the tables are right, and so need not read their topics.
func (r *Rebuild) findIncidents(ctx context.Context, last *checkpoint.Manifest) error {
	o := r.options
	former, err := restore.BeforeReplay(ctx, r.job.Catalog, last)
	if err != nil {
		return err
	}
	// A lost checkpoint has taken the earlier reloads with it, so its rebuild must name them.
	isNeeded := o.Verify || len(o.Reload) > 0 || forgetsReloads(former)
	isEdit := r.loss == nil && (last.Written == nil || last.Written.Revision != r.Revision)
	if !isNeeded && (o.From != "" || isEdit && len(o.Also) == 0) {
		return nil
	}

	if err := r.readIncidents(ctx, former); err != nil {
		if isNeeded {
			return fmt.Errorf("looking for truncates and snapshots in the input: %w", err)
		}
		r.passes(err)
	}

	r.reloads = tablestart.Set{}
	for _, table := range o.Reload {
		if err := r.chooseReload(table, last); err != nil {
			return err
		}
	}
	for _, f := range r.Incidents {
		if o.Verify && f.Obstacle == "" {
			r.reloads[f.Topic] = *f.Start
		}
	}
	return nil
}

// readIncidents sets r.Incidents. former is the checkpoint that the rebuild follows.
func (r *Rebuild) readIncidents(ctx context.Context, former *checkpoint.Manifest) (err error) {
	j, g := r.job, r.job.Settings.Graph
	if !slices.ContainsFunc(g.Sources, func(s topology.SourceNode) bool { return s.Shape.Table && s.File == nil }) {
		return nil
	}
	if r.options.Compile != nil && g.UsesSchemas() {
		if g, err = r.options.Compile(registry.ReadOnly(ctx)); err != nil {
			return err
		}
	}

	var job *repair.Job
	var list []reload.Input
	err = j.withKafka(ctx, func(ctx context.Context, brokers *kafka.Cluster) (err error) {
		if job, err = restore.RepairJob(ctx, j.Settings, brokers, j.Catalog, former); err == nil {
			list, err = job.TableInputs(ctx, g)
		}
		return err
	})
	if err != nil {
		return err
	}

	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, in := range list {
		in.Requested = slices.Contains(r.options.Reload, in.Table)
		f, err := findIncident(ctx, client, in, former)
		if err != nil {
			return err
		} else if f == nil {
			continue
		}
		job.CheckReaders(f)
		if err := r.awaitRead(ctx, f, former); err != nil {
			return err
		}
		r.Incidents = append(r.Incidents, *f)
	}
	return nil
}

// awaitRead waits for a checkpoint that has the records of an incident. If none comes soon, it
// forbids the reload.
func (r *Rebuild) awaitRead(ctx context.Context, f *reload.Finding, last *checkpoint.Manifest) error {
	patience := settlePatience + 2*r.job.Settings.Checkpoint.Interval
	for began := time.Now(); !f.IsReadAt(last.Positions); {
		if last.Lost != nil || time.Since(began) > patience {
			f.Forbid("the job has not read that far yet")
			return nil
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return err
		}
		var err error
		if last, err = r.job.lastCommitted(ctx); err != nil {
			return err
		}
	}
	return nil
}

// chooseReload adds the starts of a table to r.reloads. Without a new incident, it repeats the last
// reload, so that a command can be run again.
func (r *Rebuild) chooseReload(table string, last *checkpoint.Manifest) error {
	starts := tablestart.Set{}
	for _, s := range r.job.Settings.Graph.Sources {
		for topic, start := range repair.ReloadsOf(last) {
			if s.Name == table && s.Reads(topic) {
				starts[topic] = start
			}
		}
	}

	for _, f := range r.Incidents {
		refusal := RefusedError{"nothing is changed: " + f.Incident + ", but " + f.Obstacle}
		switch {
		case f.Table != table:
		case f.Start == nil:
			return &refusal
		case f.Obstacle != "" && !slices.Contains(r.options.Accepted, repair.LostHistory):
			refusal.Reason += ", so a reload may delete or change rows that are right"
			return &consentError{refusal, []string{repair.LostHistory}}
		default:
			starts[f.Topic] = *f.Start
		}
	}
	if len(starts) == 0 {
		return &RefusedError{"nothing is changed, because the topic of table " + table + " is not compacted, and " +
			"has neither a truncate nor a new snapshot; let the connector take a blocking snapshot, and run the same " +
			"command again; flattened rows show a snapshot only with add.fields=op,source.snapshot in the transform"}
	}
	maps.Copy(r.reloads, starts)
	return nil
}

// checkReloads refuses a plan that would not read a table of --reload from its topic.
func (r *Rebuild) checkReloads(plan *repair.Rebuild) error {
	unused := r.unusedWithout(plan.Kept)
	for _, table := range r.options.Reload {
		reason := "nothing is changed, because table " + table + " cannot be reloaded: "
		if slices.Contains(plan.Incomplete, table) {
			return &RefusedError{reason + "Kafka no longer has all its rows, or the table's start skips some; " +
				"let the connector take a blocking snapshot, and run the same command again"}
		}
		if unused[table] {
			return &RefusedError{reason + "this rebuild computes no query again that reads it; " +
				"without --reload, the command shows why it keeps them"}
		}
	}
	return nil
}

// checkRecreated refuses a rebuild that would silently keep the rows of a deleted topic, although
// nothing stands in the way of a reload.
func (r *Rebuild) checkRecreated() error {
	for _, f := range r.Incidents {
		keepsRows := slices.Contains(r.StoredTables, f.Table) && !slices.Contains(r.options.StoredRows, f.Table)
		if f.Recreated && f.Obstacle == "" && keepsRows {
			return &RefusedError{fmt.Sprintf("nothing is changed, because topic %s was recreated, and the job may have "+
				"rows of table %s that are gone; to keep those rows, add --stored-rows %[2]s", f.Topic, f.Table)}
		}
	}
	return nil
}

// hasSameReloads reports whether a stored request reloads the same tables from the same offsets as r.
func (r *Rebuild) hasSameReloads(request *checkpoint.Rebuild) bool {
	return maps.EqualFunc(request.Reloads, r.reloads, func(a, b tablestart.Start) bool {
		return a.TopicID == b.TopicID && slices.Equal(a.Offsets, b.Offsets)
	})
}

// qualifyReloads adds to d what the incidents of its tables mean for a verification. unused has the
// sources that its query does not read.
func (r *Rebuild) qualifyReloads(d *Difference, unused map[string]bool) {
	for _, f := range r.Incidents {
		if unused[f.Table] {
			continue
		}
		if f.Obstacle != "" {
			d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("rows may be stale, because %s, but %s; with a complete "+
				"snapshot, weir rebuild FILE --reload %s deletes such rows", f.Incident, f.Obstacle, f.Table))
			continue
		}

		d.Reloads = append(d.Reloads, f.Table)
		stale, isCounted := r.stale[f.Table]
		if !f.Proven && (stale > 0 || !isCounted) && !slices.Contains(r.options.Accepted, reload.Consent) {
			d.Unproven = f.Incident + ", and only you can tell whether its snapshot has all rows of table " + f.Table +
				" (--accept=" + reload.Consent + " shows the rows)"
		}
	}
}
