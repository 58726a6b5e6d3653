package observe

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

const pipeline = `version: 1
job: job
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  orders: {topic: orders, format: json, time: {disorder: 5s, idle: never}}
  clicks: {topic: clicks, format: json, time: {disorder: 1s}}
  plain: {topic: plain, format: json}
operators:
  totals: {from: orders, key: key, aggregate: {n: count()}}
  unique: {from: clicks, key: key, deduplicate: {within: 1h}}
  untimed: {from: plain, key: key, deduplicate: {within: 1h}}
sinks:
  a: {from: totals, topic: a}
  b: {from: unique, topic: b}
  c: {from: untimed, topic: c}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOperatorsOfARunningJob(t *testing.T) {
	c, err := config.Parse("pipeline.yaml", []byte(pipeline), nil)
	must(t, err)
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	job, err := offline.Start(offline.Options{
		Graph: c.Graph, Partitions: topology.Partitions{"orders": 2}, Subtasks: 2, Start: noon,
	})
	must(t, err)
	for _, topic := range []string{"orders", "clicks"} {
		for _, ago := range []int64{9000, 0, 3000} {
			_, err := job.Append(topic, record.Record{Key: []byte("k"), Value: []byte("{}"), Timestamp: noon.UnixMilli() - ago})
			must(t, err)
		}
	}
	must(t, job.Settle(t.Context()))
	job.SetClock(noon.Add(time.Second))
	must(t, job.Settle(t.Context()))
	var s jobstatus.Status
	FillOperators(&s, job.Plan(), []*task.Stats{job.Stats(0), job.Stats(1)},
		func(string, int32) Backlog { return Backlog{} })
	got := map[string]string{}
	for _, o := range s.Operators {
		got[o.Operator] = fmt.Sprint(o.RecordsIn, o.RecordsOut, o.BufferedBytes > 0, o.Sources,
			o.Watermark.State, o.Watermark.Time)
	}
	for _, c := range s.Clocks {
		got[c.Source] = fmt.Sprint(len(c.Partitions), c.Behind.Counts, c.Behind.MaxSeconds)
	}
	for name, want := range map[string]string{
		"totals.order": "3 0 true [orders]none<nil>", // partition 1 has had no record
		"unique":       "3 1 true [clicks]time2026-01-01 11:59:59 +0000 UTC",
		"untimed":      "0 0 false []<nil>",
		"orders":       "2 [2 0 0 1 0 0 0 0 0 0 0] 3",
		"plain":        "",
	} {
		if got[name] != want {
			t.Errorf("%s: got %q, want %q", name, got[name], want)
		}
	}
}

func TestSpecialTimesAreNoDates(t *testing.T) {
	for millis, want := range map[int64]string{
		record.NoTime: "none yet", record.Beginning: "before all times", record.Beginning + 1: "before all times",
		record.MinTime - 1: "before all times",
		record.MinTime:     "0001-01-01T00:00:00Z", record.MaxTime: "9999-12-31T23:59:59.999Z",
		record.MaxTime + 1: "unbounded", record.EndOfTime: "unbounded",
	} {
		if got := jobstatus.WatermarkOf(millis).String(); got != want {
			t.Errorf("%d: got %s, want %s", millis, got, want)
		}
	}
}
