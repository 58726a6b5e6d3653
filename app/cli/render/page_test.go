package render

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestAHealthyJobOfAnySizeFitsOnOneScreen(t *testing.T) {
	for size := range 40 {
		grow := func(s *jobstatus.Status) {
			for i := range size {
				name := fmt.Sprint("n", i)
				s.Members = append(s.Members, jobstatus.Member{Instance: name})
				s.Sources = append(s.Sources, jobstatus.SourcePartition{Source: name, Records: 1, Lag: 2})
				s.Outputs = append(s.Outputs, jobstatus.Output{Output: name})
				s.Deliveries = append(s.Deliveries, jobstatus.Delivery{Sink: name})
				s.States = append(s.States, jobstatus.OperatorState{Operator: name, StoredBytes: 1})
				s.Notices = append(s.Notices, jobstatus.Notice{Node: name, Text: "a note"})
			}
		}
		got := summaryOf(t, grow)
		if !strings.HasPrefix(got, "orders is healthy.") || strings.Count(got, "\n") > 24 {
			t.Fatalf("size %d:\n%s", size, got)
		}
		total := fmt.Sprintf("%d, with %d records and a lag of %d", size+1, size+7, 2*size)
		if !strings.Contains(got, "SOURCE") && (!strings.Contains(got, total) || !strings.Contains(got, "--verbose")) {
			t.Errorf("size %d has neither the sources nor their total:\n%s", size, got)
		}

		got = summaryOf(t, func(s *jobstatus.Status) {
			grow(s)
			s.Warnings = []string{"why"}
		})
		if strings.Count(got, "a note") != size || !strings.Contains(got, "SOURCE") {
			t.Errorf("size %d with a finding is shortened:\n%s", size, got)
		}
	}
}
