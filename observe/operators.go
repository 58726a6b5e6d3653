package observe

import (
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// Backlog is what the consumer knows about the unread part of a partition.
type Backlog struct {
	// Lag is the number of offsets that are not fetched yet.
	Lag int64
	// OpenTransaction is true if the next offset to fetch belongs to an open transaction.
	OpenTransaction bool
}

// FillOperators adds the operators, the source clocks and the notices of some subtasks of a plan to s.
func FillOperators(
	s *jobstatus.Status, plan *topology.Plan, subtasks []*task.Stats, backlog func(source string, partition int32) Backlog,
) {
	feeding := feedingSources(plan)
	for _, stats := range subtasks {
		for i := range stats.Steps {
			step := &stats.Steps[i]
			o := jobstatus.Operator{
				Operator: plan.Steps[i].Name, RecordsIn: step.RecordsIn.Load(), RecordsOut: step.RecordsOut.Load(),
				Late: step.Late.Load(), BufferedBytes: step.Buffered.Load(), Place: plan.Place(plan.Steps[i].Name),
				Location: topology.PlannedNames(plan).Locate(plan.Steps[i].Owner.Name, nil),
			}
			// A watermark is shown only for a step that uses it, and that has a source to move it.
			if plan.Steps[i].Timed && len(feeding[i]) > 0 {
				o.Watermark, o.Sources = jobstatus.WatermarkOf(step.Watermark.Load()), feeding[i]
				o.WaitsFor = plan.WaitsFor(i)
			}
			if step.Backfilling.Load() {
				o.Backfill = &jobstatus.Backfill{KeysLeft: step.BackfillKeys.Load()}
			}
			o.WaitingForTTL = step.WaitingForTTL.Load()
			o.Retries = keyRetries(step.KeyRetries)
			s.AddOperator(o)
		}
		for _, source := range stats.Sources() {
			s.AddClock(clockOf(&plan.Sources[source.Source], &source, backlog))
		}
	}
	fillNotices(s, subtasks)
}

// keyRetries returns nil for an operator without a retry schedule.
func keyRetries(m *keyretry.Monitor) *jobstatus.KeyRetries {
	if m == nil || !m.Enabled.Load() {
		return nil
	}
	return &jobstatus.KeyRetries{
		Keys: m.Keys.Load(), Events: m.Events.Load(), Bytes: m.Bytes.Load(),
		Scheduled: m.Scheduled.Load(), Exhausted: m.Exhausted.Load(), Full: m.Full.Load(),
	}
}

// feedingSources returns, for each step, the names of the upstream sources that can hold its
// watermark back: those that have event time, and those that are tables.
func feedingSources(plan *topology.Plan) [][]string {
	feeding := make([][]string, len(plan.Steps))
	for i := range plan.Sources {
		if s := &plan.Sources[i]; s.Time.IsEventTime() || s.Table {
			for _, step := range plan.Downstream(s.Out...) {
				feeding[step] = append(feeding[step], s.Name)
			}
		}
	}
	return feeding
}

// clockOf describes the event time of the partitions of a source that one subtask reads. The
// parameter from has that subtask's status of the source, with durations in milliseconds.
func clockOf(
	source *topology.Source, from *task.SourceStatus, backlog func(string, int32) Backlog,
) jobstatus.SourceClock {
	c := jobstatus.SourceClock{
		Source: source.Name, Table: source.Table, ReadAsOf: source.ReadAsOf, PartitionCount: len(source.Owner),
		DelayedByIdleness: from.Raised,
	}
	if t := source.Time; t.IsEventTime() {
		c.Time = &jobstatus.SourceTime{
			DisorderSeconds: t.Disorder.Seconds(), IdleSeconds: t.Idle.Seconds(), FollowClock: t.FollowClock,
			FollowTable: t.FollowTable, StatesFollow: t.StatesFollow,
		}
		behind := from.Behind
		c.Behind = jobstatus.Histogram{
			Counts: behind.Counts[:], SumSeconds: behind.Sum / 1000, MaxSeconds: float64(behind.Most) / 1000,
		}
		for _, bound := range task.BehindBounds() {
			c.Behind.BoundsSeconds = append(c.Behind.BoundsSeconds, float64(bound)/1000)
		}
	}
	for _, p := range from.Partitions {
		b := backlog(source.Name, p.Partition)
		c.Partitions = append(c.Partitions, jobstatus.PartitionClock{
			Partition: p.Partition, Watermark: jobstatus.WatermarkOf(p.Watermark), Greatest: jobstatus.WatermarkOf(p.Greatest),
			CaughtUp: p.CaughtUp, Idle: p.Idle, Paused: p.Paused, Loading: p.Loading,
			OpenTransaction: b.OpenTransaction, Lag: b.Lag,
		})
	}
	return c
}
