package render

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

func TestTheStatusOfAScriptNamesViews(t *testing.T) {
	const step = "sums-group"
	s := jobstatus.Status{
		State:     jobstatus.Running,
		Operators: []jobstatus.Operator{{Operator: step, Location: scriptnames.Location{View: "sums", Line: 3}}},
		States:    []jobstatus.OperatorState{{Operator: step, StoredBytes: 10}, {Operator: step + ".rows", StoredBytes: 20}},
	}
	s.AddNotice(jobstatus.Notice{Node: step, Cause: "dead_letter", Count: 1})
	s.AddNotice(jobstatus.Notice{
		Node: step, Cause: "dead_letter", Count: 1, Location: scriptnames.Location{View: "sums", Column: "n", Line: 4},
	})
	s.Notices = s.ExplainedNotices(false)

	var short, verbose strings.Builder
	if err := errors.Join(Summary(&short, Screen{}, s, nil), Status(&verbose, Screen{}, s, nil)); err != nil {
		t.Fatal(err)
	}
	words := func(b *strings.Builder) string { return strings.Join(strings.Fields(b.String()), " ") }
	for _, want := range []string{"sums (for example column n, line 4) sent 2 records", "sums (line 3) 30 B"} {
		if got := words(&short); !strings.Contains(got, want) || strings.Contains(got, step) {
			t.Errorf("want %q and no step in\n%s", want, &short)
		}
	}
	if !strings.Contains(words(&verbose), step+" 0 0 sums (line 3)") {
		t.Errorf("no row maps the step to its view in\n%s", &verbose)
	}
}
