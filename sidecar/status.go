package sidecar

import (
	"slices"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/process"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/txsink"
)

// Status implements admin.Job: the whole job, as far as this instance knows of the others.
func (j *Job) Status() admin.Status {
	c, own := j.peers.Load(), j.lastAttempt()
	s := j.Own()
	if c == nil {
		return s
	}
	if seen := c.follower.seen(); seen != nil {
		s = s.Within(seen)
	} else if a := j.attempt(); a != nil {
		a.fillOthers(&s)
	}
	s.Peers.Lacks = c.standing(own).lacks(&s)
	return s
}

// Own implements admin.Job: what this instance does.
func (j *Job) Own() admin.Status {
	j.mu.Lock()
	a, share, state, reason := j.mu.current, j.mu.share, j.mu.state, j.mu.reason
	number, began, shown := j.mu.attempt, j.mu.began, j.mu.shown
	j.mu.Unlock()
	s := admin.Status{
		Identity: admin.Identity{
			Job: j.settings.Job, Instance: j.settings.Instance, Version: j.settings.Version, Guarantee: guarantee(j.settings),
		},
		State: state, Reason: reason, Started: j.started, Attempt: int64(number), AttemptStarted: began,
		Warnings: slices.Concat(j.warnings.list(), j.settings.Graph.UnseenFields()),
	}
	if j.settings.ExactlyOnce() {
		s.TransactionTimeoutSeconds = j.settings.Timeouts.Transaction.Seconds()
	}
	s.Checkpoints.MaxInFlight = settings.MaxInFlight(&j.settings.Checkpoint)
	s.Checkpoints.IntervalSeconds = j.settings.Checkpoint.Interval.Seconds()
	j.failures.Fill(&s)
	if a != nil {
		a.fillCheckpoints(&s, a.coordinator.Status())
		if w := a.txns.GroupWarning(); w != "" {
			s.Warnings = append(s.Warnings, w)
		}
	} else if shown != nil { // results get older also while no attempt is there to commit any
		last := *shown
		s.Checkpoints.Committed = &last
	}
	if share != nil {
		share.fill(&s)
	}
	j.retries.Fill(&s)
	j.fillThrottles(&s)
	j.writes.Fill(&s)
	s.Memory = admin.Memory{Bytes: process.MemoryInUse(), LimitBytes: j.settings.Memory}
	j.inFlight.fill(&s)
	j.risks.fill(&s)
	if c := j.peers.Load(); c != nil {
		s.Peers = &admin.Peers{Coordinates: a != nil, Refused: c.refused.counts()}
		if a != nil {
			all, _ := c.roster.present()
			s.Peers.Connected = len(all)
		}
	}
	return s
}

func (j *Job) attempt() *attempt {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mu.current
}

// fillOthers adds the other instances and what they do.
func (a *attempt) fillOthers(s *admin.Status) {
	for i, m := range a.members {
		role := admin.RoleWorker
		if i == 0 {
			role = admin.RoleCoordinator
		}
		partitions, groups := plans.Owned(a.plan, m.Subtasks)
		s.Members = append(s.Members, admin.Member{
			Instance: m.ID, Address: m.Address, Role: role, Since: a.began, Subtasks: m.Subtasks, Partitions: partitions, KeyGroups: groups,
		})
	}
	roster := a.job.peers.Load().roster
	all, _ := roster.present()
	for _, m := range all {
		if slices.ContainsFunc(a.members, func(in control.Member) bool { return in.ID == m.id }) {
			m.fill(s)
		} else {
			spare := admin.Member{Instance: m.id, Address: m.address, Role: admin.RoleSpare, Since: m.since, Subtasks: []int{}}
			if m.other {
				spare.LeftOut = leftOut(a.job.settings.Instance)
			} else {
				spare.LeftOut = roster.unfit.reason(m.id)
				spare.Unable = spare.LeftOut != ""
			}
			s.Members = append(s.Members, spare)
		}
	}
}

func guarantee(s *Settings) string {
	if s.ExactlyOnce() {
		return "exactly_once"
	}
	return "at_least_once"
}

func (a *attempt) fillCheckpoints(s *admin.Status, c coordinator.Status) {
	if last := c.Last; last.Checkpoint > 0 {
		s.Checkpoints.Committed = &admin.Committed{ID: int64(last.Checkpoint), Time: last.At, IdleAt: c.IdleAt, Manifest: last.Manifest.Name}
	} else if a.base.checkpoint > 0 {
		s.Checkpoints.Committed = &admin.Committed{ID: int64(a.base.checkpoint), Time: a.base.committed, Manifest: a.base.manifest.Name, Restored: true}
	}
	for _, o := range c.Open {
		s.Checkpoints.InProgress = append(s.Checkpoints.InProgress, admin.InProgress{
			ID: int64(o.Checkpoint), Phase: o.Phase, Since: o.Since, Acknowledged: o.Acknowledged, Unaligned: o.Unaligned, InFlightBytes: o.InFlight,
		})
	}
	for _, t := range c.Transactions {
		s.Transactions = append(s.Transactions, admin.Transaction{
			TransactionalID: t.Identity.TransactionalID, ProducerID: t.Identity.ProducerID, Epoch: t.Identity.Epoch, Since: t.Since,
			IdleSeconds: t.Idle.Seconds(),
		})
	}
}

// fill adds what the share does.
func (s *share) fill(to *admin.Status) {
	for _, p := range s.consumer.Status() {
		to.Sources = append(to.Sources, admin.SourcePartition{
			Source: p.Source, Topic: p.Topic, Partition: p.Partition, Position: p.Fetched, HighWatermark: p.HighWatermark,
			Records: p.Records, Bytes: p.Bytes,
		})
	}
	for i, o := range s.plan.Outputs {
		records, bytes := s.writer.Written(i)
		to.Outputs = append(to.Outputs, admin.Output{Output: o.Name, Topic: o.Topic, Records: records, Bytes: bytes})
	}
	to.Retries = s.writer.Stats().Retries()
	s.fillSubtasks(to)
	s.states.fill(to)
}

func (s *share) fillSubtasks(to *admin.Status) {
	for i, t := range s.subtasks {
		if t == nil {
			continue
		}
		st := t.Stats()
		lane, sink := s.consumer.Lane(i), s.writer.Lane(i)
		prefetch := buffer(lane.Bytes())
		prefetch.Full = lane.Full()
		to.Subtasks = append(to.Subtasks, admin.Subtask{
			Subtask: i, RecordsIn: st.RecordsIn.Load(), RecordsOut: st.RecordsOut.Load(),
			Dropped: st.Dropped.Load(), DeadLetters: st.DeadLetters.Load(), Prefetch: prefetch, Produce: buffer(sink.Bytes()),
		})
	}
	for e, edge := range s.plan.Edges {
		for i := range s.plan.Subtasks * s.plan.Subtasks {
			source, target := i/s.plan.Subtasks, i%s.plan.Subtasks
			if ch := s.mesh.Channel(e, source, target); ch != nil {
				to.Channels = append(to.Channels, admin.Channel{
					Edge: edge.Name, From: source, To: target, Buffer: buffer(ch.Bytes(), int64(s.job.settings.Buffers.Exchange)),
				})
			}
		}
	}
}

func buffer(bytes, limit int64) admin.Buffer {
	return admin.Buffer{Bytes: bytes, LimitBytes: limit, Full: bytes >= limit}
}

func (s *states) fill(to *admin.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.open {
		m := o.Metrics()
		to.States = append(to.States, admin.OperatorState{
			Operator: o.operator, Subtask: o.subtask, Entries: m.Entries, Bytes: m.Bytes, LimitBytes: s.settings.State.Cache / int64(s.stores()),
			DirtyBytes: m.DirtyBytes, FrozenBytes: m.FrozenBytes,
			Hits: m.Hits, Misses: m.Misses, ChangedBytes: m.Changed, UploadedBytes: m.Uploaded,
		})
	}
}

// observer passes phases on to the metrics.
type observer struct{ metrics *admin.Metrics }

// Phase implements coordinator.Observer.
func (o observer) Phase(_ record.CheckpointID, phase string, took time.Duration) {
	o.metrics.Phase(admin.Phase(phase), took)
}

// step is told of the steps of a commit.
func (o observer) step(s txsink.Step, took time.Duration) { o.metrics.Phase(admin.Phase(s), took) }
