package main

import (
	"testing"
	"time"
)

// TestRunsAreLongEnough checks each backlog against the highest rate of the published runs. The first
// and the last commit of a run do not count, so a short run can end without a measurement.
func TestRunsAreLongEnough(t *testing.T) {
	const leastCommits = 4
	for _, w := range workloads() {
		published, err := readReport("../../../docs/peers", w.id)
		if err != nil {
			t.Errorf("workload %s has no published runs: %v", w.id, err)
			continue
		}
		for _, run := range published.results {
			if run.Rate == 0 { // the input came at a fixed rate
				continue
			}
			lasts := time.Duration(float64(w.records-w.start()) / run.Rate * float64(time.Second))
			if lasts < leastCommits*w.intervals[0] {
				t.Errorf("workload %s is measured for only %v with %s", w.id, lasts, run.System)
			}
		}
	}
}
