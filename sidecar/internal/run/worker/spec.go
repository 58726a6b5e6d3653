package worker

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/topology"
)

// SpecOf returns the message from which the workers restore an attempt. The parameter at is the
// point from which the attempt starts: its checkpoint, plan and input positions. SpecOf first adds
// to that plan the recomputations that an edit needs. The caller adds Members, and TableFiles for
// the sources that read a file.
func SpecOf(s *settings.Settings, brokers *kafka.Cluster, at *restore.Point) (control.Deploy, error) {
	if err := at.Plan.SetBackfill(topology.BackfillOf(at.Transitions)); err != nil {
		return control.Deploy{}, &failure.PlanError{Cause: err}
	}

	d := control.Deploy{
		Attempt: at.Number, Run: at.Run, Kafka: brokers.ID(), KafkaClusters: brokers.RemoteIDs(),
		Partitions: at.Partitions, Widths: at.Widths, Subtasks: at.Plan.Subtasks, Groups: at.Plan.Groups,
		Plan: plans.Digest(at.Plan, s.Graph), CanonicalKeys: at.Plan.CanonicalKeys(), Features: at.Plan.Features(),
		Checkpoint: at.Base.Checkpoint, Manifest: at.Base.Manifest.Name, Restoring: at.FromSavepoint,
		States: at.Base.States, InFlight: at.Base.InFlight, Cursors: at.Base.Cursors, Backfill: at.Plan.Backfill,
		Positions: at.StartPositions(), Seeks: at.Seeks, Ends: at.Ends, Cutoffs: at.Cutoffs, Edit: at.Edit,
		Alignment: s.Alignment(), ReportIdle: s.Checkpoint.IdleInterval > 0, FormerOutputs: at.FormerOutputs.Widths(),
		StartingWatermarks: topology.StartingWatermarks(at.Plan.Blueprint(), at.Transitions, at.Base.Positions),
	}
	d.Marks = at.Marks
	d.ReplayStarts, d.ReplayEnds = at.Replayed()
	d.Late = allowanceWithin(repair.AllowanceOf(at.WrittenBefore), d.ReplayEnds)
	d.MatchedJoins = at.Lasting.MatchedJoins()
	if w := at.WrittenBefore; w != nil {
		d.Inherited, d.InheritedBy = w.Inherited, w.InheritedBy
	}
	if at.Repair != nil {
		d.Repair, d.Producers = at.Repair, at.WrittenBefore.Producers
		// ReportIdle lets the job skip checkpoints while no input arrives. A repair needs them all,
		// because it makes progress without input too.
		d.ReportIdle = false
	}
	if at.Base.Savepoint != nil {
		d.Savepoint = at.Base.Savepoint.Name
	}
	return d, nil
}

// AllowOvertaking gives an attempt the alignment timeout of a job that calls a service, unless it
// has one. That is the remedy for an error for which failure.OfFunctionBacklog is true.
func AllowOvertaking(d *control.Deploy) {
	d.Alignment.Timeout = cmp.Or(d.Alignment.Timeout, time.Second)
}
