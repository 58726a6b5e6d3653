package worker

import (
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/task"
)

// This file copies the counters of a Deployment's consumer, subtasks, writer and stores into the
// job's status.

// Fill implements status.Deployment.
func (dep *Deployment) Fill(to *jobstatus.Status) {
	partitions := dep.consumer.Status()
	dep.fillSources(to, partitions)
	dep.fillOutputs(to)
	to.Retries = dep.writer.Stats().Retries()
	for _, err := range dep.consumer.Outages() {
		to.Warnings = append(to.Warnings, "sources wait for an unreachable cluster: "+err.Error())
	}
	dep.fillSubtasks(to)
	dep.fillOperators(to, partitions)
	dep.fillServices(to)
	status.WarnOfStuckFunctions(to, dep.subtaskStats())
	if meter := dep.meter.Load(); meter != nil {
		meter.Fill(to)
	}
	dep.states.fill(to)
	dep.deliveries.Fill(to)
}

func (dep *Deployment) fillOutputs(to *jobstatus.Status) {
	failures := dep.writer.Failures()
	for i, o := range dep.plan.Outputs {
		out := jobstatus.Output{Output: o.Name, Topic: o.Topic}
		out.Records, out.Bytes = dep.writer.Written(i)
		if f := failures[i]; f.Err != nil {
			out.FailingSeconds, out.Error = int64(time.Since(f.Since).Seconds()), f.Err.Error()
		}
		to.Outputs = append(to.Outputs, out)
	}
}

// fillSources adds the position of each input partition, and how long it has been stalled. Of the
// partitions that fail, only the one that has failed the longest gets the text of its error.
func (dep *Deployment) fillSources(to *jobstatus.Status, partitions []consumer.PartitionStatus) {
	var longest consumer.Stall
	var longestAt int
	for _, p := range partitions {
		s := jobstatus.SourcePartition{
			Source: p.Source, Topic: p.Topic, Partition: p.Partition, Position: p.Fetched,
			HighWatermark: p.HighWatermark, Records: p.Records, Bytes: p.Bytes, FetchOverdue: p.Overdue,
		}
		// p.HighWatermark is from the last fetch, and dep.ends may have listed a later one since. In a
		// bounded run, however, it is the offset at which the run ends, and must stay so.
		if dep.env.Settings.Until == "" {
			s.HighWatermark = dep.ends.atLeast(p.Topic, p.Partition, p.HighWatermark)
		}
		switch seconds := int64(time.Since(p.Stall.Since).Seconds()); {
		case p.Stall.Err != nil:
			s.UnavailableSeconds = seconds
			if longest.Err == nil || p.Stall.Since.Before(longest.Since) {
				longest, longestAt = p.Stall, len(to.Sources)
			}
		case p.Stall.Unserved: // the next record is committed, but the broker does not return it
			s.UnservedSeconds = seconds
		case !p.Stall.Since.IsZero():
			s.TransactionWaitSeconds = seconds
		}
		to.Sources = append(to.Sources, s)
	}
	if longest.Err != nil {
		to.Sources[longestAt].Error = longest.Err.Error()
	}
}

// fillOperators adds the operators, given the lag of each input partition. A partition waits for an
// open transaction if it is fetched up to its last stable offset, but not to its high watermark.
func (dep *Deployment) fillOperators(to *jobstatus.Status, partitions []consumer.PartitionStatus) {
	type name struct {
		source    string
		partition int32
	}
	backlogs := make(map[name]observe.Backlog, len(partitions))
	for _, p := range partitions {
		backlogs[name{p.Source, p.Partition}] = observe.Backlog{
			Lag:             max(0, p.HighWatermark-p.Fetched),
			OpenTransaction: 0 <= p.LastStable && p.LastStable <= p.Fetched && p.Fetched < p.HighWatermark,
		}
	}
	observe.FillOperators(to, dep.plan, dep.subtaskStats(), func(source string, partition int32) observe.Backlog {
		return backlogs[name{source, partition}]
	})
}

// subtaskStats returns the counters of the subtasks of this instance.
func (dep *Deployment) subtaskStats() (stats []*task.Stats) {
	for _, t := range dep.subtasks {
		if t != nil {
			stats = append(stats, t.Stats())
		}
	}
	return stats
}

// Retries implements status.Deployment.
func (dep *Deployment) Retries() map[string]int64 { return dep.writer.Stats().Retries() }

// RunningFunction implements status.Deployment.
func (dep *Deployment) RunningFunction() string {
	for name := range status.RunningFunctions(dep.subtaskStats()) {
		return name
	}
	return ""
}

// fillSubtasks adds the counters and buffers of the local subtasks. It then adds the channels that
// this instance has, trying each pair of subtasks on each edge.
func (dep *Deployment) fillSubtasks(to *jobstatus.Status) {
	for i, t := range dep.subtasks {
		if t == nil {
			continue
		}
		st := t.Stats()
		lane, sink := dep.consumer.Lane(i), dep.writer.Lane(i)
		prefetch := buffer(lane.Bytes())
		prefetch.Full = lane.Full()
		to.Subtasks = append(to.Subtasks, jobstatus.Subtask{
			Subtask: i, RecordsIn: st.RecordsIn.Load(), RecordsOut: st.RecordsOut.Load(),
			Dropped: st.Dropped.Load(), DeadLetters: st.DeadLetters.Load(), Prefetch: prefetch, Produce: buffer(sink.Bytes()),
			Waiting: lane.Unpolled() + t.Waiting(),
		})
	}
	for e, edge := range dep.plan.Edges {
		for i := range dep.plan.Subtasks * dep.plan.Subtasks {
			source, target := i/dep.plan.Subtasks, i%dep.plan.Subtasks
			if ch := dep.mesh.Channel(e, source, target); ch != nil {
				to.Channels = append(to.Channels, jobstatus.Channel{
					Edge: edge.Name, From: source, To: target, Buffer: buffer(ch.Bytes(), ch.Window()),
				})
			}
		}
	}
}

func buffer(bytes, limit int64) jobstatus.Buffer {
	return jobstatus.Buffer{Bytes: bytes, LimitBytes: limit, Full: bytes >= limit}
}

// fill adds the counters of each open store.
func (s *states) fill(to *jobstatus.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.open {
		m := o.Metrics()
		to.States = append(to.States, jobstatus.OperatorState{
			Operator: o.operator, Subtask: o.subtask, Entries: m.Entries, Bytes: m.Bytes,
			LimitBytes: m.CacheBytes,
			DirtyBytes: m.DirtyBytes, FrozenBytes: m.FrozenBytes, StoredBytes: o.stored.Load(),
			Hits: m.Hits, Misses: m.Misses, ReloadShare: m.ReloadShare, ChangedBytes: m.Changed, UploadedBytes: m.Uploaded,
		})
	}
}
