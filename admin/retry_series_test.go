package admin

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestWaitingRetriesAreSummedAndJudged(t *testing.T) {
	for verdict, full := range map[string]bool{"retrying": false, "retries_full": true} {
		job := jobWith(with(func(s *jobstatus.Status) {
			*s = jobstatus.Status{State: jobstatus.Running, Checkpoints: s.Checkpoints} // a warning would come first
			s.AddOperator(jobstatus.Operator{Operator: "p",
				Retries: &jobstatus.KeyRetries{Keys: 1, Events: 2, Bytes: 30, Scheduled: 4, Full: full}})
			s.AddOperator(jobstatus.Operator{Operator: "p",
				Retries: &jobstatus.KeyRetries{Keys: 1, Events: 5, Bytes: 60, Exhausted: 3}})
		}))
		body := scrape(t, &Server{opts: Options{Job: job, Metrics: NewMetrics()}})

		for _, line := range []string{
			`weir_job_verdict{verdict="` + verdict + `"} 1`,
			`weir_retry_waiting_keys{operator="p"} 2`,
			`weir_retry_waiting_events{operator="p"} 7`,
			`weir_retry_waiting_bytes{operator="p"} 90`,
			`weir_retry_scheduled_total{operator="p"} 4`,
			`weir_retry_exhausted_total{operator="p"} 3`,
		} {
			if !strings.Contains(body, "\n"+line+"\n") {
				t.Errorf("missing: %s", line)
			}
		}
	}
}
