package jobstatus

import (
	"math"
	"strings"
	"testing"
)

// waitingJoin is the status of a join whose orders are a minute ahead of two quiet topics of rates.
func waitingJoin() *Status {
	clock := func(source string, greatest int64, idle bool) SourceClock {
		return SourceClock{
			Source: source, PartitionCount: 1, Time: &SourceTime{IdleSeconds: 10, FollowTable: true},
			Partitions: []PartitionClock{
				{Watermark: WatermarkOf(greatest), Greatest: WatermarkOf(greatest), CaughtUp: true, Idle: idle},
			},
		}
	}
	return &Status{
		Operators: []Operator{{
			Operator: "billed", BufferedBytes: 100,
			Sources: []string{"orders", "rates/eu", "rates/us"}, WaitsFor: []string{"orders", "rates"},
		}},
		Clocks: []SourceClock{
			clock("orders", noon+60_000, false), clock("rates/eu", noon, true), clock("rates/us", noon, true),
		},
	}
}

func TestTheVerdictNamesAQuietTableOnlyIfRecordsWaitForIt(t *testing.T) {
	const named = "The source rates is quiet at the event time 2026-01-01T12:00:00Z, which holds back billed."
	none := WatermarkOf(math.MinInt64)
	for name, c := range map[string]struct {
		change func(*Status)
		want   string
	}{
		"records wait":           {func(*Status) {}, named},
		"the orders are quiet":   {func(s *Status) { s.Clocks[0].Partitions[0].Idle = true }, named},
		"the default":            {func(*Status) {}, "give it time.idle: 10s; its records are then late"},
		"a stated choice":        {func(s *Status) { s.Clocks[2].Time.StatesFollow = true }, "give it time.follow: data;"},
		"no record waits":        {func(s *Status) { s.Operators[0].BufferedBytes = 0 }, ""},
		"one topic has records":  {func(s *Status) { s.Clocks[1].Partitions[0].Idle = false }, ""},
		"a partition is missing": {func(s *Status) { s.Clocks[1].PartitionCount = 2 }, ""},
		"a step with a TTL":      {func(s *Status) { s.Operators[0].WaitsFor = nil }, ""},
		"the disorder is longer": {func(s *Status) { s.Clocks[0].Time.DisorderSeconds = 60 }, ""},
		"a stream without records": {func(s *Status) {
			s.Clocks[0].Partitions[0] = PartitionClock{Watermark: none, Greatest: none, Idle: true}
			s.Clocks[1].ReadAsOf, s.Clocks[2].ReadAsOf = true, true
		}, ""},
	} {
		s, got := waitingJoin(), ""
		c.change(s)
		if d := quietTables(s); d != nil {
			got = d.Text + " " + d.Advice
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
