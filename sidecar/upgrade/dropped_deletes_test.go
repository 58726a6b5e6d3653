package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
)

const keyedPipeline = `version: 1
job: job
sources: {s: {topic: %s, format: json, fields: {id: int}%s}}
operators: {op: {from: s, %s}}
sinks: {out: {from: op, topic: out%s, postgres: {url: "postgres://db.invalid/d", table: t, key: id}}}`

func TestAnUpgradeFindsDroppedTombstones(t *testing.T) {
	const copies, keys, byID = "map: {id: id}", "key: id, map: {id: id}", ", key: id"
	const inTopic, counted = "a tombstone at offset 1", "dropped 2 tombstones"

	k := kafkatest.Fake(t)
	for name, c := range map[string]struct {
		source, operator, sink   string
		tombstone, edits, rolled bool
		dropped                  int64
		want                     string
		refused                  bool
	}{
		"key of an operator":    {operator: keys, tombstone: true, want: inTopic, refused: true},
		"key of the sink":       {operator: copies, sink: byID, tombstone: true, want: inTopic, refused: true},
		"counted":               {operator: copies, sink: byID, dropped: 2, want: counted, refused: true},
		"no tombstone":          {operator: keys},
		"from the record's key": {operator: copies, sink: ", key: key", tombstone: true, dropped: 2},
		"dropped on purpose":    {operator: "filter: value != nil", sink: byID, tombstone: true},
		"source as a table":     {source: ", table: true", operator: copies, sink: byID, tombstone: true},
		"perhaps filtered":      {operator: "filter: key != '1'", sink: byID, tombstone: true, want: inTopic},
		"on_error":              {source: ", on_error: drop", operator: keys, tombstone: true, want: inTopic},
		"Debezium":              {source: ", envelope: debezium, table: false", operator: keys, want: "may have deletes"},
		"edited":                {operator: keys, tombstone: true, edits: true, want: inTopic},
		"current release":       {operator: keys, tombstone: true, rolled: true},
	} {
		t.Run(name, func(t *testing.T) {
			topic := k.Endpoint.CreateTopic("s", 1)
			k.Endpoint.Produce(topic, kafkatest.Record{Key: []byte("1"), Value: []byte(`{"id":1}`)})
			if c.tombstone {
				k.Endpoint.Produce(topic, kafkatest.Record{Key: []byte("1")})
			}
			conf, err := config.Parse("job.yaml", fmt.Appendf(nil, keyedPipeline, topic, c.source, c.operator, c.sink), nil)
			if err != nil {
				t.Fatal(err)
			}

			job := &Job{Settings: settings.Settings{Graph: conf.Graph, Kafka: kafka.Options{
				Brokers: k.Endpoint.Brokers(), DialTimeout: kafkatest.Patience, ControlTimeout: kafkatest.Patience,
			}}}
			version, running := 5, revision.Earlier(&job.Settings)[4]
			if c.rolled {
				version = topology.PlanVersion
			}
			if c.edits {
				running = "another"
			}
			u := &Upgrade{job: job, running: running, Comparison: new(ops.Comparison), last: &checkpoint.Manifest{
				Plan: fmt.Sprintf(`{"plan_version":%d}`, version), Positions: []record.Position{{Source: "s", Topic: topic}},
				Totals: totals.List{{Node: "out.key", Cause: "delete_dropped", Count: c.dropped}},
			}}
			if err := u.runChecks(t.Context()); err != nil {
				t.Fatal(err)
			}

			got, refused := u.Comparison.Changes, len(u.Comparison.Refusals) > 0
			if (got == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) || refused != c.refused {
				t.Errorf("got %v, and a refusal: %t", got, refused)
			}
		})
	}
}
