package render

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestTheSummaryShowsTheRecordsThatWaitInTheJob(t *testing.T) {
	s := jobstatus.Status{State: jobstatus.Running, Subtasks: []jobstatus.Subtask{{Waiting: 60_000}, {Waiting: 9000}}}
	s.AddOperator(jobstatus.Operator{Operator: "totals", WaitingForTTL: 1000})
	s.AddOperator(jobstatus.Operator{Operator: "totals", WaitingForTTL: 234})

	var text strings.Builder
	if err := Summary(&text, Screen{}, s, nil); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"69,000 fetched and not processed", "1,234 in totals"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the summary lacks %q:\n%s", want, &text)
		}
	}
}
