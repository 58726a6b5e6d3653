package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// This file has the metrics of operators and of event time: watermarks, late records and disorder.

// operatorSeries are the metrics of the steps of the plan.
func operatorSeries() []series {
	labels := []string{"operator"}
	all := group[jobstatus.Operator]{
		items:  func(s *jobstatus.Status) []jobstatus.Operator { return s.Operators },
		labels: func(o jobstatus.Operator) []string { return []string{o.Operator} },
	}
	// timed is for values that mainly concern operators with a watermark. Other operators get a
	// sample only while their value is above 0.
	timed := func(value func(jobstatus.Operator) int64) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for _, o := range s.Operators {
				if o.Watermark.State != "" || value(o) > 0 {
					emit(float64(value(o)), o.Operator)
				}
			}
		}
	}
	return []series{
		{name: "weir_operator_info", labels: []string{"operator", "view"}, read: emitViews,
			help: "1 for each step of a SQL job, with its view or table. Join other metrics with it on operator."},
		{name: "weir_operator_records_in_total", counter: true, labels: labels,
			help: "Records that a step of the plan has received.",
			read: all.sum(func(o jobstatus.Operator) int64 { return o.RecordsIn })},
		{name: "weir_operator_records_out_total", counter: true, labels: labels,
			help: "Records that a step of the plan has emitted.",
			read: all.sum(func(o jobstatus.Operator) int64 { return o.RecordsOut })},
		{name: "weir_operator_late_records_total", counter: true, labels: labels,
			help: "Records that were too late for the operator and went to on_late.",
			read: timed(func(o jobstatus.Operator) int64 { return o.Late })},
		{name: "weir_operator_buffered_bytes", labels: labels,
			help: "Size of the records and timers that wait in the operator's state.",
			read: timed(func(o jobstatus.Operator) int64 { return o.BufferedBytes })},
		{name: "weir_operator_watermark_seconds", labels: labels,
			help: "Lowest watermark of the operator in this instance, since the Unix epoch. Absent while it is not a time.",
			read: func(s *jobstatus.Status, emit emit) {
				for _, o := range s.Operators {
					emitWatermark(emit, o.Watermark, o.Operator)
				}
			}},
	}
}

// emitViews emits 1 for each step of a SQL job, with the view or table that the step belongs to.
func emitViews(s *jobstatus.Status, emit emit) {
	for _, o := range s.Operators {
		if o.Location.View != "" {
			emit(1, o.Operator, o.Location.View)
		}
	}
}

// emitWatermark emits w in seconds since the Unix epoch. It emits nothing if w is missing, or is
// the beginning or the end of time.
func emitWatermark(emit emit, w jobstatus.Watermark, label string) {
	if w.Time != nil {
		emit(float64(w.Time.UnixMilli())/1000, label)
	}
}

// clockSeries are the metrics of sources with event time and of tables.
func clockSeries() []series {
	labels := []string{"source"}
	each := func(read func(*jobstatus.SourceClock, emit)) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for i := range s.Clocks {
				read(&s.Clocks[i], emit)
			}
		}
	}
	return []series{
		{name: "weir_source_watermark_seconds", labels: labels,
			help: "Lowest watermark of the partitions that this instance reads, since the Unix epoch. " +
				"Absent while it is not a time.",
			read: each(func(c *jobstatus.SourceClock, emit emit) { emitWatermark(emit, c.Watermark, c.Source) })},
		{name: "weir_source_watermark_partition", labels: labels,
			help: "Number of the partition with the lowest watermark in this instance.",
			read: each(func(c *jobstatus.SourceClock, emit emit) {
				if c.HeldBy != nil {
					emit(float64(*c.HeldBy), c.Source)
				}
			})},
		{name: "weir_source_partition_conditions", labels: []string{"source", "condition"},
			help: "Partitions of a source with event time or of a table that are idle, paused, loading, lagging, " +
				"behind an open_transaction, or have no_watermark.",
			read: each(emitConditions)},
		{name: "weir_source_idle_delayed_records_total", counter: true, labels: labels,
			help: "Records that were behind a watermark that idleness had raised. Their results may differ in a replay.",
			read: each(func(c *jobstatus.SourceClock, emit emit) { emit(float64(c.DelayedByIdleness), c.Source) })},
		{name: "weir_source_disorder_seconds", labels: labels,
			help: "How far records were behind the greatest event time of their partition. Set time.disorder to cover them.",
			histograms: func(s *jobstatus.Status, emit func(jobstatus.Histogram, ...string)) {
				for _, c := range s.Clocks {
					if len(c.Behind.Counts) > 0 {
						emit(c.Behind, c.Source)
					}
				}
			}},
	}
}

// emitConditions emits how many partitions of a source are in each condition, such as idle or
// paused. A condition without partitions gets 0.
func emitConditions(c *jobstatus.SourceClock, emit emit) {
	counts := map[string]float64{}
	for _, p := range c.Partitions {
		for _, name := range p.Conditions() {
			counts[name]++
		}
	}
	for _, name := range jobstatus.ConditionNames() {
		emit(counts[name], c.Source, name)
	}
}
