package admin

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func calls(outages ...jobstatus.Outage) jobstatus.Service {
	return jobstatus.Service{
		Operator: "totals", Calls: 3, Events: 12, Retries: 1,
		Failures: map[jobstatus.CallFailure]int64{jobstatus.CallMisconfigured: 2},
		Outages:  outages,
		Batches:  jobstatus.BatchSizes{Bounds: []float64{1}, Counts: []int64{2, 1}},
		Latency:  jobstatus.Histogram{BoundsSeconds: []float64{0.5}, Counts: []int64{3, 0}, SumSeconds: 0.25},
	}
}

func TestServicesAddUp(t *testing.T) {
	short := jobstatus.Outage{Instance: "weir-0", Seconds: 2, Kind: jobstatus.CallNotNow, Error: "refused"}
	long := jobstatus.Outage{Instance: "weir-0", Seconds: 7, Kind: jobstatus.CallMisconfigured, Error: "status 401"}
	other := jobstatus.Outage{Instance: "weir-1", Seconds: 3, Kind: jobstatus.CallNotNow, Error: "refused"}
	first := calls(short)
	s := healthy()
	s.AddService(first)
	s.AddService(calls(long))
	s.AddShare(&jobstatus.Status{Services: []jobstatus.Service{calls(other)}})
	if got := s.Services[0].Outages; len(got) != 2 || got[0] != long || got[1] != other {
		t.Errorf("outages = %v, want the longest of each instance", got)
	}
	if first.Failures[jobstatus.CallMisconfigured] != 2 || first.Batches.Counts[0] != 2 || first.Outages[0] != short {
		t.Errorf("adding has changed the first part: %+v", first)
	}
	body := scrape(t, &Server{opts: Options{Job: jobWith(s), Metrics: NewMetrics()}})
	for _, line := range []string{
		`weir_service_calls_total{operator="totals"} 9`,
		`weir_service_events_total{operator="totals"} 36`,
		`weir_service_retries_total{operator="totals"} 3`,
		`weir_service_failures_total{kind="misconfigured",operator="totals"} 6`,
		`weir_service_failures_total{kind="failed",operator="totals"} 0`,
		`weir_service_unavailable_seconds{operator="totals"} 7`,
		`weir_service_batch_events_bucket{operator="totals",le="1"} 6`,
		`weir_service_batch_events_sum{operator="totals"} 36`,
		`weir_service_call_duration_seconds_sum{operator="totals"} 0.75`,
	} {
		if !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("missing: %s", line)
		}
	}
}
