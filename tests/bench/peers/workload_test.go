package main

import (
	"testing"
	"time"
)

// highestRates has the most records a second that any system has reached in each workload. It is 0
// where the input comes at a fixed rate.
var highestRates = map[string]float64{
	"1": 2_134_716, "2": 1_875_976, "2-10m": 1_052_138, "2-100m": 200_087, "2-full": 438_531, "2-rare": 2_346_371,
	"6": 21_907, "scale-partitions": 2_801_444, "scale-sinks": 1_860_147,
	"7": 0, "9": 0, "9-count": 0, "9-half": 0, "9-load": 0,
}

// TestRunsAreLongEnough checks each backlog against its highest rate. The first and the last commit
// of a run do not count, so a short run can end without a measurement.
func TestRunsAreLongEnough(t *testing.T) {
	const leastCommits = 4
	for _, w := range workloads() {
		rate, known := highestRates[w.id]
		if !known {
			t.Errorf("workload %s has no entry in highestRates", w.id)
		}
		if rate == 0 {
			continue
		}

		lasts := time.Duration(float64(w.records-w.start()) / rate * float64(time.Second))
		if lasts < leastCommits*w.intervals[0] {
			t.Errorf("workload %s is measured for only %v", w.id, lasts)
		}
	}
}
