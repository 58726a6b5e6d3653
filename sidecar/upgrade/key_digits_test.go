package upgrade

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/topology"
)

func TestAnUpgradeWarnsOfKeysThatWereCut(t *testing.T) {
	const former = 5
	for _, c := range []struct {
		typ, unit, option string
		planVersion       int
		wantsAWarning     bool
	}{
		{"TIMESTAMP(6)", "millis", "", former, true},
		{"TIMESTAMP(9)", "micros", "", former, true},
		{"TIMESTAMP(9)", "nanos", "", former, false},
		{"TIMESTAMP(6)", "millis", ", 'weir.excess_digits' = 'refuse'", former, false},
		{"TIMESTAMP(6)", "millis", "", topology.PlanVersion, false},
	} {
		script, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'shop';
			CREATE TABLE clicks (ts TIMESTAMP(9), n INT) WITH ('connector' = 'kafka', 'topic' = 'clicks', 'format' = 'json');
			CREATE TABLE latest (ts %s PRIMARY KEY NOT ENFORCED, n INT) WITH ('connector' = 'upsert-kafka',
			  'topic' = 'latest', 'format' = 'json', 'key.format' = 'avro', 'key.avro.schema' = '{"type":"record",
			  "name":"K","fields":[{"name":"ts","type":{"type":"long","logicalType":"local-timestamp-%s"}}]}'%s);
			INSERT INTO latest SELECT * FROM clicks;`, c.typ, c.unit, c.option), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(script.CloseSchemas)
		if err := script.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		job := new(Job)
		job.Settings.Graph = script.Graph
		last := &checkpoint.Manifest{Plan: fmt.Sprintf(`{"plan_version":%d}`, c.planVersion)}
		u := &Upgrade{job: job, running: "former", last: last, Comparison: new(ops.Comparison)}

		if err := u.runChecks(t.Context()); err != nil {
			t.Fatal(err)
		}
		warns := func(change topology.Change) bool { return change.Warning && change.Operator == "latest" }
		if slices.ContainsFunc(u.Comparison.Changes, warns) != c.wantsAWarning {
			t.Errorf("%+v: got the changes %v", c, u.Comparison.Changes)
		}
	}
}
