package view

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const backlogPipeline = `version: 1
job: job
sources:
  orders: {topic: orders, format: json}
operators:
  narrow: {from: orders, map: {fee: int(fee)}}
  totals: {from: narrow, key: key, aggregate: {n: sum(fee)}, ttl: 1h}
  unique: {from: narrow, key: key, deduplicate: {within: 1h}}
sinks:
  a: {from: totals, topic: a}
  b: {from: unique, topic: b}
`

func TestLookupsShowTheRecordsOfABacklog(t *testing.T) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("pipeline.yaml", []byte(backlogPipeline), nil)
	must(err)
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	job, err := offline.Start(offline.Options{
		Graph: c.Graph, Start: noon, Partitions: topology.Partitions{"orders": 2}, ReadAhead: 4 << 20,
	})
	must(err)

	hold := func(key string, partition int32, after time.Duration) {
		_, err := job.AppendHeld("orders", record.Record{
			Key: []byte(key), Value: []byte(`{"fee":7}`), Partition: partition, Timestamp: noon.Add(after).UnixMilli(),
		})
		must(err)
	}
	for partition, key := range map[int32]string{0: "ann", 1: "bob"} {
		hold(key, partition, 0)
		job.Deliver("orders", partition)
	}
	must(job.Commit(t.Context()))

	hold("ann", 0, 5*time.Hour)
	hold("eve", 1, time.Minute)
	job.SetClock(noon.Add(48 * time.Hour))
	job.Deliver("orders", 0)

	v, _ := viewOf(t, job)
	const waiting = `{"due":"2026-01-01T17:00:00Z","time":"2026-01-01T17:00:00Z","source":"orders",` +
		`"partition":0,"offset":1,"value":{"fee":7}}`
	for _, c := range []struct{ operator, key, want string }{
		{"totals", "bob", `"value":{"n":7}`},
		{"totals", "ann", `"value":{"n":7,"queue":[` + waiting + `]}`},
		{"unique", "ann", waiting},
	} {
		row, err := v.Get(t.Context(), c.operator, c.key)
		must(err)
		if got := string(row.AppendJSON(nil)); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
