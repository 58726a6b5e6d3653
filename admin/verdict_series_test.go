package admin

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// clusterWorker knows of commits and of other instances only from the status of the whole job.
type clusterWorker struct{ *fakeJob }

func (w clusterWorker) Brief() jobstatus.Status { return w.Status() }

func (clusterWorker) Own() jobstatus.Status {
	return jobstatus.Status{
		State: jobstatus.Running, Peers: &jobstatus.Peers{},
		Disks:  []jobstatus.Disk{{Setting: "state.dir", FreeBytes: 3, SizeBytes: 90, Low: true}},
		States: []jobstatus.OperatorState{{Operator: "n", StoredBytes: 5, GrowthBytes: -2}, {Operator: "n", StoredBytes: 6}},
	}
}

func TestAWorkerExportsTheVerdictOfTheJobAndItsOwnStorage(t *testing.T) {
	job := jobWith(with(func(s *jobstatus.Status) { s.Deliveries = []jobstatus.Delivery{{Sink: "db", Error: "refused"}} }))
	body := scrape(t, &Server{opts: Options{Job: clusterWorker{job}, Metrics: NewMetrics()}})

	for _, line := range []string{
		`weir_job_verdict{verdict="sink_blocked"} 1`,
		`weir_job_verdict{verdict="healthy"} 0`,
		`weir_state_stored_bytes{operator="n"} 11`,
		`weir_state_growth_bytes{operator="n"} -2`,
		`weir_disk_free_bytes{setting="state.dir"} 3`,
		`weir_disk_size_bytes{setting="state.dir"} 90`,
		`weir_disk_low{setting="state.dir"} 1`,
	} {
		if !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("missing: %s", line)
		}
	}
}
