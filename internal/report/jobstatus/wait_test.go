package jobstatus

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
)

const noon = 1767268800000

// timedShare is the status of an instance that reads one of the two partitions of orders.
func timedShare(partition int32, watermark int64) Status {
	return Status{
		Operators: []Operator{
			{Operator: "hourly", RecordsIn: 500, Watermark: WatermarkOf(watermark), Sources: []string{"orders"}},
		},
		Clocks: []SourceClock{{
			Source: "orders", PartitionCount: 2, Time: &SourceTime{DisorderSeconds: 5, IdleSeconds: 10},
			Partitions: []PartitionClock{
				{Partition: partition, Watermark: WatermarkOf(watermark), Greatest: WatermarkOf(watermark + 5000), CaughtUp: true},
			},
			Behind: Histogram{
				BoundsSeconds: []float64{0, 5, 30, 60}, Counts: []int64{400, 50, 50, 0, 0}, SumSeconds: 900, MaxSeconds: 42,
			},
		}},
	}
}

// timedJob is the status at the coordinator. Partition 1 is behind, and on another instance.
func timedJob(t *testing.T) Status {
	t.Helper()
	text, err := json.Marshal(timedShare(1, noon))
	var other Status
	if err == nil {
		err = json.Unmarshal(text, &other)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := timedShare(0, noon+60_000)
	s.AddShare(&other)
	return s
}

func TestWaitsNameThePartitionAndTheFix(t *testing.T) {
	none := WatermarkOf(math.MinInt64)
	table := SourceClock{
		Source: "customers", Table: true, PartitionCount: 1,
		Partitions: []PartitionClock{{Watermark: WatermarkOf(math.MaxInt64), Loading: true, Lag: 7}},
	}
	for name, c := range map[string]struct {
		change func(s *Status, p *PartitionClock)
		reason WaitReason
		text   string
	}{
		"steady": {
			func(*Status, *PartitionClock) {}, WaitData,
			"Partition 1 of orders holds the watermark at 2026-01-01T12:00:00Z: its greatest event time is 2026-01-01T12:00:05Z",
		},
		"never idle": {func(s *Status, p *PartitionClock) {
			s.Clocks[0].Time.IdleSeconds, p.Watermark, p.Greatest = 0, none, none
		}, WaitNoRecord, "Partition 1 of orders has no watermark yet: it has had no record, " +
			"and no idle timeout is set. Write a record to it, or set sources.orders.time.idle"},
		"raised": {
			func(_ *Status, p *PartitionClock) { p.Greatest = WatermarkOf(noon - 60_000) }, WaitData,
			"idleness or its start has raised it",
		},
		"not idle yet": {
			func(_ *Status, p *PartitionClock) { p.Watermark, p.Greatest = none, none }, WaitNoRecord, "idle for 10s",
		},
		"lag":      {func(_ *Status, p *PartitionClock) { p.CaughtUp, p.Lag = false, 9 }, WaitLag, "lags by 9 offsets"},
		"no fetch": {func(_ *Status, p *PartitionClock) { p.CaughtUp = false }, WaitLag, "broker does not respond"},
		"transaction": {
			func(_ *Status, p *PartitionClock) { p.CaughtUp, p.OpenTransaction, p.Lag = false, true, 2 },
			WaitTransaction, "commit or abort",
		},
		"one idle": {
			func(_ *Status, p *PartitionClock) { p.Idle = true }, WaitIdle,
			"which is partition 0 of orders. A record there counts once it has been in Kafka for 10s",
		},
		"quiet beside an unrelated source": {func(s *Status, p *PartitionClock) {
			other := timedShare(4, noon-1000).Clocks[0]
			other.Source, p.Idle, s.Clocks[0].Partitions[0].Idle = "payments", true, true
			s.Clocks = append(s.Clocks, other)
		}, WaitQuiet, "the whole topic is quiet"},
		"quiet": {
			func(s *Status, p *PartitionClock) { p.Idle, s.Clocks[0].Partitions[0].Idle = true, true }, WaitQuiet,
			"set sources.orders.time.follow to clock",
		},
		"wall clock": {
			func(s *Status, p *PartitionClock) { p.Idle, s.Clocks[0].Time.FollowClock = true, true }, WaitIdle,
			"follows the wall clock",
		},
		"unreported": {
			func(s *Status, _ *PartitionClock) { s.Clocks[0].PartitionCount = 3 }, WaitUnreported,
			"Not all partitions of orders",
		},
		"its table loads": {func(s *Status, _ *PartitionClock) {
			s.Clocks, s.Operators[0].Sources = append(s.Clocks, table), []string{"orders", "customers"}
		}, WaitLoading, "Table customers is still loading"},
		"another table loads": {
			func(s *Status, _ *PartitionClock) { s.Clocks = append(s.Clocks, table) }, WaitData, "Partition 1 of orders",
		},
		"paused for a table": {
			func(s *Status, p *PartitionClock) { s.Clocks, p.Paused = append(s.Clocks, table), true }, WaitLoading,
			"it is paused. Table customers",
		},
		"paused for a stream": {func(s *Status, p *PartitionClock) {
			other := timedShare(4, noon-1000).Clocks[0]
			other.Source, other.Partitions[0].CaughtUp, p.Paused = "payments", false, true
			s.Clocks = append(s.Clocks, other)
			s.Operators = append(s.Operators, Operator{Operator: "paid", Sources: []string{"orders", "payments"}})
		}, WaitPaused, "until partition 4 of payments catches up"},
		"backpressure": {func(s *Status, _ *PartitionClock) {
			s.Operators[0].Watermark, s.Channels = none, []Channel{{Edge: "e", Buffer: Buffer{Full: true}}}
		}, WaitData, "backpressure"},
	} {
		s := timedJob(t)
		c.change(&s, &s.Clocks[0].Partitions[1])
		if w := Complete(s).Operators[0].Wait; w == nil || w.Reason != c.reason || !strings.Contains(w.Text, c.text) {
			t.Errorf("%s: got %+v, want %s with %q", name, w, c.reason, c.text)
		}
	}
}

func TestSharesAreNotChangedByAddingThem(t *testing.T) {
	first, second := timedShare(1, noon), timedShare(0, noon-1)
	before, _ := json.Marshal(first)
	var s Status
	s.AddShare(&first)
	s.AddShare(&second)
	s = Complete(s)
	if after, _ := json.Marshal(first); string(after) != string(before) {
		t.Errorf("the share was\n%s\nand is now\n%s", before, after)
	}
	if o, c := s.Operators[0], s.Clocks[0]; o.RecordsIn != 1000 || o.Watermark.String() != "2026-01-01T11:59:59.999Z" ||
		*c.HeldBy != 0 || c.Behind.total() != 1000 {
		t.Errorf("got %+v and %+v", o, c)
	}
}

func TestLateRecordsGetAdvice(t *testing.T) {
	s := timedJob(t)
	if advice := Complete(s).Clocks[0].Advice; advice != "" {
		t.Errorf("without late records: %s", advice)
	}
	s.Operators[0].Late, s.Notices = 1, []Notice{{Node: "orders", Cause: "disorder", Count: 80, MaxSeconds: 30}}
	if advice := Complete(s).Clocks[0].Advice; !strings.Contains(advice, "time.disorder to") {
		t.Errorf("with one late record: %s", advice)
	}
	if remedy := s.disorderRemedy(&SourceClock{Source: "orders", Time: &SourceTime{DisorderSeconds: 5}},
		1.7e9); !strings.Contains(remedy, "time.unit") {
		t.Errorf("for a time in seconds: %s", remedy)
	}
	s.Operators[0].Late = 80
	if advice := Complete(s).Clocks[0].Advice; !strings.Contains(advice,
		"80 of 1000 records were late for hourly. 80 records of orders") ||
		!strings.Contains(advice, "Set sources.orders.time.disorder to 30s instead of 5s") {
		t.Errorf("with disorder: %s", advice)
	}
	s.Notices[0].Cause = "idleness"
	if advice := Complete(s).Clocks[0].Advice; strings.Contains(advice, "disorder") ||
		!strings.Contains(advice, "raise sources.orders.time.idle") {
		t.Errorf("with idleness: %s", advice)
	}
}
