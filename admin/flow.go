package admin

import (
	"slices"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file has the metrics of the flow of records through a job: sources, subtasks, the channels
// between subtasks, keyed state and output topics. table in series.go collects them.

// sourceSeries are the metrics of the input, aggregated over the partitions of each source and
// topic.
func sourceSeries() []series {
	labels := []string{"source", "topic"}
	of := group[jobstatus.SourcePartition]{
		items:  func(s *jobstatus.Status) []jobstatus.SourcePartition { return s.Sources },
		labels: func(p jobstatus.SourcePartition) []string { return []string{p.Source, p.Topic} },
	}
	return []series{
		{name: "weir_source_records_total", counter: true, labels: labels, help: "Records handed to the operators.",
			read: of.sum(func(p jobstatus.SourcePartition) int64 { return p.Records })},
		{name: "weir_source_bytes_total", counter: true, labels: labels,
			help: "Bytes of the records that were read, as Kafka encodes them, after decompression.",
			read: of.sum(func(p jobstatus.SourcePartition) int64 { return p.Bytes })},
		{name: "weir_source_partitions", labels: labels, help: "Partitions that are read.",
			read: of.sum(func(jobstatus.SourcePartition) int64 { return 1 })},
		{name: "weir_source_lag_records", labels: labels,
			help: "Offsets between what was fetched and the end of the log, over all partitions.",
			read: of.sum(func(p jobstatus.SourcePartition) int64 { return p.Lag })},
		{name: "weir_source_lag_max_records", labels: labels,
			help: "Lag in offsets of the partition that is furthest behind.",
			read: of.most(func(p jobstatus.SourcePartition) int64 { return p.Lag })},
		{name: "weir_source_unavailable_seconds", labels: labels,
			help: "The longest time for which the fetches of a partition have failed. Its lag is not updated meanwhile.",
			read: of.most(func(p jobstatus.SourcePartition) int64 { return p.UnavailableSeconds })},
	}
}

func outputSeries() []series {
	labels := []string{"output", "topic"}
	of := group[jobstatus.Output]{
		items:  func(s *jobstatus.Status) []jobstatus.Output { return s.Outputs },
		labels: func(o jobstatus.Output) []string { return []string{o.Output, o.Topic} },
	}
	return []series{
		{name: "weir_output_records_total", counter: true, labels: labels,
			help: "Records that the brokers have acknowledged.",
			read: of.sum(func(o jobstatus.Output) int64 { return o.Records })},
		{name: "weir_output_bytes_total", counter: true, labels: labels, help: "Bytes that the brokers have acknowledged.",
			read: of.sum(func(o jobstatus.Output) int64 { return o.Bytes })},
	}
}

// subtaskSeries are the metrics of the subtasks and their Kafka buffers, summed over the instance.
func subtaskSeries() []series {
	of := group[jobstatus.Subtask]{
		items:  func(s *jobstatus.Status) []jobstatus.Subtask { return s.Subtasks },
		labels: func(jobstatus.Subtask) []string { return nil },
	}
	return slices.Concat(
		[]series{
			{name: "weir_subtasks", help: "Subtasks of this instance.",
				read: of.sum(func(jobstatus.Subtask) int64 { return 1 })},
			{name: "weir_waiting_records", help: "Records that are fetched and not processed: in buffers, " +
				"or not answered by a service. The lag does not include them.",
				read: of.sum(func(t jobstatus.Subtask) int64 { return t.Waiting })},
			{name: "weir_records_dropped_total", counter: true,
				help: "Records that an operator could not process and that were left out, by on_error: drop.",
				read: of.sum(func(t jobstatus.Subtask) int64 { return t.Dropped })},
			{name: "weir_dead_letters_total", counter: true,
				help: "Records that an operator could not process and that went to a topic for dead letters.",
				read: of.sum(func(t jobstatus.Subtask) int64 { return t.DeadLetters })},
		},
		bufferSeries("weir_prefetch", "what is fetched and not processed", nil, of,
			func(t jobstatus.Subtask) jobstatus.Buffer { return t.Prefetch }),
		bufferSeries("weir_produce_buffer", "what is processed and not acknowledged", nil, of,
			func(t jobstatus.Subtask) jobstatus.Buffer { return t.Produce }),
	)
}

// channelSeries are the metrics of the channels between subtasks, summed for each edge of the plan.
func channelSeries() []series {
	of := group[jobstatus.Channel]{
		items:  func(s *jobstatus.Status) []jobstatus.Channel { return s.Channels },
		labels: func(c jobstatus.Channel) []string { return []string{c.Edge} },
	}
	return bufferSeries("weir_channel", "records in flight between subtasks", []string{"edge"}, of,
		func(c jobstatus.Channel) jobstatus.Buffer { return c.Buffer })
}

// bufferSeries returns the three metrics of one kind of bounded buffer: its size, its limit, and
// how many are full. name is their prefix, and the parameter what describes the content for the
// help text. buffer picks the buffer from each item of the group.
func bufferSeries[T any](name, what string, labels []string, of group[T], buffer func(T) jobstatus.Buffer) []series {
	return []series{
		{name: name + "_bytes", labels: labels, help: "Memory of " + what + ", over all subtasks.",
			read: of.sum(func(t T) int64 { return buffer(t).Bytes })},
		{name: name + "_limit_bytes", labels: labels, help: "Bound of " + name + "_bytes.",
			read: of.sum(func(t T) int64 { return buffer(t).LimitBytes })},
		{name: name + "_full", labels: labels, help: "How many of these buffers are full, which causes backpressure.",
			read: of.sum(func(t T) int64 { return int64(jobstatus.OneIf(buffer(t).Full)) })},
	}
}

// stateSeries are the metrics of keyed state, summed over the subtasks of each operator. At a
// barrier, a subtask freezes its changes since the last checkpoint: it sets them aside to be made
// durable.
func stateSeries() []series {
	labels := []string{"operator"}
	of := group[jobstatus.OperatorState]{
		items:  func(s *jobstatus.Status) []jobstatus.OperatorState { return s.States },
		labels: func(o jobstatus.OperatorState) []string { return []string{o.Operator} },
	}
	return []series{
		{name: "weir_state_entries", labels: labels, help: "Entries of keyed state that memory holds.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.Entries })},
		{name: "weir_state_bytes", labels: labels, help: "Memory of keyed state.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.Bytes })},
		{name: "weir_state_stored_bytes", labels: labels, help: "Size of keyed state in its latest checkpoint.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.StoredBytes })},
		{name: "weir_state_growth_bytes", labels: labels,
			help: "Change of that size in the last hour, or since the subtask came to this process.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.GrowthBytes })},
		{name: "weir_state_limit_bytes", labels: labels,
			help: "Memory of keyed state beyond which it goes to disk, with state.backend pebble.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.LimitBytes })},
		{name: "weir_state_dirty_bytes", labels: labels, help: "Size of the changes that the last checkpoint froze.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.DirtyBytes })},
		{name: "weir_state_frozen_bytes", labels: labels, help: "Size of frozen changes that are not durable yet.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.FrozenBytes })},
		{name: "weir_state_hits_total", counter: true, labels: labels, help: "Accesses to keys that were in memory.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.Hits })},
		{name: "weir_state_misses_total", counter: true, labels: labels,
			help: "Accesses to keys that had to be looked up on disk.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.Misses })},
		{name: "weir_state_changed_bytes_total", counter: true, labels: labels,
			help: "Size of the changes that checkpoints froze.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.ChangedBytes })},
		{name: "weir_state_uploaded_bytes_total", counter: true, labels: labels,
			help: "Bytes of state that were uploaded to the checkpoint store, base snapshots included.",
			read: of.sum(func(o jobstatus.OperatorState) int64 { return o.UploadedBytes })},
	}
}
