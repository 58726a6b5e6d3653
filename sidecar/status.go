package sidecar

import (
	"context"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/monitor/load"
	"github.com/weirstream/weir/sidecar/internal/monitor/trend"
	"github.com/weirstream/weir/txsink"
)

// Status implements admin.Job. It returns the status of the whole job: that of this instance,
// combined with what this instance knows of the other ones.
func (j *Job) Status() jobstatus.Status {
	s := j.peers().JobStatus(j.Own)
	// This member of a cluster knows of no running attempt.
	if j.settings.Cluster != nil && len(s.Members) == 0 {
		s.Revision = "" // the job may run another pipeline than this instance has
	}
	return s
}

// Brief implements admin.Job.
func (j *Job) Brief() jobstatus.Status { return j.peers().JobBrief(j.Own) }

// Cluster implements admin.Group.
func (j *Job) Cluster() (admin.Cluster, bool) { return j.peers().Describe() }

// Remove implements admin.Group. If the removed instance is running, it exits with a message.
func (j *Job) Remove(ctx context.Context, instance string) (admin.Removal, error) {
	return j.peers().Remove(ctx, instance)
}

func (j *Job) peers() peerView { return *j.view.Load() }

func (j *Job) setPeers(v peerView) { j.view.Store(&v) }

// Own implements admin.Job. It returns the status of this instance alone.
func (j *Job) Own() jobstatus.Status {
	s := jobstatus.Status{
		Identity: jobstatus.Identity{
			Job: j.settings.Job, Instance: j.settings.Instance, Version: j.settings.Version, Guarantee: guarantee(j.settings),
		},
		Revision: j.revision, Started: j.started,
		Warnings: append(j.graphWarnings.SchemaProblems(), j.graphWarnings.InSeconds()...),
		Graph:    load.Describe(j.settings.Graph), SavepointVersion: checkpoint.InFlightSavepointVersion,
		RepairVersion: jobstatus.RepairVersion,
	}
	if j.settings.ExactlyOnce() {
		s.TransactionTimeoutSeconds = j.settings.Timeouts.Transaction.Seconds()
	}
	s.Checkpoints.MaxInFlight = j.settings.Checkpoint.MaxInFlight()
	s.Checkpoints.IntervalSeconds = j.settings.Checkpoint.Interval.Seconds()
	coordinates := j.status.Fill(&s)
	j.fillThrottles(&s)
	j.fillRefusedLogins(&s)
	j.writes.Fill(&s)
	j.cleanup.Fill(&s)
	if j.status.Connected() {
		storeio.FillTopic(&s, j.catalog)
	}
	j.credentials.Fill(&s)
	j.backups.Fill(&s)
	s.Verifications = j.verified.Outcomes()
	j.trends.Fill(&s)
	s.Warnings = append(s.Warnings, j.rollback.Warnings()...)
	s.Warnings = append(s.Warnings, j.status.Files.List()...)
	if views := j.startedViews(); views != nil {
		s.Warnings = append(s.Warnings, views.Warnings()...)
		s.Views = views.Status(s.Instance)
	}
	if t := j.settings.Tracer; t != nil {
		s.Tracing = new(jobstatus.Tracing)
		s.Tracing.Exported, s.Tracing.Dropped = t.Counts()
	}
	s.Memory = jobstatus.Memory{Bytes: osprocess.MemoryInUse(), LimitBytes: j.settings.Memory}
	s.Peers = j.peers().Peers(coordinates)
	j.peers().FillOwnOutages(&s)
	return s
}

// volumes returns the directories that hold the job's state. A bucket has no known capacity.
func volumes(s *Settings) []*trend.Volume {
	all := []*trend.Volume{trend.NewVolume("state.dir", s.State.Dir)}
	if store := s.Checkpoint.Store; store.IsDir() {
		all = append(all, trend.NewVolume("checkpoint.store", store.Dir))
	}
	if store := s.Savepoints.Store; store != nil && store.IsDir() {
		all = append(all, trend.NewVolume("savepoints.store", store.Dir))
	}
	return all
}

// fillThrottles adds the waits that the brokers' quotas have imposed on this instance.
func (j *Job) fillThrottles(s *jobstatus.Status) {
	if !j.status.Connected() {
		return
	}
	for _, t := range j.kafka.Throttles() {
		s.Throttles = append(s.Throttles, jobstatus.Throttle{
			Request: t.Request, Quota: t.Quota, Responses: t.Responses, Seconds: t.Total.Seconds(),
			Broker: t.Broker, Until: t.Until,
		})
	}
}

func (j *Job) fillRefusedLogins(s *jobstatus.Status) {
	for _, r := range j.settings.Kafka.RefusedLogins() {
		s.RefusedLogins = append(s.RefusedLogins, jobstatus.RefusedLogin{
			Instance: s.Instance, Broker: r.Broker, Seconds: r.For.Seconds(), Error: r.Reason,
		})
	}
}

// Members implements status.Coordinated.
func (a *attempt) Members() (members []jobstatus.Member) {
	for i, m := range a.team.Members {
		role := jobstatus.RoleWorker
		if i == 0 { // a team lists the coordinator first
			role = jobstatus.RoleCoordinator
		}
		partitions, groups := plans.Owned(a.Plan, m.Subtasks)
		members = append(members, jobstatus.Member{
			Instance: m.ID, Address: m.Address, Role: role, Since: a.began, Subtasks: m.Subtasks,
			Partitions: partitions, KeyGroups: groups,
		})
	}
	return members
}

// GroupWarning implements status.Coordinated.
func (a *attempt) GroupWarning() string { return a.txns.GroupWarning() }

// FillCheckpoints implements status.Coordinated.
func (a *attempt) FillCheckpoints(s *jobstatus.Status) {
	a.fillCheckpoints(s, a.coordinator.Status())
	a.keeper.Fill(s)
	if list := a.unmergedTopics.Load(); list != nil {
		s.Unmerged = *list
	}
	if a.bound != nil {
		s.Bounded = new(a.bound.Progress().Bounded)
	}
}

func guarantee(s *Settings) string {
	if s.ExactlyOnce() {
		return "exactly_once"
	}
	return "at_least_once"
}

// fillCheckpoints adds the last commit, the checkpoints in progress and the open transactions to s.
// Until the attempt has committed a checkpoint, the last commit is the one that it has restored.
func (a *attempt) fillCheckpoints(s *jobstatus.Status, c coordinator.Status) {
	if last := c.Last; last.Checkpoint > 0 {
		s.Checkpoints.Committed = &jobstatus.Committed{
			ID: int64(last.Checkpoint), Time: last.At, IdleAt: c.IdleAt, Manifest: last.Manifest.Name,
		}
	} else if a.Base.Checkpoint > 0 {
		s.Checkpoints.Committed = &jobstatus.Committed{
			ID: int64(a.Base.Checkpoint), Time: a.Base.Committed, Manifest: a.Base.Manifest.Name, Restored: true,
		}
	}
	for _, o := range c.Open {
		s.Checkpoints.InProgress = append(s.Checkpoints.InProgress, jobstatus.InProgress{
			ID: int64(o.Checkpoint), Phase: o.Phase, Since: o.Since, Acknowledged: o.Acknowledged,
			Unaligned: o.Unaligned, InFlightBytes: o.InFlight,
		})
	}
	for _, t := range c.Transactions {
		s.Transactions = append(s.Transactions, jobstatus.Transaction{
			TransactionalID: t.Identity.TransactionalID, ProducerID: t.Identity.ProducerID,
			Epoch: t.Identity.Epoch, Since: t.Since,
			IdleSeconds: t.Idle.Seconds(),
		})
	}
}

// observer passes phases on to the metrics and to the history of checkpoints.
type observer struct {
	metrics *admin.Metrics
	status  *status.Tracker
}

// Phase implements coordinator.Observer.
func (o observer) Phase(n record.CheckpointID, phase string, took time.Duration) {
	o.status.NotePhase(n, admin.Phase(phase), took)
	o.metrics.Phase(admin.Phase(phase), took)
}

// step records in the metrics how long one step of a transaction's commit took.
func (o observer) step(s txsink.Step, took time.Duration) { o.metrics.Phase(admin.Phase(s), took) }

// Lookup implements admin.StateReader. It reads the files of a committed checkpoint, and does not
// touch the live state of the running job.
func (j *Job) Lookup(ctx context.Context, operator, key string) (text []byte, err error) {
	if !j.status.Connected() {
		return nil, failure.ErrNoCheckpoint
	}
	return j.reads.Lookup(ctx, operator, key)
}

// LookupKeys implements admin.KeysReader. Like Lookup, it reads only a committed checkpoint.
func (j *Job) LookupKeys(ctx context.Context, operator string, keys []string) (text []byte, err error) {
	if !j.status.Connected() {
		return nil, failure.ErrNoCheckpoint
	}
	return j.reads.LookupKeys(ctx, operator, keys)
}

// lastCommit returns the last checkpoint that this instance knows to be committed. It is the later
// of the commit that the instance was notified of and the one in the job's status. The coordinator
// notifies the other instances of a commit before it deletes older checkpoints, so that they switch
// to the new checkpoint while the old files still exist.
func (j *Job) lastCommit() (checkpoint.Ref, error) {
	last := j.status.LastCommit()
	if c := j.Brief().Checkpoints.Committed; c != nil && record.CheckpointID(c.ID) > last.Checkpoint {
		last = checkpoint.Ref{Checkpoint: record.CheckpointID(c.ID), Location: c.Manifest}
	}
	if last.Location == "" {
		return last, failure.ErrNoCheckpoint
	}
	return last, nil
}
