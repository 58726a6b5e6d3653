package render

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func summaryOf(t *testing.T, change func(*jobstatus.Status)) string {
	t.Helper()
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	s := jobstatus.Status{
		Time: now, State: jobstatus.Running, Attempt: 2, Started: now.Add(-2 * time.Hour),
		Identity:     jobstatus.Identity{Job: "orders", Instance: "weir-0", Version: "v1", Guarantee: "exactly_once"},
		Diagnosis:    &jobstatus.Diagnosis{Level: jobstatus.Healthy},
		Checkpoints:  jobstatus.Checkpoints{Committed: &jobstatus.Committed{ID: 41, Time: now.Add(-time.Second)}},
		Transactions: []jobstatus.Transaction{{Since: now}},
		Operators:    []jobstatus.Operator{{Operator: "totals.order"}},
		Sources:      []jobstatus.SourcePartition{{Source: "in", Topic: "orders", Records: 7}},
		Incidents: jobstatus.Incidents{
			Retries:  map[string]int64{"14": 3},
			Failures: []jobstatus.Failure{{Time: now.Add(-time.Hour), Error: "broker gone"}},
		},
	}
	change(&s)
	var b strings.Builder
	if err := Summary(&b, Screen{}, s, nil); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestAHealthyJobLooksHealthy(t *testing.T) {
	const want = `orders is healthy.

job           orders, exactly_once, instance weir-0, weir v1
state         running, attempt 2, up 2h
checkpoint    41 committed 1s ago

SOURCE   TOPIC    PARTITIONS   RECORDS   BYTES   LAG
in       orders   1            7         0 B     0
`
	if got := summaryOf(t, func(*jobstatus.Status) {}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTheLagOfAnUnavailableSourceIsUnknown(t *testing.T) {
	got := summaryOf(t, func(s *jobstatus.Status) { s.Sources[0].UnavailableSeconds = 20 })
	if !strings.HasSuffix(got, " unknown\n") {
		t.Errorf("got\n%s", got)
	}
}

func TestEveryOtherVerdictComesWithItsReason(t *testing.T) {
	const warned = "is running with warnings"
	for _, c := range []struct {
		verdict, reason string
		change          func(*jobstatus.Status)
	}{
		{"has failed", "broker gone", func(s *jobstatus.Status) { s.State = jobstatus.Failed }},
		{"is recovering", "broker gone", func(s *jobstatus.Status) { s.State = jobstatus.Recovering }},
		{"is running", "none committed yet", func(s *jobstatus.Status) { s.Checkpoints.Committed = nil }},
		{"is running", "not committed a", func(s *jobstatus.Status) { s.Checkpoints.Committed.Restored = true }},
		{"needs attention", "why", func(s *jobstatus.Status) { s.Deliveries = []jobstatus.Delivery{{Error: "why"}} }},
		{"is as the server says", "why", func(s *jobstatus.Status) {
			findings := []jobstatus.Finding{{Diagnosis: jobstatus.Diagnosis{Text: "why"}}}
			s.Verdict = &jobstatus.Verdict{Summary: "is as the server says", Findings: findings}
		}},
		{warned, "broker gone", func(s *jobstatus.Status) {
			s.Failures[0].Time = s.Time.Add(-time.Minute)
			s.Failures = slices.Repeat(s.Failures, 3)
		}},
		{warned, "why", func(s *jobstatus.Status) { s.Warnings = []string{"why"} }},
		{warned, "why", func(s *jobstatus.Status) { s.Notices = []jobstatus.Notice{{Text: "why", Warning: true}} }},
		{warned, "why", func(s *jobstatus.Status) { s.Members = []jobstatus.Member{{LeftOut: "why"}} }},
		{warned, "why", func(s *jobstatus.Status) { s.SavepointSchedule = &jobstatus.SavepointSchedule{Error: "why"} }},
		{warned, "2 rejected", func(s *jobstatus.Status) {
			s.Deliveries = []jobstatus.Delivery{{Rejected: 2}}
			s.Recent = &jobstatus.Recent{Records: s.RecordTotals()}
		}},
	} {
		got := summaryOf(t, c.change)
		if !strings.HasPrefix(got, "orders "+c.verdict+".\n") || !strings.Contains(got, c.reason) {
			t.Errorf("want %q and %q in:\n%s", c.verdict, c.reason, got)
		}
	}
}

func TestTheSummaryHasStoredStateAndTheFullestDisk(t *testing.T) {
	got := summaryOf(t, func(s *jobstatus.Status) {
		s.States = []jobstatus.OperatorState{
			{Operator: "totals", StoredBytes: 20 << 20, GrowthBytes: 1 << 20, GrowthSeconds: 600},
			{Operator: "totals", StoredBytes: 10 << 20, GrowthBytes: -3 << 20, GrowthSeconds: 600},
		}
		s.Disks = []jobstatus.Disk{
			{Instance: "weir-0", Setting: "state.dir", FreeBytes: 40 << 30, SizeBytes: 50 << 30},
			{Instance: "weir-1", Setting: "state.dir", FreeBytes: 30 << 30, SizeBytes: 50 << 30},
		}
	})

	const want = `
STATE OF   STORED   GROWTH
totals     30 MiB   -2.0 MiB in 10m

DISK OF     INSTANCE   SPACE
state.dir   weir-1     30 GiB of 50 GiB free
`
	if !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant the ending\n%s", got, want)
	}
}

func TestAJobWhoseCheckpointHangsIsNotCalledIdle(t *testing.T) {
	s := jobstatus.Status{State: jobstatus.Running, Time: time.Now()}
	s.Checkpoints.Committed = &jobstatus.Committed{ID: 8, Time: s.Time.Add(-time.Hour), IdleAt: s.Time.Add(-time.Minute)}
	s.Checkpoints.InProgress = []jobstatus.InProgress{{ID: 9}}
	if got := committedText(s); strings.Contains(got, "no input") {
		t.Errorf("the checkpoint line is %q", got)
	}
}

func TestTheSummaryShowsPreloads(t *testing.T) {
	move := &jobstatus.Preload{Subtasks: []int{2, 5}, Move: true, Bytes: 10 << 20, MissingBytes: 7 << 20}
	standby := &jobstatus.Preload{Subtasks: []int{1}, Bytes: 1 << 20, MissingBytes: 1 << 20, Error: "no room"}
	got := summaryOf(t, func(s *jobstatus.Status) {
		s.Members = []jobstatus.Member{
			{Instance: "a", Stopping: true}, {Instance: "b", Preload: move}, {Instance: "c", Preload: standby},
		}
	})

	for _, want := range []string{
		"stopping      a: works on until its state is preloaded",
		"preload       b: 3.0 MiB of 10 MiB for the move of subtasks [2 5]",
		"preload       c: 0 B of 1.0 MiB as the standby of subtasks [1]",
		"warning       c cannot preload state: no room",
		"Instance c cannot preload state: no room",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %q in:\n%s", want, got)
		}
	}
}
