package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
)

const paymentsScript = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE payments (id INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');
CREATE TABLE totals (id INT PRIMARY KEY, n INT NOT NULL)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%s', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO totals %s`

func TestAnUpgradeFindsTheNullsThatWouldStopTheJob(t *testing.T) {
	const copies, sums = "SELECT id, n FROM payments", "SELECT id, SUM(n) FROM payments GROUP BY id"
	const ignores = "; SET 'table.exec.sink.not-null-enforcer' = 'IGNORE'"
	row := func(id, n string) kafkatest.Record {
		return kafkatest.Record{Key: []byte(`{"id":` + id + `}`), Value: []byte(`{"id":` + id + `,"n":` + n + `}`)}
	}
	nullKey, replaced := []kafkatest.Record{row("null", "1")}, []kafkatest.Record{row("1", "null"), row("1", "2")}

	k := kafkatest.Fake(t)
	for name, c := range map[string]struct {
		query         string
		records       []kafkatest.Record
		edits, rolled bool
		want          string
	}{
		"null key":         {query: copies, records: nullKey, want: "column id, at offset 0"},
		"null in a stream": {query: copies, records: replaced, want: "column n, at offset 0"},
		"null that stays":  {query: sums, records: append(replaced, row("2", "null")), want: "column n, at offset 2"},
		"replaced null":    {query: sums, records: replaced},
		"edited":           {query: copies, records: nullKey, edits: true, want: "column id"},
		"way on":           {query: copies + ignores, records: nullKey},
		"current release":  {query: copies, records: nullKey, rolled: true},
	} {
		topic := k.Endpoint.CreateTopic("totals", 1)
		k.Endpoint.Produce(topic, c.records...)
		conf, err := config.Parse("job.sql", fmt.Appendf(nil, paymentsScript, topic, c.query), nil)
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
			Plan: fmt.Sprintf(`{"plan_version":%d}`, version), Outputs: []checkpoint.Topic{{Topic: topic}},
		}}
		if err := u.runChecks(t.Context()); err != nil {
			t.Fatal(err)
		}

		got, refused := u.Comparison.Changes, len(u.Comparison.Refusals) > 0
		if (got == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) ||
			refused != (c.want != "" && !c.edits) {
			t.Errorf("%s: got %v, and a refusal: %t", name, got, refused)
		}
	}
}
