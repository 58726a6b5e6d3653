package upgrade

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// The right result of a query leaves late records out, because its WATERMARK says so. A replay
// therefore drops the records that are too far out of order, as the job did. But nothing tells a
// straggler that the user chose to drop from the backlog of a producer that hung. So the job keeps
// them as damage, unless its script asks to drop them. --count-late counts them; see package allowance.

// awaitLateCommitted waits a while until the job has committed the input that it has read, if it
// reports late records. Its warning comes before that commit, and a replay ends at a commit.
func (r *Rebuild) awaitLateCommitted(ctx context.Context) {
	if r.options.CountLate <= 0 && !r.options.Verify {
		return
	}
	s, _ := r.job.status(ctx)
	if s == nil || !slices.ContainsFunc(s.Operators, func(o jobstatus.Operator) bool { return o.Late > 0 }) {
		return
	}

	isUncommitted := func(p record.Position) bool {
		return slices.ContainsFunc(s.Sources, func(read jobstatus.SourcePartition) bool {
			return read.Source == p.Source && read.Partition == p.Partition && read.Position > p.Offset
		})
	}
	for began := time.Now(); time.Since(began) < settlePatience; {
		last, err := r.job.lastCommitted(ctx) // the plan reports an error
		if err != nil || !slices.ContainsFunc(last.Positions, isUncommitted) || sleep.For(ctx, pollInterval) != nil {
			return
		}
	}
}

// allowance returns the allowance that --count-late grants after the checkpoint last, or nil.
func (r *Rebuild) allowance(last *checkpoint.Manifest) *allowance.Allowance {
	if r.options.CountLate <= 0 {
		return nil
	}
	until := last.Positions
	if last.Repair.In(checkpoint.Replaying) {
		until = last.Repair.Cut
	}
	return repair.AllowanceOf(last.Written).Extend(r.options.CountLate.Milliseconds(), until)
}

// findRisksOfCountingLate adds a risk for each replayed append topic that --count-late can harm.
func (r *Rebuild) findRisksOfCountingLate() {
	// After a loss, such a topic needs consent anyway.
	if r.request.Late == nil || r.options.Verify || r.LostState {
		return
	}
	for _, topic := range r.Appends {
		if repair.HarmedByCountingLate(r.job.Settings.Graph, topic) {
			r.addRisk(repair.Timing, "the late records change the state behind topic %s, so its next results may omit "+
				"records, or count some that its appended results already have", topic)
		}
	}
}

// findUncounted notes the upsert topics whose late records the user wants counted, although the plan
// must keep their queries because input is gone. A temporal join is such a query even without known
// damage, because it does not notice each version that it has missed.
func (r *Rebuild) findUncounted(known damage.List) {
	r.lateStays = nil
	g := r.job.Settings.Graph
	for _, d := range r.Decisions {
		isChosen := r.options.CountLate > 0 && !slices.Contains(r.selection.Keep, d.Topic)
		if !isChosen || d.Treatment != checkpoint.Kept || !topology.UseOf(g, d.Topic).Upserts {
			continue
		}

		upstream := topology.StreamsBefore(g, d.Topic)
		hasVersions := func(s topology.SourceNode) bool { return upstream[s.Name] && s.Demand.AsOf }
		isLate := func(e damage.Entry) bool { return e.Kind == damage.Late && slices.Contains(e.Topics, d.Topic) }
		if slices.ContainsFunc(known, isLate) || slices.ContainsFunc(g.Sources, hasVersions) {
			r.lateStays = append(r.lateStays, d)
		}
	}
}

// checkCountsLate refuses a rebuild that would succeed, and leave the late records of a topic out.
func (r *Rebuild) checkCountsLate() error {
	if len(r.lateStays) == 0 {
		return nil
	}

	d := r.lateStays[0]
	text := "nothing is changed, because --count-late cannot correct topic " + d.Topic + ": " + d.Reason
	if len(r.Upserts) > 0 {
		text += "; to correct only the other topics, name them with --also " + strings.Join(r.Upserts, ",")
	}
	return &RefusedError{text + "; weir acknowledge accepts the damage of rows that stay as they are"}
}

// countsLate reports whether a stored request counts the late records that the user asks for.
func (r *Rebuild) countsLate(request *checkpoint.Rebuild) bool {
	return request.Late.Delay() >= r.options.CountLate.Milliseconds()
}

// lateBy returns a value of --count-late that counts the late records of a topic's query. It is 0
// if the replay has found none, or if the user accepts that they are left out.
func (r *Rebuild) lateBy(topic string) time.Duration {
	unused := r.unusedWithout(r.otherTopics(topic))
	isOwn := func(step string) bool { return !unused[stepname.Owner(step)] }
	if slices.Contains(r.options.Accepted, repair.Late) || !slices.ContainsFunc(r.late.Steps, isOwn) {
		return 0
	}
	return duration.RoundUp(r.late.Delay)
}
