package upgrade

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/topology"
)

func TestAnUpgradeTellsOfChangedResults(t *testing.T) {
	const former = 5
	const ofText = "JSON_VALUE(CAST(settings AS STRING), '$.plan')"
	for _, c := range []struct {
		typ, value     string
		planVersion    int
		warns, refuses bool
	}{
		{"VARIANT", "CAST(settings['plan'] AS STRING)", former, true, false},
		{"VARIANT", ofText, former, false, true},
		{"STRING", ofText, former, false, false}, // the advice of the refusal
		{"VARIANT", ofText, topology.PlanVersion, false, false},
		{"DOUBLE", "CAST(RANK() OVER (ORDER BY settings) AS STRING)", former, true, false},
		{"INT", "CAST(RANK() OVER (ORDER BY settings) AS STRING)", former, false, false},
	} {
		script, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'shop';
			CREATE TABLE users (id INT PRIMARY KEY NOT ENFORCED, settings %s)
			WITH ('connector' = 'kafka', 'topic' = 'users', 'format' = 'debezium-json');
			CREATE TABLE plans (id INT PRIMARY KEY NOT ENFORCED, v STRING)
			WITH ('connector' = 'upsert-kafka', 'topic' = 'plans', 'key.format' = 'json', 'format' = 'json');
			INSERT INTO plans SELECT id, %s FROM users;`, c.typ, c.value), nil)
		if err != nil {
			t.Fatal(err)
		}
		job := new(Job)
		job.Settings.Graph = script.Graph
		last := &checkpoint.Manifest{Plan: fmt.Sprintf(`{"plan_version":%d}`, c.planVersion)}
		u := &Upgrade{job: job, running: "former", last: last, Comparison: new(ops.Comparison)}

		if err := u.runChecks(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := u.Comparison; (got.Changes != nil) != c.warns || (got.Refusals != nil) != c.refuses {
			t.Errorf("%+v: got the changes %v and the refusals %v", c, got.Changes, got.Refusals)
		}
	}
}
