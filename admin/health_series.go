package admin

import (
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
)

// This file has the metrics that warn of trouble: expiring certificates, input that retention may
// delete, notices, overdue savepoints, broker quotas and lost trace spans.

// credentialSeries are the metrics of certificates and secret files. The label setting is the
// configuration key that names the file.
func credentialSeries() []series {
	each := func(of func(*jobstatus.Status, jobstatus.Certificate) time.Duration) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for _, c := range s.Credentials.Certificates {
				emit(of(s, c).Seconds(), c.Setting)
			}
		}
	}
	labels := []string{"setting"}
	return []series{
		{name: "weir_certificate_left_seconds", labels: labels,
			help: "Time until the certificate that a key names expires; negative afterwards.",
			read: each(func(s *jobstatus.Status, c jobstatus.Certificate) time.Duration { return c.NotAfter.Sub(s.Time) })},
		{name: "weir_certificate_lifetime_seconds", labels: labels, help: "Time for which that certificate was issued.",
			read: each(func(_ *jobstatus.Status, c jobstatus.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) })},
		{name: "weir_secret_files_unusable", help: "Keys whose secret or certificate files are missing, " +
			"empty or invalid; the last good content stays in use.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(len(s.Credentials.Unusable))) }},
	}
}

// inputSeries tell whether Kafka's retention may delete input that a restore of the last committed
// checkpoint would read. Status.Inputs also has entries for savepoints, which are left out.
func inputSeries() []series {
	each := func(s *jobstatus.Status, f func(jobstatus.InputRisk)) {
		for _, r := range s.Inputs {
			if r.Savepoint == "" {
				f(r)
			}
		}
	}
	labels := []string{"source", "topic"}
	return []series{
		{name: "weir_source_retention_left_seconds", labels: labels,
			help: "How long the input after the last committed checkpoint stays in Kafka at least, " +
				"in the partition with the least left; only at the " +
				"coordinator, and absent if retention is unlimited or unknown.",
			read: func(s *jobstatus.Status, emit emit) {
				each(s, func(r jobstatus.InputRisk) {
					if r.LeftSeconds != nil {
						emit(*r.LeftSeconds, r.Source, r.Topic)
					}
				})
			}},
		{name: "weir_source_retention_risk", labels: labels,
			help: "1 if retention may delete input before it is processed, because the job is stalled or lags; " +
				"2 if less than a tenth of its time is " +
				"left; 3 if input after the last committed checkpoint is deleted; 0 otherwise. Only at the coordinator.",
			read: func(s *jobstatus.Status, emit emit) {
				each(s, func(r jobstatus.InputRisk) {
					emit(map[jobstatus.InputLevel]float64{
						jobstatus.InputNear: 1, jobstatus.InputUrgent: 2, jobstatus.InputGone: 3,
					}[r.Level], r.Source, r.Topic)
				})
			}},
	}
}

// noticeSeries are the metrics of notices. A notice counts the records of a source, a step or a
// sink that were treated unusually for one cause, such as being late; see package notice.
func noticeSeries() []series {
	each := func(wanted func(notice.Cause) bool) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for _, n := range s.Notices {
				if cause, known := notice.Parse(n.Cause); known && wanted(cause) {
					emit(float64(n.Count), n.Node, n.Cause)
				}
			}
		}
	}
	// Delays have their own metric below. Some causes (IsJoinProgress) are counted only so that
	// Weir can detect a join that never matches. They have no metric.
	ofOperator := func(c notice.Cause) bool { return !c.IsDelay() && !c.IsJoinProgress() }
	return []series{
		{name: "weir_operator_notices_total", counter: true, labels: []string{"operator", "cause"}, read: each(ofOperator),
			help: "Records of a step or a sink that were late, dropped, unmatched or cut, " +
				"or that show a likely mistake. Absent until the cause occurs."},
		{name: "weir_source_delayed_records_total", counter: true, labels: []string{"source", "cause"},
			read: each(notice.Cause.IsDelay),
			help: "Records that were behind the watermark of their partition: by " + delayNames() +
				". Absent until the cause occurs."},
	}
}

// delayNames lists the causes for which a record can be behind its watermark. They are consecutive
// constants that begin with notice.Disorder.
func delayNames() string {
	var names []string
	for c := notice.Disorder; c.IsDelay(); c++ {
		names = append(names, c.String())
	}
	return strings.Join(names, ", ")
}

// savepointSeries are the metrics of scheduled savepoints.
func savepointSeries() []series {
	return []series{
		{name: "weir_savepoint_age_seconds",
			help: "Age of the newest scheduled savepoint; if there is none, " +
				"the time since the instance began to coordinate. Only the coordinator has it.",
			read: func(s *jobstatus.Status, emit emit) {
				if p := s.SavepointSchedule; p != nil && p.Active {
					emit(p.AgeSeconds)
				}
			}},
		{name: "weir_savepoint_interval_seconds",
			help: "Configured time between two scheduled savepoints; absent without a schedule.",
			read: func(s *jobstatus.Status, emit emit) {
				if p := s.SavepointSchedule; p != nil {
					emit(p.IntervalSeconds)
				}
			}},
		{name: "weir_savepoint_failures_total", counter: true,
			help: "Failed attempts to create a scheduled savepoint or to delete old ones; absent without a schedule.",
			read: func(s *jobstatus.Status, emit emit) {
				if p := s.SavepointSchedule; p != nil {
					emit(float64(p.Failures))
				}
			}},
	}
}

// throttleSeries are the metrics of broker quotas. Each kind of request has a sample, which is 0
// until a broker throttles it.
func throttleSeries() []series {
	each := func(value func(jobstatus.Throttle) float64) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			values := map[string]float64{"produce": 0, "fetch": 0, "other": 0}
			for _, t := range s.Throttles {
				values[t.Request] = value(t)
			}
			for request, v := range values {
				emit(v, request)
			}
		}
	}
	return []series{
		{name: "weir_kafka_throttled_responses_total", counter: true, labels: []string{"request"},
			help: "Responses in which a broker imposed a wait because of a quota, by request: produce, fetch or other.",
			read: each(func(t jobstatus.Throttle) float64 { return float64(t.Responses) })},
		{name: "weir_kafka_throttle_seconds_total", counter: true, labels: []string{"request"},
			help: "Waits that the brokers imposed because of a quota, summed over all connections.",
			read: each(func(t jobstatus.Throttle) float64 { return t.Seconds })},
	}
}

func tracingSeries() []series {
	return []series{{
		name: "weir_trace_spans_total", counter: true, labels: []string{"outcome"},
		help: "Spans that the trace collector has accepted (exported) or that are lost (dropped); absent without tracing.",
		read: func(s *jobstatus.Status, emit emit) {
			if t := s.Tracing; t != nil {
				emit(float64(t.Exported), "exported")
				emit(float64(t.Dropped), "dropped")
			}
		},
	}}
}
