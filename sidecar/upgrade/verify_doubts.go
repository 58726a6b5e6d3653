package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// A doubt keeps weir verify from calling a differing row wrong. So each one is limited to the queries
// that its cause can reach, and to the faults that it can explain. This file assigns the doubts, and
// removes two causes that a sound job can have all the time: held results, and a busy compacted table.

func addDoubt(d *Difference, because string, faults ...verification.Fault) {
	d.Doubts = append(d.Doubts, verification.Doubt{Because: because, Faults: faults})
}

// addRiskDoubt adds the doubt of a risk, unless the user has ruled it out.
func (r *Rebuild) addRiskDoubt(d *Difference, risk Risk, faults ...verification.Fault) {
	if !risk.AcceptedBy(r.request) {
		addDoubt(d, "the replay may have other results than the job (--accept="+risk.Kind+" rules that out): "+risk.Text,
			faults...)
	}
}

// doubtInput adds the risks by which the replay may have had other input for a topic than the job.
// unused has the sources and operators that its query does not need.
func (r *Rebuild) doubtInput(d *Difference, unused map[string]bool) {
	isOwn := func(step string) bool { return !unused[stepname.Owner(step)] }
	for _, risk := range r.Risks {
		if risk.Topic != "" && risk.Topic != d.Topic || risk.Input != "" && !r.readsTopic(risk.Input, unused) {
			continue
		}
		switch risk.Kind {
		case repair.LostHistory:
			d.Shortfalls = append(d.Shortfalls, risk.Text)
			addDoubt(d, "the replay lacks input")
		case repair.Late:
			if len(r.late.Steps) == 0 || slices.ContainsFunc(r.late.Steps, isOwn) {
				r.addRiskDoubt(d, risk)
			}
		case repair.UnknownHistory, repair.EarlierStart, repair.Redriven:
			r.addRiskDoubt(d, risk)
		}
	}

	for _, table := range slices.Sorted(maps.Keys(r.differing)) {
		if !unused[table] {
			d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("the topic of table %s gives %d of its keys other rows "+
				"than the job has", table, r.differing[table].Keys))
			addDoubt(d, "the replay has other rows of table "+table+" than the job")
		}
	}
}

// readsTopic reports whether a source that is not in unused reads an input topic.
func (r *Rebuild) readsTopic(topic string, unused map[string]bool) bool {
	return slices.ContainsFunc(r.job.Settings.Graph.Sources, func(s topology.SourceNode) bool {
		return !unused[s.Name] && s.Reads(topic)
	})
}

// doubtTiming adds the parts of a topic's query that depend on timing. The order of arrival does not
// count for a source of which the job has read only one partition by the checkpoint last.
func (r *Rebuild) doubtTiming(d *Difference, last *checkpoint.Manifest) {
	exceptions := r.options.Exceptions
	if r.options.ExceptionsWithout != nil {
		exceptions = r.options.ExceptionsWithout(r.otherTopics(d.Topic))
	}
	for _, e := range r.steadyExceptions(d.Topic, exceptions) {
		if !hasOnePartition(last, e.Source) {
			r.addRiskDoubt(d, Risk{Kind: repair.Timing, Text: e.Path + ": " + e.Text})
		}
	}

	g := r.job.Settings.Graph
	if !topology.UseOf(g, d.Topic).Upserts {
		return
	}
	for _, risk := range lastRecordRisks(g, d.Topic) {
		switch source, deletes := topology.LastRecords(g, d.Topic); {
		case hasOnePartition(last, source):
		case deletes:
			r.addRiskDoubt(d, risk)
		default: // each key has a row, whichever record comes last
			r.addRiskDoubt(d, risk, verification.Different)
		}
	}
}

// hasOnePartition reports whether the job has had records from at most one partition of a source.
// It returns false if source is "".
func hasOnePartition(m *checkpoint.Manifest, source string) bool {
	partitions := 0
	for _, p := range m.Positions {
		if subscription.SourceOf(p.Source) == source && p.Offset > 0 {
			partitions++
		}
	}
	return source != "" && partitions <= 1
}

// unsettledTopics returns the compared upsert topics for which the job holds results back at the
// checkpoint last.
func (r *Rebuild) unsettledTopics(last *checkpoint.Manifest) []string {
	return slices.DeleteFunc(slices.Clone(r.Upserts), func(topic string) bool {
		return !r.options.Verify || isSettled(last, topic)
	})
}

// awaitHeldResults waits a while until the job has written the results that it held at the checkpoint
// last. The comparison then finds them behind that checkpoint, and leaves their keys out.
func (r *Rebuild) awaitHeldResults(ctx context.Context, last *checkpoint.Manifest) {
	topics := r.unsettledTopics(last)
	for began := time.Now(); len(topics) > 0 && time.Since(began) < settlePatience; {
		latest, err := r.job.lastCommitted(ctx)
		if err != nil || sleep.For(ctx, pollInterval) != nil {
			return // their rows stay in doubt
		}
		topics = slices.DeleteFunc(topics, func(topic string) bool {
			return latest.Written.SettledFor(topic).Checkpoint >= last.Checkpoint
		})
	}
}

// withOvertakenTables returns the plan of a verification that takes the rows of some tables from the
// job's state, because compaction has removed their records before the replay could read them. It
// returns nil if there is no such table, or if the queries need more than those rows.
func (r *Rebuild) withOvertakenTables(ctx context.Context) *Rebuild {
	o := r.options
	for _, table := range slices.Sorted(maps.Keys(r.differing)) {
		if r.differing[table].Overtaken {
			o.StoredRows = append(slices.Clip(o.StoredRows), table)
		}
	}
	if len(o.StoredRows) == len(r.options.StoredRows) {
		return nil
	}
	return r.planAgain(ctx, o)
}

// planAgain returns the plan of a verification with other options, or nil if it could compare nothing.
func (r *Rebuild) planAgain(ctx context.Context, o RebuildOptions) *Rebuild {
	again, err := r.job.PlanRebuild(ctx, o)
	if err != nil || again.Uncounted != "" {
		return nil
	}
	return again
}
