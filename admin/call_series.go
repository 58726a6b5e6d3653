package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// This file has the metrics of the calls that a job makes to systems other than Kafka.

// deliverySeries are the metrics of delivery, which copies the committed records of a sink's topic
// to a destination, such as a service, a database or files.
func deliverySeries() []series {
	bySink := group[jobstatus.Delivery]{
		items:  func(s *jobstatus.Status) []jobstatus.Delivery { return s.Deliveries },
		labels: func(d jobstatus.Delivery) []string { return []string{d.Sink} },
	}
	labels := []string{"sink"}
	return []series{
		{name: "weir_deliver_lag", labels: labels,
			help: "Committed offsets of a sink's topic that are not delivered yet, including transaction markers.",
			read: bySink.sum(func(d jobstatus.Delivery) int64 { return d.Lag })},
		{name: "weir_deliver_age_seconds", labels: labels,
			help: "How long the oldest committed result has waited for its destination; 0 if none waits.",
			read: bySink.most(func(d jobstatus.Delivery) int64 { return int64(d.AgeSeconds) })},
		{name: "weir_deliver_records_total", counter: true, labels: labels,
			help: "Delivered records that the service has acknowledged, the database has committed, " +
				"or a sink has taken for its files.",
			read: bySink.sum(func(d jobstatus.Delivery) int64 { return d.Records })},
		{name: "weir_deliver_rejected_total", counter: true, labels: labels,
			help: "Refused records that a sink has written to its table or directory of rejects.",
			read: bySink.sum(func(d jobstatus.Delivery) int64 { return d.Rejected })},
		{name: "weir_deliver_left_alone_total", counter: true, labels: labels,
			help: "Records that a sink with ON CONFLICT DO NOTHING has skipped, because their rows exist.",
			read: bySink.sum(func(d jobstatus.Delivery) int64 { return d.LeftAlone })},
		{name: "weir_deliver_blocked_seconds", labels: labels,
			help: "Longest time for which the delivery of a partition has been failing; 0 if none fails.",
			read: bySink.most(func(d jobstatus.Delivery) int64 { return int64(d.BlockedSeconds) })},
	}
}

// serviceSeries are the metrics of calls to services.
func serviceSeries() []series {
	labels := []string{"operator"}
	all := group[jobstatus.Service]{
		items:  func(s *jobstatus.Status) []jobstatus.Service { return s.Services },
		labels: func(s jobstatus.Service) []string { return []string{s.Operator} },
	}
	histograms := func(
		of func(jobstatus.Service) jobstatus.Histogram,
	) func(*jobstatus.Status, func(jobstatus.Histogram, ...string)) {
		return func(s *jobstatus.Status, emit func(jobstatus.Histogram, ...string)) {
			for _, service := range s.Services {
				emit(of(service), service.Operator)
			}
		}
	}
	return []series{
		{name: "weir_service_calls_total", counter: true, labels: labels,
			help: "Calls with events that an operator or a delivering sink has made to its service, including failed ones.",
			read: all.sum(func(s jobstatus.Service) int64 { return s.Calls })},
		{name: "weir_service_events_total", counter: true, labels: labels,
			help: "Events in those calls. A repeated event counts again.",
			read: all.sum(func(s jobstatus.Service) int64 { return s.Events })},
		{name: "weir_service_retries_total", counter: true, labels: labels,
			help: "Calls that repeat a failed call, including the calls without events during an outage.",
			read: all.sum(func(s jobstatus.Service) int64 { return s.Retries })},
		{name: "weir_service_failures_total", counter: true, labels: []string{"operator", "kind"},
			help: "Failed calls, by kind: not_now, misconfigured or failed.", read: emitCallFailures},
		{name: "weir_service_unavailable_seconds", labels: labels,
			help: "How long the service has been unavailable to this instance; 0 while it is available.", read: emitOutages},
		{name: "weir_service_batch_events", labels: labels, help: "Events in one call.",
			histograms: histograms(func(s jobstatus.Service) jobstatus.Histogram {
				return jobstatus.BatchHistogram(s.Batches, s.Events)
			})},
		{name: "weir_service_call_duration_seconds", labels: labels,
			help:       "Time from the start of a call to the end of its reply.",
			histograms: histograms(func(s jobstatus.Service) jobstatus.Histogram { return s.Latency })},
	}
}

func emitCallFailures(s *jobstatus.Status, emit emit) {
	for _, service := range s.Services {
		for _, kind := range jobstatus.CallFailures() {
			emit(float64(service.Failures[kind]), service.Operator, string(kind))
		}
	}
}

// emitOutages emits the longest current outage of each service in seconds, or 0 if it has none.
func emitOutages(s *jobstatus.Status, emit emit) {
	for _, service := range s.Services {
		var longest float64
		for _, o := range service.Outages {
			longest = max(longest, o.Seconds)
		}
		emit(longest, service.Operator)
	}
}
