package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// keyRetrySeries are the metrics of operators with the option retry. Such an operator keeps a
// postponed event, and the later events of its key, in the state while other keys go on.
func keyRetrySeries() []series {
	labels := []string{"operator"}
	each := func(value func(*jobstatus.KeyRetries) int64) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for _, o := range s.Operators {
				if o.Retries != nil {
					emit(float64(value(o.Retries)), o.Operator)
				}
			}
		}
	}

	return []series{
		{name: "weir_retry_waiting_keys", labels: labels, help: "Keys with an event that waits for a retry.",
			read: each(func(r *jobstatus.KeyRetries) int64 { return r.Keys })},
		{name: "weir_retry_waiting_events", labels: labels, help: "Events that wait for a retry, or behind one.",
			read: each(func(r *jobstatus.KeyRetries) int64 { return r.Events })},
		{name: "weir_retry_waiting_bytes", labels: labels, help: "Size of the events that wait for a retry, or behind one.",
			read: each(func(r *jobstatus.KeyRetries) int64 { return r.Bytes })},
		{name: "weir_retry_scheduled_total", counter: true, labels: labels, help: "Retries that RetryKey has scheduled.",
			read: each(func(r *jobstatus.KeyRetries) int64 { return r.Scheduled })},
		{name: "weir_retry_exhausted_total", counter: true, labels: labels,
			help: "Events that went to on_error after their last try.",
			read: each(func(r *jobstatus.KeyRetries) int64 { return r.Exhausted })},
	}
}
